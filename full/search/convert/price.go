package convert

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dongne/full/internal/currency"
)

// symbols maps each upper-case symbol to the currencies that use it. The backslash is listed
// because its byte is displayed as the won sign in CP949, and as the yen sign in Shift JIS.
var symbols = map[string]string{
	"$": "ARS AUD BBD BMD BND BSD BZD CAD CLP COP CUP DOP FJD GYD HKD JMD KYD LRD MXN NAD NZD " +
		"SBD SGD SRD TTD TWD USD UYU XCD",
	"US$": "USD", "C$": "CAD NIO", "CA$": "CAD", "A$": "AUD", "AU$": "AUD", "NZ$": "NZD",
	"HK$": "HKD", "S$": "SGD", "NT$": "TWD", "MX$": "MXN", "R$": "BRL",
	"€": "EUR", "EURO": "EUR", "£": "GBP EGP FKP GIP SHP", "￡": "GBP",
	"₩": "KRW KPW", "￦": "KRW KPW", "원": "KRW KPW", `\`: "KRW JPY",
	"¥": "JPY CNY", "￥": "JPY CNY", "円": "JPY", "元": "CNY TWD HKD",
	"₹": "INR", "RS": "INR LKR NPR PKR", "₽": "RUB", "РУБ": "RUB BYN", "₴": "UAH", "ГРН": "UAH",
	"₺": "TRY", "TL": "TRY", "₫": "VND", "Đ": "VND", "฿": "THB", "₱": "PHP", "₪": "ILS",
	"₦": "NGN", "₸": "KZT", "ZŁ": "PLN", "KČ": "CZK", "FT": "HUF", "LEI": "RON MDL",
	"KR": "DKK ISK NOK SEK", "FR": "CHF", "RP": "IDR", "RM": "MYR", "R": "ZAR", "S/": "PEN",
}

// decimalCommaCurrencies are commonly written with a decimal comma, so 1,299 is ambiguous in them.
const decimalCommaCurrencies = "ARS BGN BRL BYN COP CZK DKK EUR HUF IDR KZT NOK PLN RON RSD RUB " +
	"SEK TRY UAH"

// pointGroupCurrencies have no decimals, and separate thousands with points. In them, 150.000 is
// not ambiguous.
var pointGroupCurrencies = []currency.Code{"CLP", "ISK", "PYG", "VND"}

// numerals are the Korean, Chinese and Japanese multipliers in prices such as 1만5천원.
var numerals = map[string]int64{
	"": 1, "십": 10, "백": 100, "천": 1000, "千": 1000, "만": 1e4, "万": 1e4, "억": 1e8,
}

var (
	freePattern = regexp.MustCompile(`(?i)^(무료|무료나눔|나눔|free|gratis|kostenlos|zuverschenken)$`)

	// pricePattern splits a price into five groups, of which only the amount is required:
	//
	//   - a sign
	//   - a currency symbol, which may end with a period, as in "Fr. 12"
	//   - the amount
	//   - a decimal mark that is followed by a dash, as in "12.-"
	//   - a currency symbol after the amount
	pricePattern = regexp.MustCompile(`^([-+]?)((?i:fr|kr|rp|rs|s/)\.|[^-+.,\d]*)` +
		`([-+]?[.,]?\d(?:[.,\d백천千만万십억]|[eE][-+]?\d)*?)(?:([.,])[-–])?` +
		`([^-+.,\d백천千만万십억][^-+,\d]*)?$`)

	// groupedPattern matches a number whose thousands separators, written as underscores, are in
	// valid places. Each group has three digits. In the Indian style, the groups before the last
	// one have two.
	groupedPattern = regexp.MustCompile(`^[-+]?\d{1,3}((_\d{3})*|(_\d\d)+)_\d{3}(\.\d*)?$`)
	numberPattern  = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d{1,3})?$`)

	// oneMarkPattern matches a number with a single point or comma that could be either a thousands
	// separator or a decimal mark, as in 1.299.
	oneMarkPattern = regexp.MustCompile(`^[-+]?\d{1,3}[.,]\d{3}$`)

	// These patterns match a comma that could be either a decimal mark or a misplaced thousands
	// separator. The first matches a comma before three or more digits, as in 10,0000. The second
	// matches one before zeros, as in 12,00, which is suspicious in a currency without decimals.
	longCommaPattern = regexp.MustCompile(`^[-+]?\d+,\d{3,}$`)
	zeroCommaPattern = regexp.MustCompile(`^[-+]?\d+,0+$`)

	// gapPattern matches a space or apostrophe that does not separate thousands, as in 12'99.
	gapPattern = regexp.MustCompile(`\d[\s\pZ'’_]+(\d\d?|\d{4,})(\D|$)`)
)

const (
	maxPriceBytes = 100

	// floatDigits is the number of decimal digits that a float64 always preserves.
	floatDigits = 15
)

// ignoredSymbols removes the characters that may appear anywhere in a price if CURRENCY is not set.
// Earlier releases ignored them, so existing files depend on that.
var ignoredSymbols = strings.NewReplacer("₩", "", "$", "", "원", "",
	" ", "", "\u00a0", "", "\u202f", "", "_", "")

var (
	errNotPrice  = errors.New("is not a price such as 12000 or 12,000; " + keepHint)
	errAmbiguous = errors.New("is ambiguous, because its mark could separate thousands or " +
		"decimals; use the option decimal=point or decimal=comma")
)

// ErrPriceUnit is wrapped by the error for a price that is a JSON number with a fraction, such as
// 12.99, if the "prices" option is not set. The fraction shows that the file uses major units,
// although JSON numbers are read as minor units by default. The caller must reject all listings in
// the file, because a price of 13 would be read as 0.13.
var ErrPriceUnit = errors.New("has a fraction, but JSON numbers are minor units by default; " +
	"if 13 means 13.00, load all listings with the option prices=major, or else use prices=minor")

// readPrice returns a listing's price in minor units, or nil if it has none. Unless the "prices"
// option is set, it reads a string as major units and a JSON number as minor units.
func (o *Options) readPrice(v Value, fields map[string]string) (*int64, error) {
	if v.Text == "" {
		return nil, nil
	}
	major := o.prices == "major" || o.prices == "" && !v.isNumber
	if v.isNumber && !major {
		if price, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return &price, nil
		}
	}
	if err := o.checkCurrencyField(fields); err != nil {
		return nil, err
	}
	price, err := o.parsePrice(v, major)
	if err != nil {
		return nil, fmt.Errorf("%.100q %w", v.Text, err)
	}
	return &price, nil
}

// checkCurrencyField fails if a listing has a field named currency, and its value is the code of a
// currency other than the server's.
func (o *Options) checkCurrencyField(fields map[string]string) error {
	for _, name := range []string{"currency", "Currency", "CURRENCY"} {
		code, err := currency.Parse(strings.ToUpper(fields[name]))
		if err == nil && o.Currency != "" && code != o.Currency {
			return fmt.Errorf("the listing's currency is %q, but the server's CURRENCY is %s; "+
				"convert the price, or %s", code, o.Currency, keepHint)
		}
	}
	return nil
}

// parsePrice returns a price in minor units. Its error messages have no subject, because the caller
// puts the quoted price in front of them.
func (o *Options) parsePrice(v Value, major bool) (int64, error) {
	var amount *big.Rat
	var err error
	switch {
	case len(v.Text) > maxPriceBytes:
		err = errNotPrice
	case v.isNumber:
		amount, err = parseNumber(v.Text)
	default:
		amount, err = o.parseAmount(v.Text)
	}
	if errors.Is(err, errNotPrice) && o.Currency == "" && len(v.Text) <= maxPriceBytes {
		amount, err = o.parseAmount(ignoredSymbols.Replace(v.Text))
	}
	if err != nil {
		return 0, err
	}

	decimals := o.Currency.Decimals()
	if major {
		for range decimals {
			amount.Mul(amount, big.NewRat(10, 1))
		}
	}
	switch {
	case amount.IsInt() && amount.Num().IsInt64():
		return amount.Num().Int64(), nil
	case amount.IsInt():
		return 0, errors.New("is too large; " + keepHint)
	case o.Currency == "":
		return 0, errors.New("has cents; start the server with CURRENCY set, such as CURRENCY=EUR")
	case !major && decimals > 0 && o.prices == "":
		return 0, ErrPriceUnit
	case !major:
		return 0, errors.New("is not a whole number of minor units; round it, or " + keepHint)
	}
	return 0, fmt.Errorf("has more decimals than the %d of %s; round it, or %s",
		decimals, o.Currency, keepHint)
}

// parseAmount parses a price as people write it, such as "1.299,00 €", "5천원" or "free".
func (o *Options) parseAmount(text string) (*big.Rat, error) {
	if gapPattern.MatchString(text) {
		return nil, errNotPrice
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || strings.ContainsRune("'’_", r) { // these only group digits
			return -1
		}
		return r
	}, text)
	if freePattern.MatchString(text) {
		return new(big.Rat), nil
	}
	parts := pricePattern.FindStringSubmatch(text)
	if parts == nil {
		return nil, errNotPrice
	}
	sign, symbolBefore, digits, mark, symbolAfter := parts[1], parts[2], parts[3], parts[4], parts[5]
	if mark != "" {
		digits += mark + "0"
	}
	for _, symbol := range []string{symbolBefore, symbolAfter} {
		if err := o.checkSymbol(symbol); err != nil {
			return nil, err
		}
	}
	return o.parseNumerals(sign + digits)
}

// checkSymbol fails unless the symbol is empty or stands for the server's currency. If the server
// has no currency, it accepts the dollar sign and the symbols for the won.
func (o *Options) checkSymbol(symbol string) error {
	symbol = strings.ToUpper(strings.TrimSuffix(symbol, "."))
	if symbol == "" {
		return nil
	}
	codes := strings.Fields(symbols[symbol])
	if code, err := currency.Parse(strings.TrimSuffix(symbol, "$")); err == nil {
		codes = append(codes, string(code))
	}
	switch {
	case len(codes) == 0:
		return errNotPrice
	case slices.Contains(codes, string(o.Currency)):
		return nil
	case o.Currency != "":
		return fmt.Errorf("is not in %s, which is the server's CURRENCY; convert the price, or %s",
			o.Currency, keepHint)
	case symbol == "$" || slices.Contains(codes, "KRW"):
		return nil
	}
	return fmt.Errorf("has a currency; start the server with CURRENCY set, such as CURRENCY=%s",
		codes[0])
}

// parseNumerals parses a number that may contain numerals, such as 2천5백만. It splits the text at
// the largest numeral, which multiplies everything before it.
func (o *Options) parseNumerals(text string) (*big.Rat, error) {
	largest := ""
	for _, r := range text {
		if numerals[string(r)] > numerals[largest] {
			largest = string(r)
		}
	}
	if largest == "" {
		number, err := o.normalizeMarks(text)
		if err != nil {
			return nil, err
		}
		return parseNumber(number)
	}

	before, after, _ := strings.Cut(text, largest)
	high, highErr := o.parseNumerals(before)
	low, lowErr := o.parseNumerals(cmp.Or(after, "0"))
	if err := cmp.Or(highErr, lowErr); err != nil {
		return nil, err
	}
	multiplier := big.NewRat(numerals[largest], 1)
	if low.Cmp(multiplier) >= 0 {
		return nil, errNotPrice
	}
	// People often omit the last numeral, so 3만5 usually means 35,000 and not 30,005. Reject a
	// remainder below 1% of the multiplier, because a numeral is then probably missing. A larger
	// remainder, as in 1억2천만, is accepted.
	if low.Sign() != 0 && low.Cmp(big.NewRat(numerals[largest], 100)) < 0 {
		return nil, errors.New("is ambiguous, because its last numeral may be omitted; " +
			"write it in digits, or " + keepHint)
	}
	return high.Add(high.Mul(high, multiplier), low), nil
}

// normalizeMarks removes a number's thousands separators, and makes its decimal mark a point. It
// fails if the separators are misplaced, or if a mark could have either meaning.
func (o *Options) normalizeMarks(number string) (string, error) {
	points, commas := strings.Count(number, "."), strings.Count(number, ",")
	var decimalComma bool
	switch {
	case o.decimal != "":
		decimalComma = o.decimal == "comma"
	case oneMarkPattern.MatchString(number) && slices.Contains(pointGroupCurrencies, o.Currency):
		decimalComma = points == 1
	case oneMarkPattern.MatchString(number):
		usesDecimalComma := o.Currency != "" &&
			strings.Contains(decimalCommaCurrencies, string(o.Currency))
		if points == 1 || o.Currency.Decimals() == 3 || usesDecimalComma {
			return "", errAmbiguous
		}
	case longCommaPattern.MatchString(number),
		o.Currency.Decimals() == 0 && zeroCommaPattern.MatchString(number):
		return "", errAmbiguous
	case points > 0 && commas > 0:
		decimalComma = strings.LastIndex(number, ",") > strings.LastIndex(number, ".")
	default:
		decimalComma = commas == 1 || points > 1
	}

	// Replace the thousands separators with underscores, which is the form that groupedPattern
	// checks.
	if decimalComma {
		number = strings.ReplaceAll(strings.ReplaceAll(number, ".", "_"), ",", ".")
	} else {
		number = strings.ReplaceAll(number, ",", "_")
	}
	if strings.Contains(number, "_") && !groupedPattern.MatchString(number) {
		return "", errNotPrice
	}
	return strings.ReplaceAll(number, "_", ""), nil
}

// parseNumber parses a decimal number exactly. A fraction with more digits than a float64 preserves
// is rounded, because it is the result of binary arithmetic, such as 19.989999999999998.
func parseNumber(number string) (*big.Rat, error) {
	if !numberPattern.MatchString(number) {
		return nil, errNotPrice
	}
	amount, _ := new(big.Rat).SetString(number) // the pattern has validated it
	if !amount.IsInt() && len(number) > floatDigits {
		amount.SetString(new(big.Float).SetRat(amount).Text('e', floatDigits-1))
	}
	return amount, nil
}
