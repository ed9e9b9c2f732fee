package store

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// sentLines records the lines that were sent, and whether they were acknowledged.
type sentLines struct {
	mu    sync.Mutex
	lines map[string]bool // true if acknowledged; guarded by mu
}

// record stores whether the given lines were acknowledged, and returns the total number of lines
// sent so far.
func (l *sentLines) record(lines []string, acknowledged bool) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range lines {
		l.lines[line] = acknowledged
	}
	return len(l.lines)
}

func (l *sentLines) acknowledged() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line, acknowledged := range l.lines {
		if acknowledged {
			lines = append(lines, line)
		}
	}
	return lines
}

// checkExactlyOnce returns "" if got has every wanted line and no duplicates. Otherwise it
// describes one missing or duplicate line.
func checkExactlyOnce(want, got []string) string {
	count := map[string]int{}
	for _, line := range got {
		count[line]++
		if count[line] > 1 {
			return "duplicate line: " + line
		}
	}
	for _, line := range want {
		if count[line] == 0 {
			return fmt.Sprintf("want %d lines, got %d, and this one is missing: %s", len(want), len(got), line)
		}
	}
	return ""
}

// This test appends, publishes, merges, searches and tails concurrently, and repeatedly closes the
// store in the middle of that. Every search must return each previously acknowledged line exactly
// once, and Tail must return each line once and in order.
func TestConcurrentUseLosesAndDuplicatesNoLines(t *testing.T) {
	dir, sent := t.TempDir(), &sentLines{lines: map[string]bool{}}
	for round := range 1 + testsize.Fewer(3) {
		s := open(t, dir, func(o *Options) { o.PublishBytes = 20 << 10 })
		if problem := checkExactlyOnce(sent.acknowledged(), allLines(t, s)); problem != "" {
			t.Fatalf("round %d: %s", round, problem)
		}
		var group sync.WaitGroup
		enough := make(chan struct{})
		signalEnough := sync.OnceFunc(func() { close(enough) })
		for sender := range 3 {
			group.Go(func() {
				sendUntilClosed(t, s, sent, fmt.Sprintf("%d.%d", round, sender), (round+1)*3000, signalEnough)
			})
		}
		group.Go(func() { searchUntil(t, s, sent, enough) })
		group.Go(func() { followUntilClosed(t, s) })
		group.Go(func() {
			// Keep compacting until the store is closed.
			for s.Compact(t.Context()) == nil {
			}
		})
		<-enough
		testcheck.NoError(t, s.Close())
		group.Wait()
	}
}

// sendUntilClosed appends lines until the store is closed. It calls signalEnough when all senders
// together have sent wantTotal lines. It also calls it on return, so that the test does not hang
// after an error.
func sendUntilClosed(t *testing.T, s *Store, sent *sentLines, name string, wantTotal int, signalEnough func()) {
	defer signalEnough()
	for n := 0; ; {
		var lines []string
		for range 1 + n%40 {
			lines = append(lines, fmt.Sprintf(`{"by":%q,"n":%d}`, name, n))
			n++
		}
		if sent.record(lines, false) >= wantTotal {
			signalEnough()
		}
		err := ErrBusy
		for errors.Is(err, ErrBusy) {
			_, err = s.Append(context.Background(), "", entries(lines...))
		}
		if err != nil {
			if !errors.Is(err, ErrStopped) {
				t.Error(err)
			}
			return
		}
		sent.record(lines, true)
	}
}

// searchUntil searches repeatedly until the channel is closed, and checks that each result has
// every acknowledged line once.
func searchUntil(t *testing.T, s *Store, sent *sentLines, enough chan struct{}) {
	for {
		want := sent.acknowledged()
		found, err := s.Search(t.Context(), Search{Query: parse(t, "by:*"), Limit: 100_000})
		if err != nil || !found.Coverage.Complete {
			t.Errorf("Search() error = %v, coverage = %+v, want a complete result", err, found.Coverage)
			return
		}
		if problem := checkExactlyOnce(want, linesOf(found.Hits)); problem != "" {
			t.Error(problem)
			return
		}
		select {
		case <-enough:
			return
		default:
		}
	}
}

// followUntilClosed tails the store until it is closed, and checks that each sender's lines arrive
// in order.
func followUntilClosed(t *testing.T, s *Store) {
	next := map[string]int{} // the number of each sender's next line
	err := s.Tail(t.Context(), parse(t, "by:*"), "", func(hits []Hit, _ string, reset bool) error {
		if reset { // lines were published before Tail could read them
			clear(next)
		}
		for _, hit := range hits {
			fields := strings.FieldsFunc(string(hit.Line), func(r rune) bool {
				return strings.ContainsRune(`{}":,`, r)
			})
			// The fields are "by", the sender's name, "n" and the line's number.
			sender := fields[1]
			n, err := strconv.Atoi(fields[3])
			if want, known := next[sender]; err != nil || known && n != want {
				return fmt.Errorf("got %s after line %d, want the next line", hit.Line, want-1)
			}
			next[sender] = n + 1
		}
		return nil
	})
	if !errors.Is(err, ErrStopped) {
		t.Errorf("Tail() = %v, want ErrStopped", err)
	}
}
