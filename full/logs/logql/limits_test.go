package logql

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestTemplateLimits(t *testing.T) {
	text := "a=" + strings.Repeat("x", 100_000)
	// declareBytes sets $b to a []byte that is as long as the label a.
	const declareBytes = `{{$b := now.AppendFormat nil .a}}`
	for template, want := range map[string]error{
		`{{range 1000000000000}}{{end}}`:                           errTooManySteps,
		`{{range 1000}}{{if eq $.a $.a}}{{end}}{{end}}`:            errTooManySteps,
		`{{$s := "x"}}{{range 60}}{{$s = print $s $s}}{{end}}`:     errTooManySteps,
		`{{repeat 9000000000000000000 "xx"}}`:                      errTooManySteps,
		`{{indent 1000000000000 "x"}}`:                             errTooManySteps,
		`{{alignLeft 1000000000000 "x"}}`:                          errTooManySteps,
		`{{replace "x" .a .a}}`:                                    errTooManySteps,
		`{{regexReplaceAll "xxx" (trunc 999 .a) .a}}`:              errTooManySteps,
		`{{printf (repeat 100 "%999999[1]d") 1}}`:                  errTooManySteps,
		declareBytes + `{{printf "%999999d" $b}}`:                  errTooManySteps,
		declareBytes + `{{range 1000}}{{len $b}}{{end}}`:           errTooManySteps,
		`{{printf "%999999d" now.Location}}`:                       errTooManySteps,
		`{{count (repeat 500 "x{1000}") ""}}`:                      errRegexpTooLarge,
		`{{count (repeat 3000 "(?:)") ""}}`:                        errRegexpTooLarge,
		`{{range 20}}{{count "(?:yz){999}" $.a}}{{end}}`:           errTooMuchScanning,
		`{{trimAll .a .a}}`:                                        errTooMuchScanning,
		`{{range 1000}}` + strings.Repeat("x", 20_000) + `{{end}}`: errTooMuchOutput,
		strings.Repeat("{{.a}}", 200):                              errTooMuchOutput,
	} {
		if _, err := formatLine(t, template, text); !errors.Is(err, want) {
			t.Errorf("line_format %.60s returned %v, want %v", template, err, want)
		}
	}
}

func TestLongLineLimits(t *testing.T) {
	text := strings.Repeat("x", 1<<20)
	// This expression compiles to thousands of instructions.
	const slow = `(?:x?){1000}[yz]`
	for _, query := range []string{
		`{} |~ "` + slow + `"`,
		`{} !~ "` + slow + `"`,
		`{} | regexp "(?P<b>` + slow + `)"`,
		`{a=~"` + slow + `"}`,
		`{} | a!~"` + slow + `"`,
		`{} | keep a=~"` + slow + `"`,
		`{} | json a` + strings.Repeat(",a", 2000),
		`{} | logfmt a` + strings.Repeat(",a", 2000),
	} {
		e := &Entry{Text: []byte(text), Labels: parseLabels("a=" + text)}
		if _, err := compile(t, query).Process(e); !errors.Is(err, errTooMuchScanning) {
			t.Errorf("Process with %.60s returned %v, want %v", query, err, errTooMuchScanning)
		}
	}

	m := compile(t, `{a=~"`+slow+`"}`).query.Selector[0]
	if m.MayMatch([]byte("x")) {
		t.Error("MayMatch of a short value that does not match = true, want false")
	}
	if !m.MayMatch([]byte(text)) {
		t.Error("MayMatch of a value that is too long to test = false, want true")
	}

	// Every nested label's name repeats the 512 KiB key of the outer object.
	longNames := `{"` + text[:1<<19] + `":{` + strings.Repeat(`"a":1,`, 80_000) + `"a":1}}`
	if _, err := compile(t, `{} | json`).Process(newEntry(longNames)); !errors.Is(err, errTooMuchOutput) {
		t.Errorf("Process of JSON with long names returned %v, want %v", err, errTooMuchOutput)
	}
}

func TestCancellationStopsPipeline(t *testing.T) {
	canceled := errors.New("canceled")
	for _, stages := range []string{
		strings.Repeat("| logfmt", 20),
		`| line_format "{{range 20}}{{end}}"`,
	} {
		p := compile(t, "{}"+stages)
		calls := 0
		p.env.Canceled = func() error {
			calls++
			if calls < 10 {
				return nil
			}
			return canceled
		}
		if keep, err := p.Process(newEntry("a=1")); keep || err != canceled || calls != 10 {
			t.Errorf("Process with %s = %v, %v after %d calls of Canceled; want the error after 10",
				stages, keep, err, calls)
		}
	}
}

func TestCountHandlesManyMatches(t *testing.T) {
	got, err := formatLine(t, `{{count "x|y{999}" __line__}}`, strings.Repeat("x", 5000))
	if got != "5000" || err != nil {
		t.Errorf("count = %q, %v; want 5000", got, err)
	}
}

func TestLineWithManyLabels(t *testing.T) {
	const keys = 10_000
	// In each layout, member formats one key with its value, and line wraps all members. The line
	// also repeats the key k0, and has a key that clashes with the stream label job.
	for parser, layout := range map[string]struct{ line, member string }{
		"logfmt": {"%s k0=again job=x", "k%d=%[1]d "},
		"json":   {`{%s "k0":"again","job":"x"}`, `"k%d":%[1]d,`},
	} {
		var members strings.Builder
		for i := range keys {
			fmt.Fprintf(&members, layout.member, i)
		}
		e := newEntry(fmt.Sprintf(layout.line, members.String()))
		p := compile(t, `{} | `+parser+` | k9999="9999", k0="0", job_extracted="x" | drop k7`)
		for range 2 {
			if keep, err := p.Process(e); !keep || len(p.Labels()) != keys+1 {
				t.Errorf("Process with %s = %v, %v and %d labels; want true and %d",
					parser, keep, err, len(p.Labels()), keys+1)
			}
			e.Metadata, e.Labels = e.Labels, nil // In the second run, job is metadata.
		}
	}
}
