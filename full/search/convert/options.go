package convert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/charset"
	"dongne/full/internal/currency"
)

// Options control how a file is read. The zero value of each field is its default.
type Options struct {
	Zone     *time.Location   // required; the zone of dates without a UTC offset
	Encoding charset.Encoding // the declared encoding
	Currency currency.Code    // the server's currency; a client leaves it empty

	// Prefix is the text that the user types before a column mapping, such as "-columns " or
	// "?columns=". Error messages use it in their suggestions.
	Prefix string

	// The other fields are filled in by Set.
	columns map[string]string // maps the name of a column to its attribute
	region  string
	dates   string
	decimal string
	prices  string
	invalid string
}

// Option describes an option that is both a flag of search load and a query parameter of the bulk
// route.
type Option struct{ Name, Help string }

// AllOptions lists the options that Set accepts.
var AllOptions = []Option{
	{"columns", "`mapping` from attributes to CSV columns or JSON keys, " +
		"such as title=품목,region=매장; ignore=NAME skips a column"},
	{"region", "region `ID` for every listing that does not specify one"},
	{"dates", "`order` of day, month and year in dates such as 01/02/2026: dmy, mdy or ymd"},
	{"decimal", "decimal `mark` in prices such as 1.299: point or comma"},
	{"prices", "`unit` of all prices: major (12.99) or minor (1299); " +
		"by default, text is major and a JSON number is minor"},
	{"invalid", "`action` for an invalid price or date, or a title that is too long: " +
		"reject the listing (default), or keep the text in its fields"},
}

// Set sets the option with the given name. An empty value selects the default. It fails if the
// value is not valid for the option.
func (o *Options) Set(name, value string) error {
	choose := func(option *string, choices ...string) error {
		if value != "" && !slices.Contains(choices, value) {
			return fmt.Errorf("must be one of %s, got %.100q", strings.Join(choices, ", "), value)
		}
		*option = value
		return nil
	}
	var err error
	switch name {
	case "columns":
		o.columns, err = parseColumns(value)
	case "region":
		o.region = value
	case "dates":
		err = choose(&o.dates, "dmy", "mdy", "ymd")
	case "decimal":
		err = choose(&o.decimal, "point", "comma")
	case "prices":
		err = choose(&o.prices, "major", "minor")
	case "invalid":
		err = choose(&o.invalid, "reject", "keep")
	default:
		err = fmt.Errorf("unknown option %q", name)
	}
	return err
}
