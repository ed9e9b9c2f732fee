package split

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
)

// fragments are typical parts of log messages, including some that could be mistaken for a variable
// or part of one. In the literal, they are separated by |.
var fragments = strings.Split(
	"user|User|u1|17|017|0x1F|3f2A|a_1|_|kelvin|K|1K|k1|K1|결제|결제가|결제12|12원|원|é9|é|error|[error]|\x1b[31m1|\x1b[0m|\n|\n1|C:\\new1|\\|\"1\"|=|: |, |-|.|/| | | | | | ", "|")

// Templated strings must be restored exactly, and a search for any part of one must return the same
// lines as a naive search.
func TestTemplatedStringsRoundTripAndMatch(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 1))
	randomFragments := func(n int) (all []string) {
		for range n {
			all = append(all, fragments[r.IntN(len(fragments))])
		}
		return all
	}
	var patterns [][]string // each message is one of these, with a few fragments changed
	for range 60 {
		patterns = append(patterns, randomFragments(3+r.IntN(12)))
	}
	var lines [][]byte
	for range 2*BlockRows + 300 {
		pattern := patterns[r.IntN(len(patterns))]
		message := append([]string{}, pattern...)
		for range r.IntN(3) {
			message[r.IntN(len(message))] = randomFragments(1)[0]
		}
		raw, err := json.Marshal(map[string]string{"msg": strings.Join(message, "")})
		testcheck.NoError(t, err)
		lines = append(lines, raw)
	}
	blocks, b, sealer := buildBlocks(t, lines)
	inMemory := &Memory{Blocks: blocks, Open: []*Open{b.Peek()}}
	data, footer := writeFile(blocks, b, sealer)
	inFile := openTestFile(t, data, footer, NewCache(1<<20))
	for name, s := range map[string]Set{"memory": inMemory, "file": inFile} {
		if diff := cmp.Diff(lines, everyLine(t, s)); diff != "" {
			t.Fatalf("%s: lines (-want +got):\n%.1000s", name, diff)
		}
	}
	parsed := parse(t, lines)
	for range max(40, testsize.Fewer(150)) {
		pattern := patterns[r.IntN(len(patterns))]
		from := r.IntN(len(pattern))
		part := strings.Join(pattern[from:from+1+r.IntN(min(4, len(pattern)-from))], "")
		if strings.Contains(part, "\x1b") || strings.TrimSpace(part) == "" { // not a realistic query
			continue
		}
		quoted := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(part) + `"`
		queryForms := []string{
			quoted, "msg:" + quoted, quoted + "~1", "msg:=" + quoted,
			"msg:IN [" + quoted + ` "u1"]`, `msg:~"[a-z]1"`, "*1*",
		}
		queryText := queryForms[r.IntN(len(queryForms))]
		q, err := query.Parse(queryText)
		if err != nil {
			t.Fatalf("Parse(%s) = %v, want no error", queryText, err)
		}
		want := naiveSearch(parsed, q, 0, 1<<62)
		for name, s := range map[string]Set{"memory": inMemory, "file": inFile} {
			if got := search(t, s, q, 0, 1<<62); !cmp.Equal(want, got) {
				t.Fatalf("%s: %s: %d lines, want %d (-want +got):\n%.1000s",
					name, queryText, len(got), len(want), cmp.Diff(want, got))
			}
		}
	}
}
