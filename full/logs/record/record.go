// Package record defines how a log line is stored. A [Builder] turns an [Event], which is what a
// shipper sent, into a record. A [Viewer] turns a record back into the line's text, labels and
// metadata. Every ingestion route uses the same Builder, so a line gets the same fields, time and
// level on all of them.
//
// # Layout
//
// A record is one JSON object on one line. The index and the query language see only its members.
// The structure is marked with whitespace, which JSON readers ignore, and which a split stores once
// for all similar lines. A line's envelope is everything else that the shipper sent with it, such
// as labels and a timestamp. The record's last byte gives its kind:
//
//	tab     A record with five sections, separated by four tabs. It contains no other tabs.
//	space   An object that arrived without an envelope, and whose first member is a string "msg".
//	}       Any other object that arrived without an envelope, or a record of an earlier version.
//
// For an object without an envelope, the line's text is the object itself. Earlier versions wrote
// no markers, and stored a text line as an object that starts with {"msg":". If an unmarked record
// starts like that, its text is therefore the value of "msg".
//
// The five sections hold the members of the object, in this order:
//
//	head      The line's text as the string "msg", unless the text is a JSON object. For an object
//	          that the object section cannot reproduce, the head has the text as "_text". (That is
//	          the case if it has tabs or newlines, or is a syslog envelope that was changed.) The
//	          time follows as "time" or "@timestamp", unless the object section has the same time.
//	object    The members of the text, if it is a JSON object. If the head does not have the text,
//	          the text is this section in braces, byte for byte. A space before the record's closing
//	          brace means that the text ends with a newline.
//	labels    The labels of the line's stream.
//	metadata  The structured metadata of the line.
//	derived   The fields that were parsed from the text, and the shipper's level.
//
// With → for a tab, a text line and a JSON line with a label look like this:
//
//	{"msg":"level=warn took=3","time":"2026-03-04T09:00:00Z"→→,"job":"db"→→,"level":"warn","took":3}→
//	{"time":"2026-03-04T09:00:00Z",→"host":"shop"→, "labels.host":"node1"→→}→
//
// # Name clashes
//
// The line's own fields keep their names. A label or a metadata field whose name is taken gets its
// [Group] as a prefix, as in labels.host. A space before the key marks such a field as renamed.
//
// # Lines in strings
//
// Many shippers pass a line on as a string in a field (see line.CarriesLine). If that string is a
// JSON object, its members are added to the derived section. If it is plain text, the fields that
// package format parses from it are added instead. The fields of the outer object keep their names.
// If an inner field has the same name as an outer field, it gets the prefix "text.", or is left out
// if their values are equal too.
//
// Plain text in the field "msg" is parsed only in an Elasticsearch document, because rsyslog puts a
// line there. In other objects, "msg" is the message of a structured logger, or the text of a
// record that was exported.
//
// Strings are parsed up to three levels deep. If the derived fields would make a record longer than
// line.MaxBytes, they are left out.
//
// # Time
//
// A record has the first of these times that exists:
//
//  1. A time field of a JSON line that has a zone or is a Unix time. Outer objects come first.
//  2. The shipper's timestamp.
//  3. Any other time in the line, interpreted in the zone of [Builder.Reader].
//
// As in Loki, a time in a plain text line ranks below the shipper's timestamp even if it has a
// zone, because such a time often has only whole seconds. There is one exception. If the shipper's
// timestamp only records when the line was read ([Event.IsObservedTime]), a time with a zone in the
// text takes precedence over it.
//
// # Level
//
// A level field of the line takes precedence over the shipper's level. The shipper's level takes
// precedence over a level that is only a word in the message (see line.Level). A *syslog envelope*
// is an object from rsyslog, syslog-ng or the systemd journal. Its level counts as the shipper's
// level. If that level is syslog's default, however, even a word in the message overrides it.
package record

import (
	"bytes"
	"strings"

	"dongne/full/logs/line"
)

// Event is a log line together with its envelope, which is everything else that the shipper sent.
type Event struct {
	Time     int64  // the shipper's timestamp in Unix nanoseconds, or 0 if there is none
	Text     []byte // the line, in valid UTF-8
	Level    string // the shipper's level, if it is not among the labels
	Labels   []Field
	Metadata []Field

	// IsObservedTime means that Time is when the shipper read the line, not when the line was
	// written.
	IsObservedTime bool

	// IsDocument marks an Elasticsearch document.
	IsDocument bool

	// Cells is the result of line.Scan for Text, if the caller has it. This saves a second scan.
	Cells []line.Cell
}

// Field is a label or a metadata field of an [Event].
type Field struct {
	Name  string
	Value []byte // valid JSON
	Group Group  // the prefix after a name clash; if empty, Labels or Metadata
}

// StringField returns a field whose value is a string. The value must be valid UTF-8.
func StringField[T string | []byte](name string, value T) Field {
	return Field{Name: name, Value: AppendString(nil, value)}
}

// Group is the prefix that a field gets if its name is taken.
type Group string

// The groups of an envelope. Resource and Attributes are for OpenTelemetry.
const (
	Labels     Group = "labels"
	Metadata   Group = "metadata"
	Resource   Group = "resource"
	Attributes Group = "attributes"
)

// IndexField is the metadata field with the name of the Elasticsearch index that a document was
// sent to. The field is never renamed, because searches use it to select an index.
const IndexField = "_index"

const (
	separator     = '\t'
	bareMarker    = ' ' // ends an object that has no envelope and starts with textPrefix
	textPrefix    = `{"msg":"`
	exactPrefix   = `{"_text":"`
	newlineEnding = " }\t" // ends a record whose text is its object section plus a newline
)

// The sections of a record.
const (
	headSection = iota
	objectSection
	labelsSection
	metadataSection
	derivedSection
	sectionCount
)

// hasSections reports whether a record is divided into sections.
func hasSections(raw []byte) bool {
	return len(raw) > 0 && raw[len(raw)-1] == separator &&
		bytes.Count(raw, []byte{separator}) == sectionCount
}

// StripMarkers returns a record without the tabs that mark its sections, and without its final
// marker. Use it to show a record to users. The result may share memory with raw.
func StripMarkers(raw []byte) []byte {
	if hasSections(raw) {
		return bytes.ReplaceAll(raw, []byte{separator}, nil)
	}
	return bytes.TrimSuffix(raw, []byte{bareMarker})
}

// LabelName returns the LogQL name of a field. As in Loki's parsers, http.status is http_status.
func LabelName(path string) string {
	return string(appendLabelName(nil, []byte(path), true))
}

// appendLabelName appends a key with an underscore for each character that LogQL does not allow in
// a name. isFirst is true if the key starts a name. A leading digit then gets an underscore before
// it.
func appendLabelName(dst, key []byte, isFirst bool) []byte {
	if isFirst && (len(key) == 0 || key[0] >= '0' && key[0] <= '9') {
		dst = append(dst, '_')
	}
	for _, r := range string(key) {
		if r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			dst = append(dst, byte(r))
		} else {
			dst = append(dst, '_')
		}
	}
	return dst
}

// MayHoldLabel reports whether a stored field with the given path might have the given name in
// LogQL. That includes a label or metadata field that was renamed after a name clash. An index
// query for a LogQL name must search all such paths.
func MayHoldLabel(path, name string) bool {
	if LabelName(path) == name {
		return true
	}
	group, rest, _ := strings.Cut(path, ".")
	switch Group(group) {
	case Labels, Metadata, Resource, Attributes:
		return LabelName(rest) == name
	}
	return false
}
