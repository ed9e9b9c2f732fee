package store

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// The tests in this file compare search, deletion and retention with a naive scan. The lines look
// like the output of programs, so that splits store their messages as templates with variables. The
// query terms are built from pieces of these lines. DONGNE_SEED sets the first seed, and
// DONGNE_SEEDS raises the number of seeds.

// messageForms are the patterns of the generated messages. Each % is replaced with a random
// variable. The patterns include unusual text: Korean in composed and decomposed form, letters with
// special case folding, terminal escape codes and a NUL byte.
var messageForms = []string{
	"job % ended with exit code %", "job % ended with exit code % after % ms", "worker % listens on %:%",
	"GET /users/%/profile?page=% HTTP/1.1", "ERROR retry %/% failed: timeout (% ms)", "%", "% %", "[%] %=%",
	`open C:\new\%.dll: "%" not found`, "panic: index [%]\n\tat main.go:%\n%", "took %s, %ms, v%_%",
	"결제가 %원 실패 %", "주문% 결제 %", "\u1112\u1161\u11ab\u1100\u1173\u11af % %", "%\u212a İd% café %",
	"\x1b[1;31mFATAL\x1b[0m bank % gone\x1b[0;32m%\x1b[m", "cache hit\x1b[0mrate % \x1b[2 qcursor %",
	"* * ? -- <%> {%} a\x00b %", "no variable here", "",
}

// variable returns a random part of a message that changes from line to line.
func (gen generator) variable() string {
	switch gen.IntN(8) {
	case 0, 1:
		return gen.pick("0", "0", "0", "1", "00", "007", "-0", "0.0", "0x0", "0.0.0.0", "137", "none", "")
	case 2:
		return fmt.Sprintf("10.0.%d.%d", gen.IntN(3), gen.IntN(200))
	case 3:
		return fmt.Sprintf(gen.pick("%x", "0x%X", "%08x", "u%d", "%04d"), gen.IntN(5000))
	}
	return strconv.Itoa(gen.IntN(3000))
}

func (gen generator) message() string {
	parts := strings.Split(gen.pick(messageForms...), "%")
	text := parts[0]
	for _, part := range parts[1:] {
		text += gen.variable() + part
	}
	quoted, _ := json.Marshal(text) // a string always has an encoding
	return string(quoted)
}

// programLine returns a random line with the number i.
func (gen generator) programLine(i int) string {
	timestamp := time.Unix(0, firstTime+int64(i)*1e9).UTC().Format(time.RFC3339)
	level := gen.pick(`"level":"info"`, `"level":"WARNING"`, `"level":0`, `"severity":"ERROR"`, `"ok":null`)
	text := fmt.Sprintf(`{"time":%q,%s,"service":%q,"path":"/users/%d/profile","id":"%08x","ms":%d,"msg":%s`,
		timestamp, level, gen.pick("pay", "chat", "0"), gen.IntN(2)*i, i*7919,
		gen.IntN(3)*gen.IntN(300), gen.message())
	switch gen.IntN(40) {
	case 0, 1, 2:
		text += fmt.Sprintf(`,"extra":{"a":%s},"tags":[%s,%s]`, gen.value(), gen.message(), gen.message())
	case 3:
		text += `,"extra":{"a":` + gen.pick("[\n]", "{ }") + "}"
	case 4:
		text += `,"many":[` + strings.Repeat("null,", 260) + "0]" // too wide for columns
	}
	return text + "}"
}

var (
	wordOrCharacter = regexp.MustCompile(`(?s)[\pL\pN\pM_]+|.`)
	quoteEscape     = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
)

func quote(text string) string { return `"` + quoteEscape.Replace(text) + `"` }

// cutTerm returns a random query term that is built from part of a value in one of the rows.
func (gen generator) cutTerm(rows []row) string {
	r := &rows[gen.IntN(len(rows))]
	cells := slices.Concat(r.levelField, r.cells[:min(len(r.cells), 12)])
	c := cells[gen.IntN(len(cells))]
	i := slices.IndexFunc(cells, func(c query.Cell) bool { return c.Path == "msg" })
	if i >= 0 && gen.IntN(2) == 0 {
		c = cells[i]
	}
	field, value := quote(c.Path)+":", string(c.Plain)
	tokens := wordOrCharacter.FindAllString(value, -1)
	if len(tokens) == 0 || gen.IntN(8) == 0 {
		return field + gen.pick("=", "=", "=", "=", ">=", "<") + quote(value)
	}
	tokens = tokens[gen.IntN(len(tokens)):]
	phrase := strings.Join(tokens[:1+gen.IntN(min(len(tokens), 7))], "")
	runes := []rune(tokens[0])
	prefix := string(runes[:1+gen.IntN(len(runes))])
	field = gen.pick("", field)
	switch gen.IntN(12) {
	case 0:
		return field + quote(phrase) + "~" + gen.pick("0", "2")
	case 1:
		return field + gen.pick("", "*") + prefix + gen.pick("*", "?")
	case 2:
		return field + quote(prefix)
	case 3:
		return field + "IN [" + quote(phrase) + " " + quote(gen.variable()) + "]"
	case 4:
		return field + `~"` + strings.ReplaceAll(regexp.QuoteMeta(phrase), `"`, `\"`) + `"`
	case 5:
		return field + phrase // unquoted, as a user would paste it
	case 6:
		return field + quote(strings.ToUpper(phrase))
	case 7, 8:
		return field + quote(tokens[0])
	}
	return field + quote(phrase)
}

// forSeeds runs a test for each seed, with random lines generated from that seed and a fake clock.
func forSeeds(t *testing.T, test func(t *testing.T, gen generator, rows []row)) {
	for _, seed := range testsize.Seeds(t, 1, 4) {
		t.Run(fmt.Sprint("DONGNE_SEED=", seed), func(t *testing.T) {
			gen := generator{rand.New(rand.NewPCG(seed, 2))}
			rows := make([]row, split.BlockRows+300)
			for i := range rows {
				rows[i] = rowOf(t, gen.programLine(i), arrivedAt)
			}
			synctest.Test(t, func(t *testing.T) { test(t, gen, rows) })
		})
	}
}

// layouts are the places in which lines can be when they are searched or dropped.
var layouts = []string{"memory", "splits", "merged split"}

// openWithRows opens a store that has the rows in one of the layouts. In the layout "memory", the
// rows are in compressed blocks and in one open block.
func openWithRows(t *testing.T, rows []row, layout string, change func(*Options)) *Store {
	t.Helper()
	s := open(t, t.TempDir(), func(o *Options) {
		o.Now = func() time.Time { return time.Unix(0, arrivedAt) }
		if change != nil {
			change(o)
		}
	})
	for part := range slices.Chunk(rows, len(rows)*2/3) {
		appendLines(t, s, rawLines(part)...)
		if layout != "memory" {
			publish(t, s)
		}
	}
	if layout == "merged split" {
		testcheck.NoError(t, s.Compact(t.Context()))
	}
	synctest.Wait() // for full blocks to be compressed
	return s
}

func rawLines(rows []row) (lines []string) {
	for i := range rows {
		lines = append(lines, rows[i].raw)
	}
	return lines
}

// checkRemaining fails the test unless the store has exactly the rows for which dropped returns
// false.
func checkRemaining(t *testing.T, s *Store, description string, rows []row, dropped func(*row) bool) {
	t.Helper()
	want := rawLines(slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return dropped(&r) }))
	wantLines(t, s, description, want...)
}

func TestSearchLikeNaive(t *testing.T) { forSeeds(t, searchLikeNaive) }

func searchLikeNaive(t *testing.T, gen generator, rows []row) {
	cases := make([]queryCase, testsize.Fewer(640))
	for i := range cases {
		cases[i] = gen.randomCase(rows, gen.cutTerm)
	}
	built := make([]queryCase, testsize.Fewer(320))
	for i := range built {
		built[i] = gen.builtCase(rows)
	}
	for _, layout := range layouts {
		s := openWithRows(t, rows, layout, nil)
		for i := range cases {
			cases[i].check(t, s)
		}
		for i := range built {
			built[i].checkScan(t, s)
		}
		checkScannedLevels(t, s, rows)
		if t.Failed() {
			t.Fatal("the lines were in", layout)
		}
	}
}

func TestDeletionLikeNaive(t *testing.T) { forSeeds(t, deletionLikeNaive) }

func deletionLikeNaive(t *testing.T, gen generator, rows []row) {
	for _, layout := range slices.Repeat(layouts, testsize.Fewer(8)) {
		s, remaining := openWithRows(t, rows, layout, nil), rows
		for range 4 {
			tc := gen.randomCase(remaining, gen.cutTerm)
			if len(tc.want) == len(remaining) {
				continue // nothing would be left to compare
			}
			from, to := tc.Search.From, tc.Search.To
			if to == 0 {
				from, to = math.MinInt64, math.MaxInt64
			}
			description := fmt.Sprintf("%s: deleting %q from %d to %d", layout, tc.text, from, to)
			preview, err := s.PreviewDelete(t.Context(), tc.Search.Query, from, to)
			testcheck.NoError(t, err)
			if preview.Lines != int64(len(tc.want)) || !preview.Complete {
				t.Errorf("%s: the preview is %+v, want %d lines", description, preview, len(tc.want))
			}
			_, err = s.Delete(t.Context(), tc.Search.Query, from, to)
			testcheck.NoError(t, err)
			dropped := func(r *row) bool {
				return from <= r.time && r.time < to && tc.Search.Query.MatchRow(r.cells, r.levelField...)
			}
			checkRemaining(t, s, description, remaining, dropped)
			remaining = slices.DeleteFunc(slices.Clone(remaining), func(r row) bool { return dropped(&r) })
		}
	}
}

func TestRetentionLikeNaive(t *testing.T) { forSeeds(t, retentionLikeNaive) }

func retentionLikeNaive(t *testing.T, gen generator, rows []row) {
	const elapsed = 10 * time.Hour
	// Only the age of one hour expires within the elapsed time. It is listed twice, so that it is
	// chosen half of the time.
	ages := []time.Duration{time.Hour, time.Hour, 100 * time.Hour, 0}
	for _, layout := range slices.Repeat(layouts, testsize.Fewer(32)) {
		var rules Retention
		for range 1 + gen.IntN(3) {
			rules = append(rules, Rule{gen.randomCase(rows, gen.cutTerm).Search.Query, ages[gen.IntN(len(ages))]})
		}
		rules = append(rules, Rule{parse(t, "*"), ages[gen.IntN(len(ages))]})
		now := time.Unix(0, arrivedAt)
		s := openWithRows(t, rows, layout, func(o *Options) {
			o.Retention = rules
			o.Now = func() time.Time { return now }
		})
		publish(t, s) // retention applies to splits
		synctest.Wait()
		now = now.Add(elapsed)
		testcheck.NoError(t, s.Retain(t.Context()))
		expired := func(r *row) bool {
			first := slices.IndexFunc(rules, func(rule Rule) bool {
				return rule.Query.MatchRow(r.cells, r.levelField...)
			})
			return rules[first].Age == time.Hour
		}
		checkRemaining(t, s, fmt.Sprintf("%s: retention %q", layout, rules), rows, expired)
	}
}

// TestReleasedSplitsLikeNaive searches splits that released versions wrote, without rewriting them.
// Each split has 400 lines from programLine, and is in a directory named after the release's
// commit.
func TestReleasedSplitsLikeNaive(t *testing.T) {
	for _, release := range []string{"aa7bca6", "69627d4"} {
		dir := t.TempDir()
		testcheck.NoError(t, os.CopyFS(filepath.Join(dir, "splits"), os.DirFS(filepath.Join("testdata", release))))
		s := open(t, dir, nil)
		var rows []row
		for _, raw := range allLines(t, s) {
			rows = append(rows, rowOf(t, raw, arrivedAt))
		}
		if len(rows) != 400 {
			t.Fatalf("the split of release %s has %d lines, want 400", release, len(rows))
		}
		checkScannedLevels(t, s, rows)
		for i := range rows {
			// That release detected "level":0 as the level fatal, and stored that in its split.
			if release == "69627d4" && strings.Contains(rows[i].raw, `"level":0,`) {
				rows[i].levelField = []query.Cell{{Path: "level", Kind: line.String, Plain: []byte("fatal")}}
			}
		}
		gen := generator{rand.New(rand.NewPCG(1, 4))}
		for range testsize.Fewer(800) {
			tc := gen.randomCase(rows, gen.cutTerm)
			tc.check(t, s)
		}
		if t.Failed() {
			t.Fatal("the split was written by", release)
		}
	}
}
