package convert

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// MaxTitleBytes is the length limit of a title.
const MaxTitleBytes = 500

// Record is a line of a bulk request before its values are interpreted. A CSV row becomes a record
// whose values are all strings, so both formats follow the rules of Options.Interpret.
type Record struct {
	Delete   *Value           `json:"delete"`
	ID       Value            `json:"id"`
	Title    Value            `json:"title"`
	Body     Value            `json:"body"`
	Category Value            `json:"category"`
	Price    Value            `json:"price"`
	Region   Value            `json:"region"`
	Derived  bool             `json:"region_derived"`
	Lon      Value            `json:"lon"`
	Lat      Value            `json:"lat"`
	Created  Value            `json:"created_at"`
	Fields   map[string]Field `json:"fields"`
}

// Value is a JSON string or number. A null or missing value has an empty Text.
type Value struct {
	Text     string // the content of a string, or a number as it was written
	isNumber bool
}

// UnmarshalJSON implements json.Unmarshaler.
func (v *Value) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case 'n':
	case 't', 'f', '[', '{':
		return errors.New("want a string or a number; " +
			"use the option columns=fields.NAME=KEY to store it in fields instead")
	case '"':
		if bytes.IndexByte(data, '\\') >= 0 {
			return json.Unmarshal(data, &v.Text)
		}
		v.Text = string(data[1 : len(data)-1])
	default:
		v.Text, v.isNumber = string(data), true
	}
	return nil
}

// Field is the value of a custom attribute. A boolean, array or object becomes its JSON text, as it
// does in a CSV export.
type Field string

// UnmarshalJSON implements json.Unmarshaler.
func (f *Field) UnmarshalJSON(data []byte) error {
	var v Value
	if v.UnmarshalJSON(data) == nil {
		*f = Field(v.Text)
		return nil
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, data)
	*f = Field(compact.String())
	return err
}

// Listing is a record whose values have been interpreted. It has the fields of api.Document.
type Listing struct {
	ID       string
	Title    string
	Body     string
	Category string
	Price    *int64 // in minor units
	Region   string
	Derived  bool
	Lon      *float64
	Lat      *float64
	Created  string // in RFC 3339 format
	Fields   map[string]string
}

// Interpret converts a record to a listing. It fails if a value cannot be read or is ambiguous, and
// leaves lengths and ranges for the caller to validate. A listing that was read from the API comes
// out unchanged, unless the "prices" option is major.
func (o *Options) Interpret(r *Record) (Listing, error) {
	l := Listing{
		Title:    joinLines(r.Title.Text),
		Body:     r.Body.Text,
		Category: joinLines(r.Category.Text),
		Derived:  r.Derived,
		Fields:   make(map[string]string, len(r.Fields)),
	}
	for name, value := range r.Fields {
		if value != "" {
			l.Fields[name] = joinLines(string(value))
		}
	}
	if len(l.Title) > MaxTitleBytes && o.invalid == "keep" && l.Fields["title"] == "" {
		l.Fields["title"] = l.Title
		l.Title = strings.ToValidUTF8(l.Title[:MaxTitleBytes], "") // drops a partial character
	}

	var idErr, regionErr, lonErr, latErr, priceErr, dateErr error
	l.ID, idErr = r.ID.Identifier()
	l.Region, regionErr = r.Region.Identifier()
	l.Region = cmp.Or(joinLines(l.Region), o.region)
	l.Lon, lonErr = parseDegrees(r.Lon.Text)
	l.Lat, latErr = parseDegrees(r.Lat.Text)
	l.Price, priceErr = o.readPrice(r.Price, l.Fields)
	if errors.Is(priceErr, ErrPriceUnit) {
		return l, prefixAttribute("price", priceErr)
	}
	l.Created, dateErr = o.parseDate(r.Created.Text)
	return l, cmp.Or(
		prefixAttribute("id", idErr),
		prefixAttribute("region", regionErr),
		prefixAttribute("lon", lonErr),
		prefixAttribute("lat", latErr),
		o.keepInvalid(l.Fields, "price", r.Price.Text, priceErr),
		o.keepInvalid(l.Fields, "created_at", r.Created.Text, dateErr),
	)
}

// prefixAttribute adds the name of an attribute to err, which may be nil.
func prefixAttribute(attribute string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", attribute, err)
}

// keepHint is the suggestion that ends an error message when invalid=keep is the only option that
// would help.
const keepHint = "use the option invalid=keep to store it in fields instead"

// keepInvalid handles err, which is the error from parsing an attribute's text, or nil. If parsing
// failed and the "invalid" option is keep, keepInvalid stores the text in fields and returns nil.
// Otherwise it returns err, prefixed with the attribute's name.
func (o *Options) keepInvalid(fields map[string]string, attribute, text string, err error) error {
	if err == nil || o.invalid != "keep" {
		return prefixAttribute(attribute, err)
	}
	if fields[attribute] != "" {
		return fmt.Errorf("%s: cannot keep %.100q, because fields.%[1]s is set", attribute, text)
	}
	fields[attribute] = joinLines(text)
	return nil
}

var lineJoiner = strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ", "\t", " ")

// joinLines replaces line breaks and tabs with spaces.
func joinLines(text string) string {
	if !strings.ContainsAny(text, "\r\n\t") {
		return text
	}
	return lineJoiner.Replace(text)
}

var integerPattern = regexp.MustCompile(`^-?\d+(\.0)?$`)

// Identifier returns the value as the ID of a listing or region. A number must be an integer.
func (v Value) Identifier() (string, error) {
	if !v.isNumber {
		return v.Text, nil
	}
	if !integerPattern.MatchString(v.Text) {
		return "", fmt.Errorf("%.100s is not an integer; write it as a string", v.Text)
	}
	return strings.TrimSuffix(v.Text, ".0"), nil
}

// parseDegrees parses 127.05 or 127,05. It returns nil for empty text.
func parseDegrees(text string) (*float64, error) {
	if text == "" {
		return nil, nil
	}
	degrees, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(text), ",", ".", 1), 64)
	if err != nil || math.IsNaN(degrees) || math.IsInf(degrees, 0) {
		return nil, fmt.Errorf("%.100q is not a number such as 127.05", text)
	}
	return &degrees, nil
}
