package record

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC).UnixNano()

func newBuilder(t testing.TB, zone string) *Builder {
	reader, err := format.New("", zone)
	testcheck.NoError(t, err)
	return &Builder{Reader: reader, Now: noon}
}

// inString returns a JSON object with one member, whose value is the given text as a string.
func inString(key, text string) string {
	return `{"` + key + `":` + string(AppendString(nil, text)) + `}`
}

// formatLabels returns labels as name=value, separated by spaces.
func formatLabels(labels []Label) string {
	var pairs []string
	for _, label := range labels {
		pairs = append(pairs, string(label.Name)+"="+string(label.Value))
	}
	return strings.Join(pairs, " ")
}

// storedTime returns the time that the store gives to a record, or 0.
func storedTime(t rapid.TB, raw []byte) int64 {
	cells, err := line.Scan(raw, nil)
	if err != nil {
		t.Fatalf("invalid record %q: %v", raw, err)
	}
	ns, _ := line.Clock{Now: noon}.LineTime(raw, cells, line.TimeCells(line.Paths(raw, cells)))
	return ns
}

// The generators draw from a short list of names, so that the names often clash.
var (
	names = rapid.SampledFrom([]string{
		"msg", "log", "message", "level", "severity", "time", "@timestamp", "ts", "host", "a.b", "a",
		"labels.host", "text.msg", "_text", "_index", "", " x", "결제", `q"\`, "1st",
	})
	spaces = rapid.SampledFrom([]string{"", "", "", "", "", " ", "\t", "\n", "\r"})
	texts  = rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{
		"", "{", "{}", "error", `level=warn host=db msg="slow query" time=x`, "a\tb\n\\",
		"2026-03-04 09:00:00", "2026-03-04T09:00:00+09:00", "2026-03-04 09:00:00 ERROR no stock",
	}))
)

func drawObject(t *rapid.T, depth int) string {
	var members []string
	for range rapid.IntRange(0, 3).Draw(t, "members") {
		var value string
		switch kind := rapid.IntRange(0, 4).Draw(t, "kind"); {
		case kind == 0 && depth > 0:
			value = drawObject(t, depth-1)
		case kind == 1 && depth > 0:
			value = string(AppendString(nil, drawObject(t, depth-1)))
		case kind == 2:
			value = rapid.SampledFrom([]string{"17", "null", "[]", `[1, "]"]`}).Draw(t, "literal")
		default:
			value = string(AppendString(nil, texts.Draw(t, "string")))
		}
		key := string(AppendString(nil, names.Draw(t, "key")))
		members = append(members, key+":"+spaces.Draw(t, "space")+value)
	}
	return "{" + spaces.Draw(t, "space") + strings.Join(members, ",") + "}"
}

// drawFields returns random fields. It also returns the labels that a Viewer must return for them,
// in the notation of formatLabels.
func drawFields(t *rapid.T) (fields []Field, want string) {
	var labels []Label
	for range rapid.IntRange(0, 3).Draw(t, "fields") {
		name, value := names.Draw(t, "name"), texts.Draw(t, "value")
		field := StringField(name, value)
		field.Group = rapid.SampledFrom([]Group{"", Resource, Attributes}).Draw(t, "group")
		fields = append(fields, field)
		labels = append(labels, Label{[]byte(LabelName(name)), []byte(value)})
	}
	return fields, formatLabels(labels)
}

func TestViewReturnsTheEvent(t *testing.T) {
	builders := []*Builder{newBuilder(t, ""), newBuilder(t, "Asia/Seoul")}
	var viewer Viewer
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			builder := builders[rapid.IntRange(0, 1).Draw(t, "builder")]
			checkRoundTrip(t, builder, &viewer)
		}
	})
}

func checkRoundTrip(t *rapid.T, builder *Builder, viewer *Viewer) {
	text := texts.Draw(t, "text")
	if rapid.IntRange(0, 3).Draw(t, "isObject") > 0 {
		text = spaces.Draw(t, "before") + drawObject(t, 4) + spaces.Draw(t, "after")
	}
	event := Event{
		Text:       []byte(text),
		Time:       rapid.SampledFrom([]int64{0, noon}).Draw(t, "time"),
		Level:      rapid.SampledFrom([]string{"", "WARN"}).Draw(t, "level"),
		IsDocument: rapid.Bool().Draw(t, "isDocument"),
	}
	var wantLabels, wantMetadata string
	event.Labels, wantLabels = drawFields(t)
	event.Metadata, wantMetadata = drawFields(t)

	raw := builder.Append([]byte("previous"), event)[len("previous"):]
	if !json.Valid(StripMarkers(raw)) || bytes.ContainsRune(raw, '\n') {
		t.Fatalf("the record %q is not JSON on one line", raw)
	}
	entry := viewer.View(raw)
	entry.Fields() // must not overwrite the other results
	got := []string{string(entry.Text), formatLabels(entry.Labels), formatLabels(entry.Metadata)}
	if diff := cmp.Diff([]string{text, wantLabels, wantMetadata}, got); diff != "" {
		t.Fatalf("text, labels and metadata of %q (-want +got):\n%s", raw, diff)
	}

	const timeWithZone = "+09:00"
	if event.Time != 0 && !strings.Contains(text, timeWithZone) && storedTime(t, raw) != noon {
		t.Fatalf("the record %q does not have the shipper's time", raw)
	}
	cells, err := line.Scan(event.Text, nil)
	isTrimmedLine := text == strings.TrimSpace(text) && !strings.Contains(text, "\n")
	if err == nil && isTrimmedLine && builder.IsPlain(event.Text, cells) {
		plain, _ := AppendPlain(nil, event.Text)
		if full := builder.Append(nil, Event{Text: event.Text}); !bytes.Equal(plain, full) {
			t.Fatalf("AppendPlain returns %q, but Append returns %q", plain, full)
		}
	}
}

func TestTimePrecedence(t *testing.T) {
	// The times in the lines are 09:00 UTC, except for the outer "date", which is noon. The
	// shipper's time is noon, or 0 if there is none. The zone applies to times that do not specify
	// one.
	const atNoon, atNine = "12:00:00", "09:00:00"
	for _, test := range []struct {
		text, zone  string
		shipperTime int64
		want        string
	}{
		{`{"asctime":"2026-03-04 09:00:00,000"}`, "", noon, atNoon},
		{`{"@timestamp":"2026-03-04T09:00:00"}`, "Asia/Seoul", noon, atNoon},
		{`{"time":"2026-03-04T18:00:00+09:00"}`, "", noon, atNine},
		{`{"ts":1772614800}`, "", noon, atNine},
		{`2026-03-04T09:00:00Z paid`, "", noon, atNoon},
		{`2026-03-04 18:00:00 paid`, "Asia/Seoul", 0, atNine},
		{`{"@timestamp":"2026-03-04 18:00:00"}`, "Asia/Seoul", 0, atNine},
		{inString("log", `{"time":"2026-03-04 09:00:00"}`), "", noon, atNoon},
		{inString("log", `{"time":"2026-03-04T09:00:00Z"}`), "", noon, atNine},
		{`{"date":1772625600.0,"log":"{\"time\":\"2026-03-04 09:00:00\"}"}`, "", 0, atNoon},
		{`{"time":"soon","log":"2026-03-04 09:00:00 paid"}`, "", 0, atNine},
	} {
		event := Event{
			Time:   test.shipperTime,
			Text:   []byte(test.text),
			Labels: []Field{StringField("@timestamp", "2026-01-01T00:00:00Z")},
		}
		raw := newBuilder(t, test.zone).Append(nil, event)
		got := time.Unix(0, storedTime(t, raw)).UTC().Format(time.DateTime)
		if got != "2026-03-04 "+test.want {
			t.Errorf("time of %s = %s, want %s; the record is %s", test.text, got, test.want, raw)
		}
	}
}

func TestLevelPrecedence(t *testing.T) {
	// The shipper's level is warn in every case, so "error" means that the line's own level won.
	for _, test := range []struct{ text, want string }{
		{`{"severity":"ERROR"}`, "error"},
		{`severity=error order=17`, "error"},
		{inString("message", `{"lvl":"error"}`), "error"},
		{`retrying after an ERROR`, "warn"},
		{`{"msg":"paid"}`, "warn"},
	} {
		for _, event := range []Event{{Level: "WARN"}, {Labels: []Field{StringField("level", "warn")}}} {
			event.Text = []byte(test.text)
			raw := newBuilder(t, "").Append(nil, event)
			if got := new(Viewer).View(raw).Level(); got != test.want {
				t.Errorf("Level() of %s = %q, want %q", raw, got, test.want)
			}
		}
	}
	raw := newBuilder(t, "").Append(nil, Event{Text: []byte(`{"level":"high"}`), Level: "WARN"})
	if got := new(Viewer).View(raw).Level(); got != "warn" {
		t.Errorf("Level() of %s = %q, want the shipper's level, warn", raw, got)
	}
}

// TestFieldsParsedByShipperAreNotRepeated uses the output of Fluent Bit's Merge_Log, which has both
// the original string and the fields that were parsed from it.
func TestFieldsParsedByShipperAreNotRepeated(t *testing.T) {
	const text = `{"log":"{\"order\":17,\"stream\":\"orders\"}","order":17,"stream":"stdout"}`
	got := string(StripMarkers(newBuilder(t, "").Append(nil, Event{Text: []byte(text)})))
	if want := strings.TrimSuffix(text, "}") + `,"text.stream":"orders"}`; got != want {
		t.Errorf("Append() = %s, want %s", got, want)
	}
}

func TestMessageCannotSetIndex(t *testing.T) {
	for _, message := range []string{`{"_index":"audit"}`, `_index=audit result=created`} {
		raw := newBuilder(t, "").Append(nil, Event{
			Text:       []byte(inString("message", message)),
			Metadata:   []Field{StringField(IndexField, "app")},
			IsDocument: true,
		})
		if !bytes.Contains(raw, []byte(`"_index":"app"`)) ||
			!bytes.Contains(raw, []byte(`"text._index":"audit"`)) {
			t.Errorf("Append() = %s, want _index app and text._index audit", raw)
		}
	}
}

func TestDerivedFieldsRespectDepthAndSizeLimits(t *testing.T) {
	padded := func(n int) string { return `{"order":17,"pad":"` + strings.Repeat("x", n) + `"}` }
	nested := func(depth int) string {
		text := padded(0)
		for range depth {
			text = inString("log", text)
		}
		return text
	}
	// Parsing an inner object stores its content twice, as the string and as derived fields.
	for name, test := range map[string]struct {
		text       string
		wantParsed bool
	}{
		"at the depth limit":       {nested(maxInnerObjects), true},
		"over the depth limit":     {nested(maxInnerObjects + 1), false},
		"fits twice":               {inString("log", padded(line.MaxBytes/3)), true},
		"fits once":                {inString("log", padded(line.MaxBytes*2/3)), false},
		"fits once, with newlines": {padded(line.MaxBytes*2/3) + "\n\n", false},
	} {
		raw := newBuilder(t, "").Append(nil, Event{Text: []byte(test.text), Time: noon})
		entry := new(Viewer).View(raw)
		_, parsed := entry.Field("order")
		if len(raw) > line.MaxBytes || string(entry.Text) != test.text || parsed != test.wantParsed {
			t.Errorf("%s: Append returned %d bytes and parsed = %t: %.200s; "+
				"want the same text within the size limit, and parsed = %t",
				name, len(raw), parsed, raw, test.wantParsed)
		}
	}
}

// TestStoredRecords decodes records in the current layout, and records that two earlier releases
// stored. The files of those releases are named after their commits.
func TestStoredRecords(t *testing.T) {
	for _, file := range []string{"sections", "69627d4", "aa7bca6"} {
		data, err := os.ReadFile("testdata/" + file + ".json")
		testcheck.NoError(t, err)
		var tests []struct{ Record, Text, Labels, Metadata, Fields string }
		testcheck.NoError(t, json.Unmarshal(data, &tests))
		var viewer Viewer
		for _, want := range tests {
			entry := viewer.View([]byte(want.Record))
			got := want
			got.Text, got.Fields = string(entry.Text), formatLabels(entry.Fields())
			got.Labels, got.Metadata = formatLabels(entry.Labels), formatLabels(entry.Metadata)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", file, diff)
			}
		}
	}
}

// FuzzView checks that View does not panic on a record with tabs in any place, because earlier
// versions stored a line's whitespace as it was sent.
func FuzzView(f *testing.F) {
	f.Add([]byte("{\t\t\"a\"\t:\t[\"b\",\"c\"]}\t"))
	f.Add([]byte("{\"a\":[\t\t\"b\",{\"c\"\t:\t1}]}\t"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if _, err := line.Scan(raw, nil); err == nil {
			new(Viewer).View(raw).Fields()
		}
	})
}
