package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

type visitor = func(times []int64, raw []byte) error

// scanLines returns the scanned lines in sorted order. Each is prefixed with its time.
func scanLines(t testing.TB, s *Store, q Scan) ([]string, Coverage) {
	t.Helper()
	var byWorker []*[]string
	coverage, err := s.ScanValues(t.Context(), q, func() visitor {
		lines := new([]string)
		byWorker = append(byWorker, lines)
		return func(times []int64, raw []byte) error {
			for _, time := range times {
				*lines = append(*lines, fmt.Sprint(time, " ", string(raw)))
			}
			return nil
		}
	})
	testcheck.NoError(t, err)
	var all []string
	for _, lines := range byWorker {
		all = append(all, *lines...)
	}
	slices.Sort(all)
	return all, coverage
}

// checkScan compares a scan with the naive result.
func (tc *queryCase) checkScan(t testing.TB, s *Store) {
	t.Helper()
	var want []string
	for _, r := range tc.want {
		want = append(want, fmt.Sprint(r.time, " ", r.raw))
	}
	slices.Sort(want)
	got, coverage := scanLines(t, s, Scan{Query: tc.Search.Query, From: tc.Search.From, To: tc.Search.To})
	if !slices.Equal(want, got) || !coverage.Complete {
		t.Errorf("scan of %q: %+v (-want +got):\n%.2000s", tc.text, coverage, cmp.Diff(want, got))
	}
}

// builtTerm returns a random term that the query language cannot express.
func (gen generator) builtTerm(rows []row) *query.Node {
	var cell query.Cell
	wantsMessage := gen.IntN(2) == 0 // messages are stored by templates, so test them often
	for len(cell.Plain) == 0 || wantsMessage && cell.Path != "msg" {
		cells := rows[gen.IntN(len(rows))].cells
		if len(cells) > 0 {
			cell = cells[gen.IntN(len(cells))]
		}
	}
	path := gen.pick(cell.Path, "")
	start := gen.IntN(len(cell.Plain))
	part := cell.Plain[start : start+1+gen.IntN(len(cell.Plain)-start)]
	pattern, _ := query.Parse(`~"refused|[0-9]{3}"`)
	terms := []*query.Node{
		query.Has(cell.Path),
		query.Equals(path, string(cell.Plain)),
		query.Contains(path, string(part)),
		query.Contains(path, string(part[:min(len(part), 1+gen.IntN(6))])),
		query.Satisfies(path, func(kind line.Kind, plain []byte) bool {
			return kind == cell.Kind && bytes.HasSuffix(plain, part)
		}),
		pattern.Root,
	}
	if word, err := query.Parse("*:" + query.Quote(string(part))); err == nil {
		confirmed := []*query.Node{word.Root, query.Equals(path, string(cell.Plain))}
		for _, term := range confirmed {
			term.Leaf.Accept = func(_ line.Kind, plain []byte) bool { return len(plain)%2 == 0 }
		}
		terms = append(terms, confirmed...)
	}
	term := terms[gen.IntN(len(terms))]
	if gen.IntN(2) == 0 {
		return term
	}
	prefix := cell.Path[:gen.IntN(len(cell.Path)+1)]
	return query.InFields(term, func(path string) bool { return strings.HasPrefix(path, prefix) })
}

func TestBuiltTermsMatchNaiveEvaluation(t *testing.T) {
	gen := generator{rand.New(rand.NewPCG(testsize.Seed(t), 2))}
	var rows []row
	for i := range 600 {
		rows = append(rows, rowOf(t, gen.line(i), arrivedAt))
	}
	s := open(t, t.TempDir(), func(o *Options) {
		o.Now = func() time.Time { return time.Unix(0, arrivedAt) }
	})
	publish(t, s, rawLines(rows[:500])...)
	appendLines(t, s, rawLines(rows[500:])...)
	for range testsize.Fewer(200) {
		tc := gen.builtCase(rows)
		tc.checkScan(t, s)
	}
}

// builtCase returns a query from builtTerm, with its naive result.
func (gen generator) builtCase(rows []row) queryCase {
	q := &query.Query{Root: gen.builtTerm(rows)}
	tc := queryCase{Search: Search{Query: q}, text: q.String()}
	for i := range rows {
		if q.MatchRow(rows[i].cells, rows[i].levelField...) {
			tc.want = append(tc.want, &rows[i])
		}
	}
	return tc
}

// checkScannedLevels runs a scan that needs only the level of each line. For each level, the scan
// must find the lines that have this level under the current detection rules, even if an older
// version with other rules stored them.
func checkScannedLevels(t *testing.T, s *Store, rows []row) {
	t.Helper()
	// onlyLevel requests none of a line's values, and requests its level.
	onlyLevel := func(blank []byte) ([]bool, bool) {
		cells, _ := line.Scan(blank, nil)
		return make([]bool, len(cells)), true
	}
	for _, level := range line.Levels {
		var want int
		for _, r := range rows {
			if line.LevelOf([]byte(r.raw)) == level {
				want++
			}
		}
		term := query.Level(func(text []byte) bool { return string(text) == level })
		scanned, _ := scanLines(t, s, Scan{Query: &query.Query{Root: term}, Needed: onlyLevel})
		scanned = slices.DeleteFunc(scanned, func(text string) bool {
			_, raw, _ := strings.Cut(text, " ")
			return line.LevelOf([]byte(raw)) != level
		})
		if len(scanned) != want {
			t.Errorf("scanned %d lines with the level %s, want %d", len(scanned), level, want)
		}
	}
}

// batchLines returns count numbered lines. Their time increases with the number of the batch.
func batchLines(batch, count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf(`{"batch":%d,"n":%d,"time":%d}`, batch, i, 1766000000+batch))
	}
	return lines
}

func TestScanReportsDamagedSplit(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, nil)
	publish(t, s, batchLines(0, 100)...)
	publish(t, s, batchLines(1, 30)...)
	splits, err := s.Splits(t.Context())
	testcheck.NoError(t, err)
	id := splits[0].ID
	path := filepath.Join(dir, "splits", "splits", id)
	intact, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	for _, offset := range []int{len(intact) / 10, len(intact) - 20} { // in a block, and in the footer
		damaged := bytes.Clone(intact)
		damaged[offset] ^= 1
		testcheck.NoError(t, os.WriteFile(path, damaged, 0o600))
		uncached := open(t, t.TempDir(), func(o *Options) { o.Bucket = s.options.Bucket })
		lines, c := scanLines(t, uncached, Scan{Query: parse(t, "")})
		if len(lines) != 100 || c.Complete || len(c.Failed) != 1 || c.Failed[0].Split != id {
			t.Errorf("damage at byte %d: ScanValues() = %d lines, %+v, want 100 lines and a failure of split %s",
				offset, len(lines), c, id)
		}
	}
}

func TestScanStops(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	const blocks = 6
	publish(t, s, batchLines(0, blocks*split.BlockRows)...)
	all := Scan{Query: parse(t, "")}
	scan := func(ctx context.Context, visit func() error) (visited int64, c Coverage, err error) {
		var count atomic.Int64
		c, err = s.ScanValues(ctx, all, func() visitor {
			return func([]int64, []byte) error {
				count.Add(1)
				return visit()
			}
		})
		return count.Load(), c, err
	}

	errLimit := errors.New("too many series")
	visited, _, err := scan(t.Context(), func() error { return errLimit })
	if err != errLimit || visited > blocks {
		t.Errorf("ScanValues() with a failing visitor visited %d lines and returned %v, want at most one line per block and the visitor's error",
			visited, err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, _, err = scan(ctx, func() error {
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("ScanValues() after cancel = %v, want context.Canceled", err)
	}

	ctx, cancel = context.WithDeadline(t.Context(), time.Unix(0, 0))
	defer cancel()
	visited, coverage, err := scan(ctx, func() error { return nil })
	if err != nil || coverage.Complete || visited > 0 {
		t.Errorf("ScanValues() after the deadline visited %d lines and returned %+v, %v, want no lines, incomplete coverage and no error",
			visited, coverage, err)
	}

	s.memoryScheduler.running.Add(maxRunningQueries)
	visited, _, err = scan(t.Context(), func() error { return nil })
	if !errors.Is(err, ErrTooManyQueries) || visited > 0 {
		t.Errorf("ScanValues() with too many queries visited %d lines and returned %v, want none and ErrTooManyQueries",
			visited, err)
	}
}

func TestSearchPagesCountAcceptedLines(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	published, recent := batchLines(0, 2*split.BlockRows), batchLines(1, 200)
	publish(t, s, published...)
	appendLines(t, s, recent...)
	// Accept the lines whose number ends in 77.
	accept := func(_ int64, raw []byte) bool { return bytes.Contains(raw, []byte(`77,"time"`)) }
	want := slices.DeleteFunc(slices.Concat(published, recent), func(line string) bool {
		return !accept(0, []byte(line))
	})
	got := searchAllPages(t, s, Search{Query: parse(t, ""), Limit: 5, Ascending: true, Accept: accept})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Search() with Accept (-want +got):\n%s", diff)
	}
}
