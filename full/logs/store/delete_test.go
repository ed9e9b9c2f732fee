package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/catalog"
	logline "dongne/full/logs/line"
)

func TestDeleteRemovesLinesEverywhere(t *testing.T) { synctest.Test(t, deleteRemovesLinesEverywhere) }
func TestRetentionByQuery(t *testing.T)             { synctest.Test(t, retentionByQuery) }

// deleteRemovesLinesEverywhere runs two processes that share a bucket, and deletes one user's
// lines. Some of those lines are in splits, some are in either process's memory, and one arrives
// again after the deletion. They must all disappear from results and from the files, and all other
// lines must remain.
func deleteRemovesLinesEverywhere(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	shared, dirs := t.TempDir(), []string{t.TempDir(), t.TempDir()}
	var stores []*Store
	for _, dir := range dirs {
		stores = append(stores, open(t, shared, func(o *Options) {
			o.Dir, o.Remote, o.Now = dir, true, func() time.Time { return now }
			o.Catalog = catalog.Options{Now: o.Now}
		}))
	}
	line := func(user string, n int) string {
		return fmt.Sprintf(`{"time":%q,"user":%q,"n":%d}`, now.Add(-time.Minute).Format(time.RFC3339), user, n)
	}
	add := func(s *Store, user string, n int) { appendLines(t, s, line(user, n)) }
	// checkCounts takes four expected line counts: kim's and lee's on the first process, and then
	// kim's and lee's on the second.
	checkCounts := func(when string, counts ...int64) {
		t.Helper()
		for i, s := range stores {
			found, err := s.Aggregate(t.Context(), Aggregation{
				Query: parse(t, "user:*"), By: []string{"user"}, Limit: 9,
			})
			testcheck.NoError(t, err)
			scanned, _ := scanLines(t, s, Scan{Query: parse(t, "user:*")})
			if int64(len(scanned)) != found.Total {
				t.Errorf("%s: process %d scans %d lines, want %d", when, i, len(scanned), found.Total)
			}
			byUser := map[string]int64{}
			for _, g := range found.Groups {
				byUser[g.By[0]] = g.Count
			}
			if diff := cmp.Diff(counts[2*i:2*i+2], []int64{byUser[`"kim"`], byUser[`"lee"`]}); diff != "" {
				t.Errorf("%s: process %d: line counts of kim and lee (-want +got):\n%s", when, i, diff)
			}
		}
	}
	var lines []string // enough for several blocks
	for n := range 2100 {
		lines = append(lines, line([]string{"kim", "lee"}[n%2], n))
	}
	publish(t, stores[0], lines...)
	add(stores[0], "kim", -1)
	add(stores[0], "kim", -2)
	publish(t, stores[0]) // a split with only kim's lines
	add(stores[0], "kim", -3)
	add(stores[1], "kim", -4)
	add(stores[1], "lee", -5)
	testcheck.NoError(t, stores[1].poll(t.Context()))
	checkCounts("before", 1053, 1050, 1053, 1051)

	_, err := stores[0].Delete(t.Context(), parse(t, "user:kim"), math.MinInt64, now.UnixNano())
	testcheck.NoError(t, err)
	checkCounts("after Delete on the first process", 0, 1050, 1053, 1051)
	testcheck.NoError(t, stores[1].poll(t.Context()))
	publish(t, stores[1])
	testcheck.NoError(t, stores[1].cleanSplits(t.Context()))
	testcheck.NoError(t, stores[0].poll(t.Context()))
	checkCounts("after the second process polled", 0, 1051, 0, 1051)

	add(stores[0], "kim", -1) // a batch that passed Check just before the deletion
	now = now.Add(2 * time.Minute)
	add(stores[0], "kim", 9) // after the deletion's time range
	for range 2 {
		testcheck.NoError(t, stores[0].poll(t.Context()))
		synctest.Wait()
		testcheck.NoError(t, stores[0].Compact(t.Context()))
		testcheck.NoError(t, stores[1].poll(t.Context()))
		checkCounts("after a deleted line arrived again", 1, 1051, 1, 1051)
	}
	if d := stores[1].Deletions(); len(d) != 1 || d[0].Query != "user:kim" || d[0].Splits != 0 {
		t.Errorf("Deletions() = %+v, want only user:kim, with no pending splits", d)
	}

	add(stores[0], "lee", 9)
	publish(t, stores[0])
	_, err = stores[0].Delete(t.Context(), parse(t, "user:kim"), math.MinInt64, math.MaxInt64)
	testcheck.NoError(t, err)
	// Let enough time pass for the files of the replaced splits to be removed.
	for range 3 {
		now = now.Add(16 * time.Minute)
		_, err := stores[0].catalog.Collect(t.Context())
		testcheck.NoError(t, err)
	}
	for i, s := range stores {
		synctest.Wait()
		testcheck.NoError(t, s.journal.Purge())
		testcheck.NoError(t, filepath.WalkDir(dirs[i], func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data, err := os.ReadFile(path)
			if bytes.Contains(data, []byte("kim")) {
				t.Errorf("%s still contains the deleted user kim", path)
			}
			return err
		}))
	}
	files, err := stores[0].options.Bucket.List(t.Context(), "splits/")
	testcheck.NoError(t, err)
	if len(files) != len(stores[0].catalog.Manifest().Splits) {
		t.Errorf("the bucket has %d split files, want %d as in the manifest",
			len(files), len(stores[0].catalog.Manifest().Splits))
	}
}

// retentionByQuery checks that each line expires at the age of the first rule that it matches,
// while other lines in its split remain. Check must reject an expired line with ErrTooOld.
func retentionByQuery(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	s := open(t, t.TempDir(), func(o *Options) {
		o.Now = func() time.Time { return now }
		o.Retention = mustParseRetention(t, `10h, level:debug=2h, service:IN [chat, pay]=100h`)
	})
	lines := []string{
		`{"n":1}`, `{"n":2,"level":"debug","service":"chat"}`,
		`{"n":3,"level":"info","service":"chat"}`, `{"n":4,"service":"geo","severity":"DEBUG"}`,
	}
	publish(t, s, lines...)
	for _, step := range []struct {
		age  time.Duration
		want []string
	}{
		{2 * time.Hour, lines},
		{2*time.Hour + 1, []string{lines[0], lines[2]}},
		{10 * time.Hour, []string{lines[0], lines[2]}},
		{10*time.Hour + 1, lines[2:3]},
		{100 * time.Hour, lines[2:3]},
		{100*time.Hour + 1, nil},
	} {
		now = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC).Add(step.age)
		for range 2 { // the second time there is nothing to do
			testcheck.NoError(t, s.Retain(t.Context()))
			wantLines(t, s, fmt.Sprint("after ", step.age), step.want...)
		}
	}
	batch := entries(`{"n":1}`, `{"n":2}`)
	for _, wantReplayed := range []bool{false, true} { // the retry has one line marked as rejected
		if a, err := s.Append(t.Context(), "key", batch); a.Replayed != wantReplayed || err != nil {
			t.Errorf("Append() = %+v, %v, want Replayed = %v", a, err, wantReplayed)
		}
		batch[0].Rejected = true
	}
	if _, err := s.Append(t.Context(), "", batch); err != nil || s.Stats().Lines != 3 {
		t.Errorf("Append() of a batch with one old line: %d lines stored, error %v, want 3 lines",
			s.Stats().Lines, err)
	}
	// Check lines whose %s is replaced with the time 11 hours ago. The last line has no time field,
	// so it counts as new.
	for format, wantTooOld := range map[string]bool{
		`{"time":"%s"}`:                                 true,
		`{"time":"%s","service":"pay"}`:                 false,
		`{"time":"%s","service":"pay","level":"debug"}`: true,
		`{"n":"%s"}`:                                    false,
	} {
		raw := fmt.Appendf(nil, format, now.Add(-11*time.Hour).Format(time.RFC3339))
		cells, err := logline.Scan(raw, nil)
		testcheck.NoError(t, err)
		if err := s.Check(raw, cells); errors.Is(err, ErrTooOld) != wantTooOld {
			t.Errorf("Check(%s) = %v, want ErrTooOld: %v", raw, err, wantTooOld)
		}
	}
}

func TestParseRetention(t *testing.T) {
	// Each text maps to its parsed rules, or to "" if it is invalid.
	for text, want := range map[string]string{
		"0s":                                   "*=0s",
		"720h":                                 "*=720h0m0s",
		"30d, x=1d":                            "x=24h0m0s *=720h0m0s",
		"level:debug=24h":                      "level:debug=24h0m0s *=0s",
		` 720h, user:="Kim, J."=1h,a OR b=2h`:  `user:="Kim, J."=1h0m0s a OR b=2h0m0s *=720h0m0s`,
		`"retries=0, giving up"=9h, 5"=2h, 1h`: `"retries=0, giving up"=9h0m0s "5\""=2h0m0s *=1h0m0s`,
		"":                                     "",
		"1h,2h":                                "",
		"x=":                                   "",
		"x=1h,":                                "",
		"-1h":                                  "",
		`~"("=1h`:                              "",
		"1h,x":                                 "",
	} {
		r, err := ParseRetention(text)
		got := ""
		for _, rule := range r {
			got += " " + rule.Query.String() + "=" + rule.Age.String()
		}
		if strings.TrimSpace(got) != want || (err == nil) != (want != "") {
			t.Errorf("ParseRetention(%q) = %s, %v, want %s", text, got, err, want)
		}
	}
}

// checkLine returns the result of Check for a line.
func checkLine(t *testing.T, s *Store, raw string) error {
	t.Helper()
	cells, err := logline.Scan([]byte(raw), nil)
	testcheck.NoError(t, err)
	return s.Check([]byte(raw), cells)
}

// TestCheckDeletions checks that Check rejects exactly the lines that a deletion would remove. It
// checks this before and after a restart.
func TestCheckDeletions(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	dir, setClock := t.TempDir(), func(o *Options) { o.Now = func() time.Time { return now } }
	s := open(t, dir, setClock)
	for _, q := range []string{"user:=kim", "level:debug"} {
		_, err := s.Delete(t.Context(), parse(t, q), now.Add(-time.Hour).UnixNano(),
			now.Add(time.Minute).UnixNano())
		testcheck.NoError(t, err)
	}
	for range 2 {
		// Each line maps to a part of the expected error text, or to "<nil>" if it must be
		// accepted. Both deletions cover the time from 11:00 until just before 12:01.
		for raw, want := range map[string]string{
			`{"user":"kim"}`:                               "deletion 1;",
			`{"severity":"DEBUG"}`:                         "deletion 2;",
			`{"user":"kim.lee"}`:                           "<nil>",
			`{"user":"kim","time":"2026-12-18T11:00:00Z"}`: "deletion 1;",
			`{"user":"kim","time":"2026-12-18T10:59:59Z"}`: "<nil>",
			`{"user":"kim","time":"2026-12-18T12:01:00Z"}`: "<nil>",
			`{"user":"kim","time":"2099-01-01T00:00:00Z"}`: "deletion 1;", // dated by its arrival
		} {
			if err := checkLine(t, s, raw); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("Check(%s) = %v, want %s", raw, err, want)
			}
		}
		testcheck.NoError(t, s.Close())
		s = open(t, dir, setClock)
	}
}

// TestWithdraw adds and withdraws a deletion on one process, while another process has a matching
// line in memory.
func TestWithdraw(t *testing.T) { synctest.Test(t, withdraw) }

func withdraw(t *testing.T) {
	shared := t.TempDir()
	ownJournal := func(o *Options) { o.Dir, o.Remote = t.TempDir(), true }
	a, b := open(t, shared, ownJournal), open(t, shared, ownJournal)
	const beforeDeletion, afterWithdrawal = `{"file":"a","try":1}`, `{"file":"a","try":2}`
	appendLines(t, b, beforeDeletion)
	d, err := a.Delete(t.Context(), parse(t, "file:=a"), math.MinInt64, math.MaxInt64)
	testcheck.NoError(t, err)
	withdrawn := make(chan error)
	go func() { withdrawn <- a.Withdraw(t.Context(), d.Number) }()
	time.Sleep(3 * pollInterval)
	if err := checkLine(t, b, afterWithdrawal); !errors.Is(err, ErrDeleted) {
		t.Errorf("Check on the other process = %v, want %v", err, ErrDeleted)
	}
	testcheck.NoError(t, <-withdrawn)
	testcheck.NoError(t, checkLine(t, a, afterWithdrawal))
	testcheck.NoError(t, checkLine(t, b, afterWithdrawal))
	publish(t, b, afterWithdrawal)
	time.Sleep(2 * mergeInterval)
	wantLines(t, a, "on the process that withdrew", afterWithdrawal)
	wantLines(t, b, "on the other process", afterWithdrawal)
}

func TestPreviewValues(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	publish(t, s, `{"user":"kim","level":"info"}`, `{"user":["kim","kim"],"by":"Kim-2"}`, `{"user":"lee"}`)
	appendLines(t, s, `{"user":"kim.lee","severity":"INFO"}`)
	for n := range 2 * MaxPreviewValues {
		appendLines(t, s, fmt.Sprintf(`{"n":%d}`, n))
	}
	preview := func(q string) *Preview {
		p, err := s.PreviewDelete(t.Context(), parse(t, q), math.MinInt64, math.MaxInt64)
		testcheck.NoError(t, err)
		return p
	}
	// Each query maps to the expected number of lines for each matched value.
	for q, want := range map[string]map[string]int64{
		"user:kim":   {`user:="kim"`: 2, `user:="kim.lee"`: 1},
		"kim":        {`user:="kim"`: 2, `user:="kim.lee"`: 1, `by:="Kim-2"`: 1},
		"level:info": {`level:="info"`: 2},

		"user:=kim NOT (by:kim AND n:1)": {`user:="kim"`: 2},
	} {
		if diff := cmp.Diff(want, preview(q).Values); diff != "" {
			t.Errorf("values of %s (-want +got):\n%s", q, diff)
		}
	}
	p := preview("n:*")
	if p.Lines != 2*MaxPreviewValues || len(p.Values) != MaxPreviewValues || len(p.Samples) != maxPreviewSamples {
		t.Errorf("PreviewDelete(n:*) = %d lines, %d values and %d samples, want all lines, MaxPreviewValues and maxPreviewSamples",
			p.Lines, len(p.Values), len(p.Samples))
	}
}
