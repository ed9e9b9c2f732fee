package store

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// This test corrupts one byte of one split. If a query reads that byte, it must report the split
// and return the lines of the other splits. Otherwise it must return all lines. Merging must skip
// the damaged split.
func TestDamagedSplitIsReportedAndSkipped(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, nil)
	var all []string
	for batch := range 4 {
		var lines []string
		for i := range 100 {
			lines = append(lines,
				fmt.Sprintf(`{"batch":%d,"n":%d,"time":%d,"text":"word%d and word%d"}`,
					batch, i, 1766000000+batch, i%7, i%11))
		}
		publish(t, s, lines...)
		all = append(all, lines...)
	}
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != 4 {
		t.Fatalf("Splits() = %d splits, %v, want 4", len(splits), err)
	}
	damagedID := splits[1].ID // the third batch, because the newest split is first
	others := slices.DeleteFunc(slices.Clone(all), func(line string) bool {
		return strings.HasPrefix(line, `{"batch":2,`)
	})
	path := filepath.Join(dir, "splits", "splits", damagedID)
	intact, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	sharedBucket, reported := s.options.Bucket, 0
	checkQueries := func(offset int) {
		t.Helper()
		s := open(t, t.TempDir(), func(o *Options) { o.Bucket = sharedBucket }) // a new store has an empty cache
		defer s.Close()
		found, err := s.Search(t.Context(), Search{
			Query: parse(t, "word3 OR NOT word3"), Limit: 10_000, Ascending: true,
		})
		testcheck.NoError(t, err)
		lines := linesOf(found.Hits)
		counted, err := s.Aggregate(t.Context(), Aggregation{
			Query: parse(t, "and"), By: []string{"batch"}, Of: "n", Limit: 10,
		})
		testcheck.NoError(t, err)
		reportsDamage := func(c Coverage) bool {
			return !c.Complete && len(c.Failed) == 1 && c.Failed[0].Split == damagedID
		}
		isComplete := func(c Coverage) bool { return c.Complete && len(c.Failed) == 0 }
		switch {
		case reportsDamage(found.Coverage) && slices.Equal(lines, others):
			reported++
		case !isComplete(found.Coverage) || !slices.Equal(lines, all):
			t.Errorf("damage at byte %d: Search() = %d lines, %+v, want all lines, or the other splits' lines and one failure",
				offset, len(lines), found.Coverage)
		}
		c := counted.Coverage
		countedOthers := reportsDamage(c) && counted.Total == int64(len(others))
		countedAll := isComplete(c) && counted.Total == int64(len(all))
		if !countedOthers && !countedAll {
			t.Errorf("damage at byte %d: Aggregate() = %d lines, %+v, want all lines, or the other splits' lines and one failure",
				offset, counted.Total, c)
		}
	}
	const offsets = 20
	for i := range offsets {
		offset := len(intact) - 1 - i*len(intact)/offsets
		damaged := bytes.Clone(intact)
		damaged[offset] ^= 1 << (i % 8)
		testcheck.NoError(t, os.WriteFile(path, damaged, 0o600))
		checkQueries(offset)
	}
	if reported < offsets-2 { // no query reads the first bytes of the file
		t.Errorf("searches reported %d of %d corruptions, want all but at most 2", reported, offsets)
	}
	testcheck.NoError(t, s.Compact(t.Context()))
	splits, _ = s.Splits(t.Context())
	if len(splits) != 2 || !slices.ContainsFunc(splits, func(s SplitInfo) bool { return s.ID == damagedID }) {
		t.Errorf("Splits() after merging = %+v, want %s and one other split", splits, damagedID)
	}
	checkQueries(-1)                                        // the offset appears only in failure messages
	testcheck.NoError(t, os.WriteFile(path, intact, 0o600)) // restore the file
	s = open(t, t.TempDir(), func(o *Options) { o.Bucket = sharedBucket })
	wantLines(t, s, "repaired", all...)
}
