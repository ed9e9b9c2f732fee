package format

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize"
	"dongne/full/logs/line"
)

const (
	firstLine  = "2026-12-21 11:00:01 ERROR first"
	secondLine = "2026-12-21 11:00:02 INFO second"

	javaTrace   = "java.lang.IllegalStateException: no stock\n\tat a.B(C.java:1)\nCaused by: x\n\t... 2 more"
	goPanic     = "panic: no map\n\ngoroutine 1 [running]:\nmain.(*T).f(...)\n\t/a.go:3\ncreated by main.g\n\t/a.go:4"
	pythonTrace = "Traceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 'k'"
	pythonChain = pythonTrace + "\n\nDuring handling of the above exception, another exception occurred:\n\n" +
		pythonTrace
)

// describeEvents returns each event of a file as a string such as "stdout @3 text". The string has
// these parts:
//
//   - the values of the event's labels, if any
//   - "@" and the second of Event.Time, if that time is set
//   - the event's text
func describeEvents(file string) (events []string) {
	for e := range new(Reader).Events([]byte(file), now) {
		prefix := ""
		for _, label := range e.Labels {
			prefix += label.Value + " "
		}
		if e.Time != 0 {
			prefix += fmt.Sprintf("@%d ", time.Unix(0, e.Time).Second())
		}
		events = append(events, prefix+string(e.Text))
	}
	return events
}

// cri returns a line in the CRI format. The argument rest has the stream, the tag and the text.
func cri(second int, rest string) string {
	return fmt.Sprintf("2026-12-21T11:00:%02d.5Z %s\n", second, rest)
}

// docker returns a line in the format of Docker's json-file driver. Its time is always second 3.
func docker(text string) string {
	return fmt.Sprintf(`{"log":%q,"stream":"stdout","time":"2026-12-21T11:00:03Z"}`+"\n", text)
}

// TestEventBoundaries joins events with newlines, and checks that Events splits the result into the
// same events.
func TestEventBoundaries(t *testing.T) {
	const postgres = "2026-12-21 11:00:09.500 UTC [77] "
	for name, events := range map[string][]string{
		"any language": {firstLine + "\n" + javaTrace,
			secondLine + "\n#0 index.php(3)\n\nno shape at all", firstLine},
		"Python": {firstLine + "\n" + pythonChain, secondLine},
		"times in a message": {firstLine +
			"\nDate: Mon, 21 Dec 2026 10:00:00 GMT\n 2026-12-21 10:00:00\nit ended 2026-12-21 10:00:00"},
		"JSON in a message": {firstLine + "\n{\n  \"a\": [\n    {\"b\":1}\n  ]\n}\n{'a': 1}",
			`{"a":1}`, secondLine},
		"formats with their own layout": {
			"E1221 11:00:09.000001    1 main.go:7] x\nmore", "12-11 11:00:09.811 1 2 D a: x\nmore",
			"a=1 b=2 c=3 d=4 e=5 f=6 ts=1797850809\nmore", "11:00:09.123 [main] INFO a - x\nmore",
		},
		"padded levels": {
			"ERROR 2026-12-21 11:00:01 x\n more", " INFO 2026-12-21 11:00:02 y", " WARN 2026-12-21 11:00:03 z",
		},
		"an indented file":  {"  " + firstLine + "\n    more", "  " + secondLine},
		"java.util.logging": {"Dec 21, 2026 11:00:01 AM a.B run\nSEVERE: failed\n" + javaTrace, secondLine},
		"ambiguous dates":   {"03/04/2026 11:00:01 x\nmore", "03/04/2026 11:00:02 y"},
		"PostgreSQL": {
			postgres + "ERROR:  x\n" + postgres + "DETAIL:  y\n" + postgres + "STATEMENT:  SELECT\n\t1",
			postgres + "LOG:  z", "2026-12-21 11:00:09.500 UTC [78] DETAIL:  of another process",
		},
		"no timestamps": {
			"one", "two", "ERROR three\n" + javaTrace, "INFO four", javaTrace, goPanic, "five",
			"WARN six\n" + pythonChain, "seven", "{\n\"a\":1\n}", "{\"a\":{}\n,\"b\":2}",
		},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			got := describeEvents(strings.ReplaceAll(strings.Join(events, "\n")+"\n\n", "\n", newline))
			// A JSON event that spans several lines keeps its carriage returns.
			for i := range got {
				if got[i][0] == '{' {
					got[i] = strings.ReplaceAll(got[i], "\r", "")
				}
			}
			if diff := cmp.Diff(events, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	}
}

// TestEventTimesAndContainers checks the labels, times and texts of events. In a wanted event, "@2"
// means that Event.Time is at second 2, and any word before it is a label's value.
func TestEventTimesAndContainers(t *testing.T) {
	const object = `{"time":"2026-12-21T11:00:07Z"}`
	part := strings.Repeat("x", 16<<10)
	long := firstLine + strings.Repeat("\nx", maxEventLines-1)
	wide := firstLine + strings.Repeat("\n"+part, maxEventBytes/len(part)-1)
	for _, test := range []struct {
		name, file string
		want       []string
	}{
		{"a crash", secondLine + "\n" + goPanic, []string{secondLine, "@2 " + goPanic}},
		{"text after JSON", object + "\n" + javaTrace + "\nx\n{}\ny",
			[]string{object, "@7 " + javaTrace, "@7 x", "{}", "y"}},
		{
			"a logger without timestamps",
			secondLine + "\nERROR:root:a\n" + pythonTrace + "\n" + secondLine + "\nINFO:     b\n" + secondLine +
				"\n\x1b[33m[WARN]\x1b[0m c\n" + secondLine + "\nlevel=error msg=d\n" + secondLine +
				"\n[11:00:03 INF] e",
			[]string{
				secondLine, "@2 ERROR:root:a\n" + pythonTrace, secondLine, "@2 INFO:     b", secondLine,
				"@2 \x1b[33m[WARN]\x1b[0m c", secondLine, "@2 level=error msg=d", secondLine, "@2 [11:00:03 INF] e",
			},
		},
		{"too many lines", long + "\ny\n\tz\n" + secondLine, []string{long, "@1 y\n\tz", secondLine}},
		{"too many bytes", wide + "\n" + part, []string{wide, "@1 " + part}},
		{
			"streams",
			cri(1, "stderr F "+firstLine) + cri(2, "stdout F a") + cri(2, "stderr F") +
				cri(3, "stderr F b") + cri(4, "stdout F "),
			[]string{"stderr @1 " + firstLine + "\n\nb", "stdout @2 a"},
		},
		{"a pause", cri(1, "stdout F "+firstLine) + cri(9, "stdout F a"),
			[]string{"stdout @1 " + firstLine, "stdout @9 a"}},
		{
			"another container's later time is no pause",
			"a-1  | 2026-12-21T11:00:01.000000000Z " + firstLine + "\n" +
				"b-1  | 2026-12-21T11:00:09.000000000Z ready\n" +
				"a-1  | 2026-12-21T11:00:01.000000000Z more\n",
			[]string{"a-1 @1 " + firstLine + "\nmore", "b-1 @9 ready"},
		},
		{
			"partial lines",
			cri(1, `stdout P {"a":`) + cri(2, "stderr F x") + cri(3, "stdout P 1") + cri(4, "stdout F }") +
				cri(5, "stderr P \tat ") + cri(5, "stderr F y") + cri(6, "stdout P unfinished"),
			[]string{`stdout @1 {"a":1}`, "stderr @2 x\n\tat y", "stdout @6 unfinished"},
		},
		{
			"Docker",
			docker(part) + docker("end\n") + docker(firstLine+"\n") + docker("\n") + docker("a\n") +
				docker(secondLine) + docker(firstLine),
			[]string{
				"stdout @3 " + part + "end", "stdout @3 " + firstLine + "\n\na",
				"stdout @3 " + secondLine, "stdout @3 " + firstLine,
			},
		},
		{
			"Compose",
			"shop-1  | " + firstLine + "\n\x1b[36mdb-1    | \x1b[0mready\nshop-1  | a\n" +
				"db-1    | 2026-12-21T11:00:05.000000000Z {}\nINFO | b",
			[]string{"shop-1 " + firstLine + "\na", "db-1 ready", "db-1 @5 {}", "INFO | b"},
		},
	} {
		if diff := cmp.Diff(test.want, describeEvents(test.file)); diff != "" {
			t.Errorf("%s (-want +got):\n%.2000s", test.name, diff)
		}
	}
}

// TestEventsTakeLinearTime uses a file in which every line looks like the start of a JSON text that
// continues to the end of the file. Scanning the rest of the file from each line would take many
// minutes.
func TestEventsTakeLinearTime(t *testing.T) {
	const lines = 200_000
	events := 0
	for range new(Reader).Events([]byte(strings.Repeat("{} {} {} [\n", lines)+"x"), now) {
		events++
	}
	if events != lines+1 {
		t.Errorf("got %d events, want %d", events, lines+1)
	}
}

func TestCut(t *testing.T) {
	// Each input is complete followed by incomplete. Cut must return the length of complete.
	for _, test := range []struct{ complete, incomplete string }{
		{"", "a"},
		{"a\n", "b\nc"},
		{"a\n", "b\n\tat x\n"},
		{"{}\n", "{}\n"},
		{"{}\n", "{\n \"a\": [\n  {}\n"},
		{firstLine + "\n", secondLine + "\n" + javaTrace + "\n\n"},
		{firstLine + "\n", secondLine + "\n" + goPanic + "\n"},
		{cri(1, "stdout F a"), cri(1, "stdout F b") + cri(1, "stderr F c") + cri(1, "stderr F d")},
		{cri(1, "stdout F a") + cri(1, "stderr F b"), cri(9, "stderr P c")},
		{strings.Repeat("x", maxLineBytes) + "\n", "a"},
	} {
		if got := new(Reader).Cut([]byte(test.complete+test.incomplete), now); got != len(test.complete) {
			t.Errorf("Cut(%.200q) = %d, want %d", test.complete+test.incomplete, got, len(test.complete))
		}
	}
}

// TestCutKeepsEvents checks that cutting a file with Cut does not change its events, no matter how
// much of the file Cut has seen. As Cut requires, the runtime's clock does not go back after a pause.
func TestCutKeepsEvents(t *testing.T) {
	paused := cri(9, "stderr F e")
	advanceClock := strings.NewReplacer("T11:00:01", "T11:00:09", "T11:00:03", "T11:00:09")
	pieces := []string{
		firstLine + "\n", javaTrace + "\n", goPanic + "\n", pythonChain + "\n", "\n", "text\n", "{}\n",
		cri(1, "stdout F "+firstLine), cri(1, "stdout F a"), cri(1, "stdout P b"), cri(1, "stdout F"),
		cri(1, "stderr F \tc"), cri(1, "stderr P d"), paused, docker("f\n"), "db-1 | g\n",
		"db  | h\n", "db  | {}\n", "a-b | " + firstLine + " | ERROR\n", "db  | " + firstLine + "\n",
	}
	texts := func(file string) (all []string) {
		for e := range new(Reader).Events([]byte(file), now) {
			all = append(all, string(e.Text))
		}
		return all
	}
	rapid.Check(t, func(t *rapid.T) {
		file := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 4, 20).Draw(t, "pieces"), "")
		if i := strings.Index(file, paused); i >= 0 {
			file = file[:i] + advanceClock.Replace(file[i:])
		}
		want := texts(file)
		for end := 0; end < len(file); end += 1 + len(file)/8 {
			cut := new(Reader).Cut([]byte(file[:end]), now)
			if diff := cmp.Diff(want, slices.Concat(texts(file[:cut]), texts(file[cut:]))); diff != "" {
				t.Fatalf("cut at %d of %d (-want +got):\n%s", cut, end, diff)
			}
		}
	})
}

// TestEventsLoseNothing checks that the events of any text have all of its characters, in order.
func TestEventsLoseNothing(t *testing.T) {
	fragments := []string{
		"\n", "\n", "\r\n", " ", "\t", "{", "}", "[", `"a"`, ":", "1", "03", "2026", "-", ".", "/", "Mar",
		"PM", "+09", "09:00:01", "panic: ", "Traceback", "\x1b[", "\xff", `{"a":1}`, firstLine,
	}
	rapid.Check(t, func(t *rapid.T) {
		file := strings.Join(rapid.SliceOfN(rapid.SampledFrom(fragments), 10, 60).Draw(t, "fragments"), "")
		var got []string
		for e := range new(Reader).Events([]byte(file), now) {
			new(Reader).Read(e.Text, now)
			got = append(got, strings.Fields(string(e.Text))...)
		}
		if want := strings.Fields(file); !slices.Equal(want, got) {
			t.Fatalf("the words of all events = %q, want %q", got, want)
		}
	})
}

// TestCrashReportBoundaries puts each runtime's crash report after lines of several levels. A
// report is a separate event, except that a Python traceback continues a warning or an error.
func TestCrashReportBoundaries(t *testing.T) {
	const group = "  + Exception Group Traceback (most recent call last):\n  | ExceptionGroup: a"
	for crash, wantLevel := range map[string]string{
		pythonChain: "error",
		group:       "error",
		goPanic:     "fatal",
		`Exception in thread "main" ` + javaTrace:                                             "error",
		"  File \"/a.py\", line 1\n    def f(:\n          ^\nSyntaxError: invalid syntax":     "error",
		"Traceback (most recent call last):\n  File \"/b.py\", line 1\n    (\nSyntaxError: x": "error",
		"Unhandled exception. System.Exception: boom\n   at Program.Main()":                   "error",
		"a.rb:1:in `f': no x (NameError)\n\n  x\n  ^\n\tfrom a.rb:2:in `<main>'":              "error",
		"a.rb:1:in 'Object#f': boom (RuntimeError)\n\tfrom a.rb:2:in '<main>'":                "error",
		"/a.js:2\nf();\n^\n\nError: a\nb\n    at f (/a.js:2:1) {\n}\n\nNode.js v20":           "error",
		"/srv/bin/www:1\nthrow 3\n^\n3\n\nNode.js v20":                                        "error",
		"node:fs:573\n  f(\n  ^\n\nError: ENOENT\n\nNode.js v20":                              "error",
	} {
		if got := line.LevelInMessage([]byte(crash)); got != wantLevel {
			t.Errorf("LevelInMessage(%q) = %q, want %q", crash, got, wantLevel)
		}
		// Each key is the event before the crash report. Its value is true if a Python traceback
		// continues that event.
		for before, ownsTraceback := range map[string]bool{
			secondLine: false, "started": false, firstLine + "\n" + pythonTrace: false,
			firstLine: true, "level=warn msg=retry": true, "E1221 11:00:09.000001 1 a.py:7] x": true,
		} {
			want := []string{before, crash, secondLine}
			if ownsTraceback && strings.Contains(crash, "Traceback") {
				want = []string{before + "\n" + crash, secondLine}
			}
			var got []string
			for e := range new(Reader).Events([]byte(strings.Join(want, "\n")), now) {
				got = append(got, string(e.Text))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		}
	}
}

func TestURLSetsNoField(t *testing.T) {
	for _, text := range []string{`a=1 b=2 GET /x?level=debug`, `a=1 b=2 path=/x]level=debug`} {
		if fields, _ := new(Reader).Read([]byte(text), now); Level(fields) != "" {
			t.Errorf("Read(%q) = %v, want no level", text, fields)
		}
	}
}
