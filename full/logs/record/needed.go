package record

import (
	"bytes"
	"slices"
	"strings"

	"dongne/full/logs/line"
)

// Needs lists the parts of an [Entry] that a reader, such as a LogQL query, uses. The labels are
// always needed, so they are not listed.
type Needs struct {
	Names         []string // names of metadata, of fields, and of the members of a JSON text
	Inferred      []string // further names that are needed only for records without labels
	ReadsJSON     bool     // the reader parses the text as JSON, but uses only the named members
	ReadsText     bool     // the reader uses any part of the text
	ReadsMetadata bool     // the reader uses all metadata
}

// Scalars reports for each scalar of a record whether the reader might depend on the scalar's
// value. It also reports whether the reader might depend on the record's level. The results are the
// same for all records that differ only in their scalars. When in doubt, Scalars reports true.
func (n Needs) Scalars(raw []byte) (needed []bool, level bool) {
	e := new(Viewer).View(raw)
	e.scan()
	// n.Inferred applies only to records without labels. In a blank line, an empty object has
	// become null, and an empty object is not a label. A label with a nil value is therefore not
	// counted.
	if !slices.ContainsFunc(e.Labels, func(l Label) bool { return l.Value != nil }) {
		n.Names = slices.Concat(n.Names, n.Inferred)
	}
	needed = make([]bool, len(e.cells))
	for i, cell := range e.cells {
		section := bytes.Count(raw[:cell.Start], []byte{separator})
		switch {
		case cell.Kind != line.String && cell.Kind != line.Number:
			needed[i] = true // a null might stand for [] or {}, which affect the structure
		case section == labelsSection && hasSections(raw):
			needed[i] = true
		case section == metadataSection && hasSections(raw) && n.ReadsMetadata:
			needed[i] = true
		case int(cell.Start) < e.textEnd:
			needed[i] = n.ReadsText || n.ReadsJSON
		case e.IsObject && n.ReadsText:
			needed[i] = true
		}
		needed[i] = needed[i] || n.mayReferTo(e.shape.paths[i])
	}
	return needed, slices.Contains(n.Names, "level") || slices.Contains(n.Names, "detected_level")
}

// mayReferTo reports whether one of n.Names might refer to the value at path, or to an array or
// object that contains that value. It ignores prefixes and punctuation, because different parsers
// derive different names from the same path.
func (n Needs) mayReferTo(path string) bool {
	letters := Alphanumeric(path)
	return slices.ContainsFunc(n.Names, func(name string) bool {
		return strings.Contains(letters, Alphanumeric(name))
	})
}

// IsText reports whether the line of a record is plain text, and not a JSON object. The result is
// the same for all records that differ only in their scalars.
func IsText(raw []byte) bool {
	return bytes.HasPrefix(raw, []byte(textPrefix)) && raw[len(raw)-1] != bareMarker
}

// Alphanumeric returns the ASCII letters and digits of a path or a name.
func Alphanumeric(name string) string { return strings.ReplaceAll(LabelName(name), "_", "") }
