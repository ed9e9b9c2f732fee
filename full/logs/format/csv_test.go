package format

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// describeTable parses text as a table in the given format, where "" means detection. For each
// record, it returns a line with the Unix time in seconds (0 if there is none) and the fields, each
// as {name value isNumber}. It returns "" if the text is not a table.
func describeTable(t *testing.T, formatName, text string) (all string) {
	t.Helper()
	r, err := New(formatName, "")
	testcheck.NoError(t, err)
	table := r.Table([]byte(text), now)
	if table == nil {
		return ""
	}
	for rest := text[table.Start:]; rest != ""; {
		n := table.Next([]byte(rest), false)
		if record := strings.TrimRight(rest[:n], "\r\n"); !table.Blank([]byte(record)) {
			fields, ns := r.Read([]byte(record), now)
			all += fmt.Sprintf("%d%v\n", ns/1e9, fields)
		}
		rest = rest[n:]
	}
	return all
}

// TestTableAcceptsCSVDialects checks that variants of a table from different programs have the same
// records.
func TestTableAcceptsCSVDialects(t *testing.T) {
	const clean = "time,level,user,message,ms\n" +
		"2026-12-21T10:00:00Z,ERROR,김민지,\"not paid, \"\"again\"\"\",12\n" +
		"2026-12-21T10:00:01Z,info,,\"two\nlines\",7\n"
	want := describeTable(t, "", clean)
	const firstRecord = `1797847200[{level error false} {user 김민지 false} ` +
		`{message not paid, "again" false} {ms 12 true}]`
	if !strings.Contains(want, firstRecord) || !strings.Contains(want, "two\nlines") {
		t.Fatalf("the plain table was parsed as %q, want both records with their fields", want)
	}
	toSemicolons := strings.NewReplacer("time,", "time;", "level,", "level;", "user,", "user;",
		"message,", "message;", "Z,", "Z;", "ERROR,", "ERROR;", "info,,", "info;;", "지,", "지;", "\",", "\";")
	withDateColumn := strings.Replace(clean, "time", "date,time", 1)
	for name, text := range map[string]string{
		"semicolons": toSemicolons.Replace(clean),
		"tabs":       strings.ReplaceAll(toSemicolons.Replace(clean), ";", "\t"),
		"a title":    "Payments of December\n\n" + clean,
		"an index": strings.ReplaceAll(strings.Replace(clean, "time", ",time", 1),
			"2026", "7,2026"),
		"trailing separator": strings.NewReplacer("ms\n", "ms,\n", ",12", ",12,", ",7", ",7,").
			Replace(clean),
		"titles of column groups":    "Details,,,,Values\n" + clean,
		"a title in cells":           "Payments,,,,\n,,,,\n" + clean,
		"byte order mark and spaces": "\uFEFF" + strings.ReplaceAll(clean, "time,level", "time , level"),
		"empty rows":                 strings.ReplaceAll(clean, "\n2026", "\n,,,,\n\n2026"),
		"names in quotes":            strings.Replace(clean, "time,level", `"time","level"`, 1),
		"time without a zone":        strings.ReplaceAll(strings.ReplaceAll(clean, "T10", " 10"), "Z", ""),
		"separate date and time":     strings.NewReplacer("T10", ",10", "Z", "").Replace(withDateColumn),
		"Korean Windows":             strings.ReplaceAll(strings.ReplaceAll(clean, "T10", " 오전 10"), "Z", ""),
		"Korean names":               strings.Replace(clean, "time,", "일시,", 1),
		"sep= line":                  "sep=,\n" + clean,
		"no final newline":           strings.TrimSuffix(clean, "\n"),
		"Excel": "\uFEFF" +
			strings.ReplaceAll(strings.ReplaceAll(clean, "two\nlines", "two\x00lines"), "\n", "\r\n"),
	} {
		// The Excel case converts every newline to CRLF. To protect the newline inside a value from
		// that conversion, the case replaces it with NUL. Restore that newline here.
		got := strings.ReplaceAll(describeTable(t, "", text), "\x00", "\n")
		if got != want {
			t.Errorf("%s: records = %s\nwant %s", name, got, want)
		}
		got = strings.ReplaceAll(describeTable(t, "csv", text), "\x00", "\n")
		if got != want {
			t.Errorf("%s: records with format csv = %s, want the same as for the plain table", name, got)
		}
	}
}

// TestTableWithFormatCSVAcceptsMalformedRecords covers extra separators, stray quotes and a value
// that is very long. Each wanted record has the time 0, followed by its fields as {name value
// isNumber}.
func TestTableWithFormatCSVAcceptsMalformedRecords(t *testing.T) {
	for text, want := range map[string]string{
		"a;b\n1;2;3\n":                         "0[{a 1 true} {b 2;3 false}]\n",
		"a,b\n\"open,2\n3,4\n":                 "0[{a \"open false} {b 2 true}]\n0[{a 3 true} {b 4 true}]\n",
		"a,b\n\"x\" y,2\n":                     "0[{a \"x\" y false} {b 2 true}]\n",
		"a,b\n27\" wheel,said \"hi\", twice\n": "0[{a 27\" wheel false} {b said \"hi\", twice false}]\n",
		"a,b\n\"open,2\n3,\"4\"\n":             "0[{a \"open false} {b 2 true}]\n0[{a 3 true} {b 4 true}]\n",
		"a,b\r\r\n1,\"x\ny\"\r\r\n3,4":         "0[{a 1 true} {b x\ny false}]\n0[{a 3 true} {b 4 true}]\n",
		"x\na,b\n":                             "",
		"a,b\n" + strings.Repeat("x", maxQuotedBytes+9) + ",1": "0[{a " +
			strings.Repeat("x", maxQuotedBytes+9) + " false} {b 1 true}]\n",
	} {
		if got := describeTable(t, "csv", text); got != want {
			t.Errorf("records of %.50q with format csv = %.200s, want %.200s", text, got, want)
		}
	}
}

func TestOtherTextIsNotDetectedAsTable(t *testing.T) {
	for _, text := range []string{
		"",
		"a,b",
		"a,b\n1,2\n",
		"{\"a\":1}\n",
		"Starting, please wait\n2026-12-21 10:00:00,250 INFO x\n2026-12-21 10:00:01,250 INFO y\n",
		"Starting, please wait\n2026-12-21 10:00:00 paid, again\n",
		"2026-12-21T10:00:00Z,a\n2026-12-21T10:00:01Z,b\n",
	} {
		if got := describeTable(t, "", text); got != "" {
			t.Errorf("records of %q = %s, want no table", text, got)
		}
	}
}

// TestNextWaitsForCompleteRecord checks that for each prefix of a text, Next returns either the
// record's final length, or 0 if the record is still incomplete.
func TestNextWaitsForCompleteRecord(t *testing.T) {
	for _, text := range []string{"a,\"b\n\"\"c\"\r\nd,e\n", "a,\"b\"c\nd\n", "\"\",\"\"\n,\n", "\"a\nb\""} {
		table := &Table{separator: ','}
		want := table.Next([]byte(text), false)
		for n := range text {
			got := table.Next([]byte(text[:n]), true)
			isComplete := n >= want
			if got != want && (got != 0 || isComplete) {
				t.Errorf("Next(%q, true) = %d, want %d", text[:n], got, want)
			}
		}
	}
}
