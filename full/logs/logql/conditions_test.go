package logql

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize"
)

// TestConditions checks the conditions that follow from each query. A wanted result has these
// parts:
//
//   - the name of each label matcher
//   - the literals of each line filter in brackets, each followed by i if it ignores case
//   - each matcher on an extracted label, as parser:name
func TestConditions(t *testing.T) {
	for query, want := range map[string]string{
		`{a="1"} | b!="2", c > 1 | (d="3" or e="4")`:               "a b",
		`{} |= "x" or "y" != "z" |= "" | json |> "<_> long <_>.x"`: `["x" "y"] [" long "]`,
		`{} |~ "(?i)Error|fatal.*x" |~ "a?" |= "x" or ip("::1")`:   `["error"i "fatal"i]`,
		`{} |= "a" | decolorize |= "b"`:                            `["a"]`,
		`{} | unpack |= "b" | c="d"`:                               "",
		`{} | a="1" | json | b="2" | c!="3" | __error__="x"`:       "a json:b",
		`{} | json | logfmt | b="2"`:                               "",
		`{} | label_format a=b | a="1"`:                            "",
		`{} | a_extracted="1" | json b="c" | b="1"`:                "",
	} {
		c := compile(t, query).query.Conditions()
		var got []string
		for _, m := range c.Labels {
			got = append(got, m.Name)
		}
		for _, literals := range c.Text {
			var texts []string
			for _, l := range literals {
				text := fmt.Sprintf("%q", l.Text)
				if l.IgnoreCase {
					text += "i"
				}
				texts = append(texts, text)
			}
			got = append(got, fmt.Sprint(texts))
		}
		for _, e := range c.Extracted {
			got = append(got, e.Parser+":"+e.Name)
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("Conditions() of %s:\n got %s\nwant %s", query, got, want)
		}
	}
}

// checkConditions runs the pipeline on an entry, and reports whether the entry is kept. It fails
// the test if a kept entry violates the query's Conditions, because an index would have skipped
// that entry.
func checkConditions(t rapid.TB, p *Pipeline, e *Entry) (keep bool) {
	keep, _ = p.Process(e)
	if !keep {
		return false
	}
	p.Labels() // must not panic
	contains := func(l Literal) bool {
		if l.IgnoreCase {
			return regexp.MustCompile("(?i)" + regexp.QuoteMeta(l.Text)).Match(e.Text)
		}
		return bytes.Contains(e.Text, []byte(l.Text))
	}
	c := p.query.Conditions()
	for _, literals := range c.Text {
		if !slices.ContainsFunc(literals, contains) {
			t.Fatalf("%q was kept, but contains none of %v", e.Text, literals)
		}
	}
	for _, m := range c.Labels {
		if value, _ := findLabel(e.Labels, m.Name); !m.Matches(value) {
			t.Fatalf("the entry was kept, but does not satisfy %v", m)
		}
	}
	return true
}

// concatenations generates strings of up to eight of the parts.
func concatenations(parts ...string) *rapid.Generator[string] {
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 0, 8), func(s []string) string {
		return strings.Join(s, "")
	})
}

func TestRegexpFilterAgreesWithRegexp(t *testing.T) {
	expressions := concatenations(
		"a", "k", "S", "é", "|", "(?i)", "(ab|K)", "(s)+", "a?", "k*", ".", "^", "[kK]", `\x{FFFD}`)
	texts := concatenations("a", "A", "b", "k", "K", "\u212A", "s", "S", "ſ", "é", "É", "\xff")
	rapid.Check(t, func(rt *rapid.T) {
		expression := expressions.Draw(rt, "expression")
		re, p := regexp.MustCompile(expression), compile(t, "{} |~ `"+expression+"`")
		for _, text := range rapid.SliceOfN(texts, 20, 20).Draw(rt, "texts") {
			if got := checkConditions(rt, p, newEntry(text)); got != re.MatchString(text) {
				rt.Fatalf("Process(%q) = %v, want %v as in package regexp", text, got, !got)
			}
		}
	})
}

// TestSamplerAgreesWithFullExtraction checks that extracting only the labels that a query needs
// does not change its samples.
func TestSamplerAgreesWithFullExtraction(t *testing.T) {
	pipelines := concatenations(`| json`, `| logfmt`, `| logfmt a="b"`, `| json b="n.a"`, `| drop a`,
		`| keep b, job`, `| label_format a=b`, `| label_format b="{{.a}}{{.n_a}}"`, `| a!="1"`,
		`| pattern "<_>=<a> <job>"`, `| line_format "a={{.b}} b=9"`, `| unpack`)
	texts := []string{
		`{"a":1,"b":2,"job":3}`, `{"n":{"a":4},"b":5,"a":6}`, `b=7 a=8 job=9`, `{"b":"1","_entry":"a=2"}`,
	}
	rapid.Check(t, func(rt *rapid.T) {
		query := "{} " + pipelines.Draw(rt, "stages") + "| drop __error__"
		label := rapid.SampledFrom([]string{"a", "b", "n_a", "job_extracted"}).Draw(rt, "label")
		full, sampler := compile(t, query), compile(t, "sum by ("+label+") (rate("+query+"[1m]))")
		for _, text := range texts {
			wantKeep := checkConditions(rt, full, newEntry(text))
			keep := checkConditions(rt, sampler, newEntry(text))
			want, _ := full.getLabel(label)
			got, _ := sampler.getLabel(label)
			if keep != wantKeep || keep && !bytes.Equal(got, want) {
				rt.Fatalf("on %s, the sampler returned %v, %q; want %v, %q", text, keep, got, wantKeep, want)
			}
		}
	})
}
