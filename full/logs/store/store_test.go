package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/bucket"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
)

// open opens a store in dir, and closes it when the test ends. If the function change is not nil,
// open first calls it to modify the options.
func open(t testing.TB, dir string, change func(*Options)) *Store {
	t.Helper()
	b, err := bucket.Open("dir", dir+"/splits", nil)
	testcheck.NoError(t, err)
	options := Options{Dir: dir, Bucket: b, PublishAfter: time.Hour}
	if change != nil {
		change(&options)
	}
	s, err := Open(t.Context(), options)
	testcheck.NoError(t, err)
	// Use a longer timeout, so that queries are not rejected on a busy machine.
	s.memoryScheduler.slotTimeout, s.splitScheduler.slotTimeout = time.Minute, time.Minute
	t.Cleanup(func() {
		testcheck.NoError(t, s.Close())
	})
	return s
}

func entries(lines ...string) (all []Entry) {
	for _, line := range lines {
		all = append(all, Entry{Line: []byte(line)})
	}
	return all
}

func parse(t testing.TB, text string) *query.Query {
	t.Helper()
	q, err := query.Parse(text)
	testcheck.NoError(t, err)
	return q
}

func appendLines(t testing.TB, s *Store, lines ...string) {
	t.Helper()
	_, err := s.Append(t.Context(), "", entries(lines...))
	testcheck.NoError(t, err)
}

// publish appends lines, if there are any, and moves everything from memory into a split.
func publish(t testing.TB, s *Store, lines ...string) {
	t.Helper()
	appendLines(t, s, lines...)
	testcheck.NoError(t, s.publishAll(t.Context()))
}

func linesOf(hits []Hit) (lines []string) {
	for _, hit := range hits {
		lines = append(lines, string(hit.Line))
	}
	return lines
}

// allLines returns the lines of a store, the oldest first.
func allLines(t testing.TB, s *Store) []string {
	t.Helper()
	return searchAllPages(t, s, Search{Query: parse(t, ""), Limit: 10_000, Ascending: true})
}

// wantLines fails the test unless the store has exactly these lines, the oldest first.
func wantLines(t testing.TB, s *Store, when string, lines ...string) {
	t.Helper()
	if diff := cmp.Diff(lines, allLines(t, s)); diff != "" {
		t.Errorf("%s (-want +got):\n%.2000s", when, diff)
	}
}

// searchAllPages searches page by page, and returns all lines.
func searchAllPages(t testing.TB, s *Store, q Search) (lines []string) {
	t.Helper()
	for {
		found, err := s.Search(t.Context(), q)
		testcheck.NoError(t, err)
		if !found.Coverage.Complete {
			t.Fatalf("Search() coverage = %+v, want a complete result", found.Coverage)
		}
		lines = append(lines, linesOf(found.Hits)...)
		if found.Next == "" {
			return lines
		}
		if len(found.Hits) != q.Limit {
			t.Fatalf("Search() = a page of %d lines with a next page, want %d lines",
				len(found.Hits), q.Limit)
		}
		if last := found.Hits[q.Limit-1].Cursor(); last != found.Next {
			t.Fatalf("the last hit's Cursor() = %s, want the page's cursor %s", last, found.Next)
		}
		q.Cursor = found.Next
	}
}

func TestDuplicateKeysAndIDsAreStoredOnce(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, nil)
	batch := entries(`{"n":1}`, `{"n":2}`, `{"n":3}`)
	batch[0].ID, batch[2].ID = "one", "one"
	check := func(key string, batch []Entry, want AppendResult, wantErr error) {
		t.Helper()
		got, err := s.Append(t.Context(), key, batch)
		if diff := cmp.Diff(want, got); diff != "" || !errors.Is(err, wantErr) {
			t.Errorf("Append(%q) = %v, want %v (-want +got):\n%s", key, err, wantErr, diff)
		}
	}
	checkRetries := func() {
		t.Helper()
		check("k", batch, AppendResult{Replayed: true}, nil)
		check("k", batch[:1], AppendResult{}, ErrKeyReused)
		check("", batch[:1], AppendResult{IsDuplicate: []bool{true}}, nil)
		if got := allLines(t, s); len(got) != 2 {
			t.Errorf("the store has %q, want two lines", got)
		}
	}
	check("k", batch, AppendResult{IsDuplicate: []bool{false, false, true}, Untimed: 2}, nil)
	checkRetries()
	testcheck.NoError(t, s.Close())
	s = open(t, dir, nil)
	checkRetries()
	testcheck.NoError(t, s.Compact(t.Context()))
	checkRetries()
	testcheck.NoError(t, s.Close())
	s = open(t, dir, nil)
	checkRetries()
}

// A retry must be recognized if it differs from the first attempt only in the whitespace that marks
// the parts of a record (see package record). Earlier versions did not write those markers.
func TestRetryOfUnmarkedBatch(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	_, err := s.Append(t.Context(), "k", entries(`{"msg":"a"}`, `{"msg":"n=1","n":1}`))
	testcheck.NoError(t, err)
	marked := entries(`{"msg":"a"} `, "{\"msg\":\"n=1\"\t\t\t\t,\"n\":1}\t")
	if got, err := s.Append(t.Context(), "k", marked); !got.Replayed || err != nil {
		t.Errorf("Append() of the marked batch = %+v, %v, want a replay", got, err)
	}
}

// This test simulates a crash after lines were published and before the journal was trimmed. The
// lines must not be loaded again, and their keys and IDs must still be known.
func TestKilledBetweenPublishingAndTrimming(t *testing.T) {
	dir := t.TempDir()
	journal := filepath.Join(dir, "journal")
	s := open(t, dir, nil)
	add := func(key, line, id string, want AppendResult) {
		t.Helper()
		got, err := s.Append(t.Context(), key, []Entry{{Line: []byte(line), ID: id}})
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("Append(%q, %s) = %v (-want +got):\n%s", key, line, err, diff)
		}
	}
	add("a", `{"n":1}`, "", AppendResult{Untimed: 1})
	add("", `{"n":2,"time":"2026-12-18 09:00:00"}`, "b", AppendResult{})
	untrimmedJournal := t.TempDir()
	testcheck.NoError(t, os.CopyFS(untrimmedJournal, os.DirFS(journal)))
	testcheck.NoError(t, errors.Join(
		s.publishAll(t.Context()),
		s.Close(),
		os.RemoveAll(journal),
		os.CopyFS(journal, os.DirFS(untrimmedJournal)),
	))
	s = open(t, dir, nil)
	add("a", `{"n":1}`, "", AppendResult{Replayed: true})
	add("", `{"n":2,"time":"2026-12-18 09:00:00"}`, "b", AppendResult{IsDuplicate: []bool{true}})
	add("c", `{"n":3}`, "d", AppendResult{Untimed: 1})
	for range 2 { // first with one line in memory, and then with all lines in splits
		if got := searchAllPages(t, s, Search{Query: parse(t, "n:*"), Limit: 10}); len(got) != 3 {
			t.Errorf("Search() = %q, want three lines", got)
		}
		publish(t, s)
	}
}

func TestTail(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	type event struct {
		lines    []string
		position string
		reset    bool
	}
	follow := func(lastPosition string) (<-chan event, func()) {
		ctx, stop := context.WithCancel(t.Context())
		events := make(chan event)
		go s.Tail(ctx, parse(t, "level:error"), lastPosition, func(hits []Hit, position string, reset bool) error {
			select {
			case events <- event{linesOf(hits), position, reset}:
			case <-ctx.Done():
			}
			return nil
		})
		return events, stop
	}
	appendLines(t, s, `{"level":"error","n":0}`)
	start := fmt.Sprintf("%s-%d", s.writerName, 1)
	events, stop := follow(start)
	if e := <-events; len(e.lines) != 1 || e.reset {
		t.Errorf("Tail() from the start emitted %+v, want one line and no reset", e)
	}
	appendLines(t, s, `{"level":"info","n":1}`, `{"level":"error","n":2}`)
	e := <-events
	if len(e.lines) != 1 || !strings.Contains(e.lines[0], `"n":2`) {
		t.Errorf("Tail() emitted %+v after an append, want only line 2", e)
	}
	stop()
	appendLines(t, s, `{"level":"error","n":3}`)
	testcheck.NoError(t, s.Compact(t.Context()))
	events, stop = follow(e.position)
	if e = <-events; len(e.lines) != 1 || !strings.Contains(e.lines[0], `"n":3`) || e.reset {
		t.Errorf("Tail() resumed after a publication emitted %+v, want only line 3 and no reset", e)
	}
	stop()
	events, stop = follow("elsewhere-1")
	if e = <-events; len(e.lines) != 0 || !e.reset {
		t.Errorf("Tail() from another store's position emitted %+v, want a reset without lines", e)
	}
	stop()
	events, stop = follow("")
	if e = <-events; len(e.lines) != 0 || e.reset || e.position != fmt.Sprintf("%s-%d", s.writerName, 5) {
		t.Errorf("Tail() without a position emitted %+v, want only the position of line 5", e)
	}
	stop()
}
