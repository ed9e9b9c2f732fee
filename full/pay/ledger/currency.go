package ledger

import "dongne/full/internal/currency"

// Currency is an ISO 4217 code, such as KRW.
type Currency [3]byte

// ParseCurrency parses an upper-case currency code. It returns an error if the code is unknown.
func ParseCurrency(code string) (Currency, error) {
	if _, err := currency.Parse(code); err != nil {
		return Currency{}, err
	}
	return Currency([]byte(code)), nil
}

// Currencies returns all supported currencies.
func Currencies() []Currency {
	var all []Currency
	for _, code := range currency.All() {
		all = append(all, Currency([]byte(code)))
	}
	return all
}

// String returns the three-letter code.
func (c Currency) String() string { return string(c[:]) }
