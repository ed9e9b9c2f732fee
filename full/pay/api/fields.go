package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
)

// This file has the field types and checks that the request bodies share. Many functions take a
// parameter path or prefix. A path names a field in error messages, as in "items[3].amount". A
// prefix is the path of the enclosing object followed by a dot, or "" at the top level.

// fieldProblem returns a 400 problem about the field at path.
func fieldProblem(code, path, format string, args ...any) error {
	return serve.Problem(http.StatusBadRequest, code, "%q: %s", path, fmt.Sprintf(format, args...))
}

func invalidField(path, format string, args ...any) error {
	return fieldProblem("request-invalid", path, format, args...)
}

func invalidLegs(path, format string, args ...any) error {
	return fieldProblem("legs-invalid", path, format, args...)
}

func missingField(path string) error { return invalidField(path, "is required") }

// Times must be within these years, so that they fit in an int64 of Unix nanoseconds.
const minYear, maxYear = 1970, 2200

func inYearRange(t time.Time) bool { return minYear <= t.Year() && t.Year() <= maxYear }

// userIDPattern matches the user IDs that the server framework accepts.
var userIDPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

func checkUserID(path, id string) error {
	if !userIDPattern.MatchString(id) {
		return invalidField(path, "must be a user ID of 1 to 64 letters, digits, '.', '_' or '-'")
	}
	return nil
}

// loginPattern matches "@" followed by a login. The pattern is wide enough for every login that
// users can look up in the auth service.
var loginPattern = regexp.MustCompile(`^@[A-Za-z0-9._+-]{1,64}$`)

// checkUserReference checks that a field is a user ID, or @ followed by a login.
func checkUserReference(path, reference string) error {
	if !userIDPattern.MatchString(reference) && !loginPattern.MatchString(reference) {
		return invalidField(path,
			"must be a user ID or an @login of 1 to 64 letters, digits, '.', '_' or '-'")
	}
	return nil
}

// checkAccountID checks that an account ID is present and not too long. It does not check the
// syntax, because the ledger rejects a malformed ID as an unknown account.
func checkAccountID(path, id string) error {
	if id == "" {
		return missingField(path)
	}
	return checkLength(path, id, ledger.MaxAccountChars)
}

func checkMemoAndReference(prefix, memo, reference string) error {
	return cmp.Or(
		checkLength(prefix+"memo", memo, ledger.MaxMemoChars),
		checkLength(prefix+"reference", reference, ledger.MaxReferenceChars),
	)
}

// checkLength rejects text that has more than maxChars code points.
func checkLength(path, text string, maxChars int) error {
	if n := utf8.RuneCountInString(text); n > maxChars {
		return invalidField(path, "has %d characters, but the limit is %d", n, maxChars)
	}
	return nil
}

// amount is an integer number of a currency's minor units. In JSON, it is a decimal integer or a
// string that contains one. Its magnitude is at most ledger.MaxAmount. A plus sign, leading zeros,
// a fraction, an exponent and "-0" are all rejected.
type amount int64

var (
	errAmountSyntax = errors.New(`must be an integer number of minor units, such as "1200"`)
	errAmountRange  = fmt.Errorf("must be between %d and %d", -ledger.MaxAmount, ledger.MaxAmount)
)

// UnmarshalJSON implements json.Unmarshaler.
func (a *amount) UnmarshalJSON(data []byte) error {
	text := string(data)
	if len(text) >= 2 && text[0] == '"' {
		text = text[1 : len(text)-1]
	}
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return errAmountSyntax
	}
	if digits[0] == '0' && text != "0" { // a leading zero, or "-0"
		return errAmountSyntax
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n > ledger.MaxAmount || n < -ledger.MaxAmount {
		return errAmountRange
	}
	*a = amount(n)
	return nil
}

// currency is an ISO 4217 code. The zero value means that the field was omitted.
type currency struct{ ledger.Currency }

// UnmarshalText implements encoding.TextUnmarshaler.
func (c *currency) UnmarshalText(text []byte) error {
	var err error
	c.Currency, err = ledger.ParseCurrency(string(text))
	return err
}

// money is an amount in a currency.
type money struct {
	Amount   amount   `json:"amount"`
	Currency currency `json:"currency"`
}

// checkPositive checks that m is not nil, has a currency, and is greater than zero.
func (m *money) checkPositive(path string) error {
	switch {
	case m == nil:
		return missingField(path)
	case m.Currency == currency{}:
		return missingField(path + ".currency")
	case m.Amount <= 0:
		return invalidField(path+".amount", "must be greater than 0")
	}
	return nil
}

// spendingLimit is an optional limit on an account. JSON null removes the limit.
type spendingLimit struct {
	present bool   // whether the field appeared in the body
	amount  amount // zero means no limit
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *spendingLimit) UnmarshalJSON(data []byte) error {
	*l = spendingLimit{present: true}
	if string(data) == "null" {
		return nil
	}
	if err := l.amount.UnmarshalJSON(data); err != nil {
		return err
	}
	if l.amount <= 0 {
		return errors.New("must be greater than 0, or null for no limit")
	}
	return nil
}

// Limits holds an account's spending limits. An omitted limit is left unchanged.
type Limits struct {
	PerTransfer spendingLimit `json:"per_transfer"`
	PerDay      spendingLimit `json:"per_day"`
}

// applyTo copies the limits that the body contained to settings. It returns a mask of the settings
// that it changed.
func (l *Limits) applyTo(settings *ledger.Settings) ledger.SettingMask {
	var mask ledger.SettingMask
	if l.PerTransfer.present {
		mask |= ledger.SetPerTransfer
		settings.PerTransfer = int64(l.PerTransfer.amount)
	}
	if l.PerDay.present {
		mask |= ledger.SetPerDay
		settings.PerDay = int64(l.PerDay.amount)
	}
	return mask
}

// utcOffset is an optional offset such as "+09:00". It determines when an account's day starts.
type utcOffset struct {
	present bool // whether the field appeared in the body
	minutes int16
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *utcOffset) UnmarshalText(text []byte) error {
	t, err := time.Parse("-07:00", string(text))
	_, seconds := t.Zone()
	if err != nil || seconds < -12*3600 || seconds > 14*3600 {
		return errors.New("must be a UTC offset from -12:00 to +14:00, such as +09:00")
	}
	*o = utcOffset{present: true, minutes: int16(seconds / 60)}
	return nil
}

// applyTo copies the offset to settings and returns ledger.SetOffset. If the body had no offset, it
// changes nothing and returns 0.
func (o *utcOffset) applyTo(settings *ledger.Settings) ledger.SettingMask {
	if !o.present {
		return 0
	}
	settings.Offset = o.minutes
	return ledger.SetOffset
}

// Leg is one account's part of a transfer, a capture or a refund.
type Leg struct {
	Account string `json:"account"`
	Amount  *money `json:"amount"`
}

// legSigns selects which amounts parseLegs accepts.
type legSigns int

const (
	signedLegs   legSigns = iota // in a transfer, negative legs pay and positive legs receive
	positiveLegs                 // in a capture or a refund, each leg is a share of the amount
)

// parseLegs validates legs, and returns them with their currency. Each leg must have a different
// account and a nonzero amount. All legs must be in the currency cur. If cur is the zero value,
// they must be in the currency of the first leg.
func parseLegs(
	prefix string, legs []Leg, cur ledger.Currency, signs legSigns,
) ([]ledger.Leg, ledger.Currency, error) {
	if len(legs) > ledger.MaxLegs {
		return nil, cur, invalidLegs(prefix+"legs", "must have at most %d legs, but has %d",
			ledger.MaxLegs, len(legs))
	}
	var parsed []ledger.Leg
	seen := make(map[string]bool, len(legs))
	for i, leg := range legs {
		path := prefix + "legs[" + strconv.Itoa(i) + "]"
		if err := leg.check(path, signs); err != nil {
			return nil, cur, err
		}
		if seen[leg.Account] {
			return nil, cur, invalidLegs(path+".account",
				"%q appears in more than one leg", leg.Account)
		}
		seen[leg.Account] = true
		legCurrency := leg.Amount.Currency.Currency
		cur = cmp.Or(cur, legCurrency)
		if legCurrency != cur {
			return nil, cur, fieldProblem("currency-mismatch", path+".amount.currency",
				"is %v, but must be %v like the other amounts", legCurrency, cur)
		}
		parsed = append(parsed, ledger.Leg{Account: leg.Account, Amount: int64(leg.Amount.Amount)})
	}
	return parsed, cur, nil
}

// check validates the fields of a single leg.
func (l Leg) check(path string, signs legSigns) error {
	if err := checkAccountID(path+".account", l.Account); err != nil {
		return err
	}
	switch {
	case l.Amount == nil:
		return missingField(path + ".amount")
	case l.Amount.Currency == currency{}:
		return missingField(path + ".amount.currency")
	case signs == positiveLegs && l.Amount.Amount <= 0:
		return invalidLegs(path+".amount.amount", "must be greater than 0")
	case l.Amount.Amount == 0:
		return invalidLegs(path+".amount.amount",
			"must be less than 0 for a paying account, or greater than 0 for a receiving account")
	}
	return nil
}

// sumLegs adds up the amounts. It fails if the running total leaves the range of an amount.
func sumLegs(prefix string, legs []ledger.Leg) (int64, error) {
	var sum int64
	for _, leg := range legs {
		sum += leg.Amount
		if sum > ledger.MaxAmount || sum < -ledger.MaxAmount {
			return 0, invalidLegs(prefix+"legs", "the running total %v", errAmountRange)
		}
	}
	return sum, nil
}
