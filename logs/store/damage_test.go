package store

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/internal/testutil/testcheck"
)

// A byte of one split is wrong: searches and aggregations name it, or need nothing that it spoils; the others answer, and are merged without it.
func TestDamagedSplit(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, nil)
	var all []string
	for batch := range 4 {
		var lines []string
		for i := range 100 {
			lines = append(lines, fmt.Sprintf(`{"batch":%d,"n":%d,"time":%d,"text":"word%d and word%d"}`, batch, i, 1766000000+batch, i%7, i%11))
		}
		publish(t, s, lines...)
		all = append(all, lines...)
	}
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != 4 {
		t.Fatalf("%d splits, %v", len(splits), err)
	}
	id := splits[1].ID // the third batch, as the newest is the first
	others := slices.DeleteFunc(slices.Clone(all), func(line string) bool { return strings.HasPrefix(line, `{"batch":2,`) })
	path := filepath.Join(dir, "splits", "splits", id)
	sound, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	shared, named := s.options.Bucket, 0
	ask := func(at int) {
		t.Helper()
		s := open(t, t.TempDir(), func(o *Options) { o.Bucket = shared }) // which has read nothing yet
		defer s.Close()
		found, err := s.Search(t.Context(), Search{Query: parse(t, "word3 OR NOT word3"), Limit: 10_000, Ascending: true})
		testcheck.NoError(t, err)
		lines := linesOf(found.Hits)
		counted, err := s.Aggregate(t.Context(), Aggregation{Query: parse(t, "and"), By: []string{"batch"}, Of: "n", Limit: 10})
		testcheck.NoError(t, err)
		names := func(c Coverage) bool { return !c.Complete && len(c.Failed) == 1 && c.Failed[0].Split == id }
		harmless := func(c Coverage) bool { return c.Complete && len(c.Failed) == 0 }
		switch {
		case names(found.Coverage) && slices.Equal(lines, others):
			named++
		case !harmless(found.Coverage) || !slices.Equal(lines, all):
			t.Errorf("byte %d: search: %d lines, %+v", at, len(lines), found.Coverage)
		}
		if c := counted.Coverage; !(names(c) && counted.Total == int64(len(others)) || harmless(c) && counted.Total == int64(len(all))) {
			t.Errorf("byte %d: aggregation: %d lines, %+v", at, counted.Total, c)
		}
	}
	const places = 20
	for i := range places {
		at := len(sound) - 1 - i*len(sound)/places
		damaged := bytes.Clone(sound)
		damaged[at] ^= 1 << (i % 8)
		testcheck.NoError(t, os.WriteFile(path, damaged, 0o600))
		ask(at)
	}
	if named < places-2 { // the first bytes are read by nobody
		t.Errorf("%d of %d damages were noticed", named, places)
	}
	testcheck.NoError(t, s.Compact(t.Context()))
	if splits, _ := s.Splits(t.Context()); len(splits) != 2 || !slices.ContainsFunc(splits, func(s SplitInfo) bool { return s.ID == id }) {
		t.Errorf("after merging: %+v, want %s and another", splits, id)
	}
	ask(-1)
	if err := os.WriteFile(path, sound, 0o600); err != nil { // as from a backup
		t.Fatal(err)
	}
	s = open(t, t.TempDir(), func(o *Options) { o.Bucket = shared })
	wantLines(t, s, "repaired", all...)
}
