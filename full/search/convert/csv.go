package convert

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/csvtable"
)

// maxHeaderBytes limits a table's header as JSON, because each row repeats the column names.
const maxHeaderBytes = 16 << 10

// rowConverter converts rows with the same columns to JSON records. A row comes from a CSV file or
// from a JSON object.
type rowConverter struct {
	layout  *layout
	shopify *shopify // nil for any other table
	prefix  string   // see Options
	summary *Summary
	json    bytes.Buffer
}

func newRowConverter(header []string, o *Options, summary *Summary) (*rowConverter, error) {
	if encoded, _ := json.Marshal(header); len(encoded) > maxHeaderBytes {
		return nil, fmt.Errorf("the header row is %d bytes long, which exceeds the limit of %d",
			len(encoded), maxHeaderBytes)
	}
	l, err := newLayout(header, o)
	if err != nil {
		return nil, err
	}
	for _, field := range l.fields {
		summary.Fields = appendNew(summary.Fields, field)
	}
	r := &rowConverter{layout: l, prefix: o.Prefix, summary: summary}
	if isShopify(header) {
		r.shopify = newShopify(l)
	}
	return r, nil
}

// readTable returns a reader for the rows of a table. It fails if the header is unusable.
func readTable(rows *csvtable.Reader, o *Options) (*Reader, error) {
	r := &Reader{Table: true}
	converter, err := newRowConverter(rows.Header, o, &r.Summary)
	if err != nil {
		return nil, err
	}
	r.HasDates = converter.layout.has("created_at")
	r.next = func() (Line, error) {
		cells, number, err := rows.Next()
		line := Line{Number: int64(number), Err: errors.Unwrap(err)}
		switch {
		case errors.Is(err, csvtable.ErrStrayQuote):
			return line, nil
		case err != nil && !errors.Is(err, csvtable.ErrExtraCells):
			return Line{}, err
		}
		return converter.convert(line, cells, nil)
	}
	return r, nil
}

// convert builds the JSON record for a row's cells, and returns the given line with that record.
//
// If the row came from a JSON object, jsonValues holds the attributes whose values were not
// strings. Those values are used instead of the text in the cells, so that a number stays a number.
func (r *rowConverter) convert(line Line, cells []string, jsonValues map[string]any) (Line, error) {
	record := map[string]any{}
	if !r.layout.has("id") {
		record["id"] = hashID(cells...)
	}
	if r.shopify != nil {
		if r.shopify.isImageRow(cells) {
			line.Skipped = true
			return line, nil
		}
		r.shopify.completeRow(cells, record)
	}
	line.Err = cmp.Or(line.Err, r.addCells(record, cells))
	maps.Copy(record, jsonValues)
	r.summary.hasPrice = r.summary.hasPrice || record["price"] != nil

	r.json.Reset()
	encoder := json.NewEncoder(&r.json)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(record); err != nil {
		return Line{}, err
	}
	line.JSON = bytes.TrimSuffix(r.json.Bytes(), []byte("\n"))
	if len(line.JSON) > MaxLineBytes {
		longest := slices.MaxFunc(cells, func(a, b string) int { return len(a) - len(b) })
		line.JSON = nil
		line.Err = fmt.Errorf("%w; skip its longest column with %signore=%s",
			errLineTooLong, r.prefix, r.layout.header[slices.Index(cells, longest)])
	}
	return line, nil
}

// hashID derives an ID from values, so that loading the same row again replaces its listing.
func hashID(values ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(values, "\x00")))
	return hex.EncodeToString(sum[:12])
}

var (
	formulaErrors = []string{"#N/A", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NULL!", "#NUM!"}

	// Spreadsheets round long numbers to 8.8E+12, and pandas writes integers as 101.0.
	roundedPattern   = regexp.MustCompile(`^\d(\.\d+)?E\+\d+$`)
	pointZeroPattern = regexp.MustCompile(`^\d+\.0$`)
)

// addCells adds a row's cells to record, and removes the ".0" that some tools append to IDs. It
// returns an error for the first cell that a spreadsheet has damaged, and still adds the other
// cells.
func (r *rowConverter) addCells(record map[string]any, cells []string) error {
	var firstErr error
	fields := map[string]string{}
	for i, attribute := range r.layout.attributes {
		cell := strings.TrimSpace(cells[i])
		if cell != "" && (attribute == htmlBody || slices.Contains(attributeKeys, attribute)) {
			r.summary.Columns = appendNew(r.summary.Columns, attribute+"="+r.layout.header[i])
		}
		switch {
		case cell == "" || attribute == "" || attribute == ignored:
		case slices.Contains(formulaErrors, cell):
			firstErr = cmp.Or(firstErr, fmt.Errorf("%s: %q is a spreadsheet formula error; correct it, "+
				"or skip the column with %signore=%s", attribute, cell, r.prefix, r.layout.header[i]))
		case attribute == "id" && roundedPattern.MatchString(cell):
			firstErr = cmp.Or(firstErr, fmt.Errorf("id: %.100q was rounded by a spreadsheet; "+
				"format the column as text and export it again", cell))
		case attribute == "id" && pointZeroPattern.MatchString(cell):
			record["id"] = strings.TrimSuffix(cell, ".0")
		case attribute == htmlBody:
			record["body"] = stripHTML(cell)
		case strings.HasPrefix(attribute, fieldPrefix):
			fields[attribute[len(fieldPrefix):]] = cell
		default:
			record[attribute] = cell
		}
	}
	if len(fields) > 0 {
		record["fields"] = fields
	}
	return firstErr
}

var (
	hiddenPattern = regexp.MustCompile(`(?is)<!--.*?-->|<script\b.*?</script>|<style\b.*?</style>`)
	blockPattern  = regexp.MustCompile(`(?i)</?(p|div|br|hr|li|ul|ol|tr|table|h[1-6])\b[^<>]*>`)
	cellPattern   = regexp.MustCompile(`(?i)</t[dh]>`)
	tagPattern    = regexp.MustCompile(`</?[a-zA-Z!][^<>]*>`)
)

// stripHTML returns the text of an HTML fragment, with one line for each paragraph. The result is
// for searching and is not safe to use as HTML.
func stripHTML(markup string) string {
	markup = joinLines(hiddenPattern.ReplaceAllString(markup, ""))
	markup = cellPattern.ReplaceAllString(blockPattern.ReplaceAllString(markup, "\n"), " ")
	var lines []string
	for line := range strings.Lines(html.UnescapeString(tagPattern.ReplaceAllString(markup, ""))) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines, "\n")
}
