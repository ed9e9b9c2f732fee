package convert

import "slices"

// maxSummaryNames limits each list in a Summary, because every JSON object could add new keys.
const maxSummaryNames = 512

// Summary describes how the columns of a file were used. It is empty for JSON in the API's own form.
type Summary struct {
	Columns []string // attribute=column, for each column that supplied a value for an attribute
	Fields  []string // the columns that are stored in fields because they are not attributes

	hasPrice, hasNumericPrice bool
}

// appendNew appends a name to a list, unless the list already contains it or is full.
func appendNew(names []string, name string) []string {
	if len(names) == maxSummaryNames || slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// Warning returns a message if the prices so far might have been read incorrectly or not at all.
// Otherwise it returns "".
func (s *Summary) Warning(o *Options) string {
	switch {
	case len(s.Columns) > 0 && !s.hasPrice:
		return "no listing has a price; select its column with " + o.Prefix + "price=NAME"
	case s.hasNumericPrice && o.prices == "":
		return "prices that are JSON numbers were read as minor units; " +
			"if 13 means 13.00, load them again with the option prices=major"
	}
	return ""
}
