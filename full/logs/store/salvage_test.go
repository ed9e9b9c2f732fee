package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/disk"
	"dongne/full/internal/testutil/testcheck"
)

func TestDamagedJournalIsSalvaged(t *testing.T) { synctest.Test(t, damagedJournalTest) }

// damagedJournalTest damages a slot in the middle of the journal. All other lines must be found
// exactly once, and their idempotency keys must still be known. If lines were lost, searches must
// report the loss until the damaged journal's directory is removed.
func damagedJournalTest(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data[1]") // must not be read as a pattern
	s := open(t, dir, nil)
	// add appends a batch with the given key, and reports whether the store treated it as a retry.
	add := func(key string) (replayed bool) {
		t.Helper()
		a, err := s.Append(t.Context(), key, entries(`{"key":"`+key+`"}`))
		testcheck.NoError(t, err)
		return a.Replayed
	}
	checkKeys := func(when string, wantFailures int, keys ...string) {
		t.Helper()
		found, err := s.Search(t.Context(), Search{Query: parse(t, ""), Limit: 100, Ascending: true})
		testcheck.NoError(t, err)
		var got []string
		for _, hit := range found.Hits {
			// A line is {"key":"a"}, so its key is the text after the third quotation mark.
			got = append(got, strings.Split(string(hit.Line), `"`)[3])
		}
		slices.Sort(got)
		c := found.Coverage
		if diff := cmp.Diff(keys, got); diff != "" {
			t.Errorf("%s: keys (-want +got):\n%s", when, diff)
		}
		if len(c.Failed) != wantFailures || c.Complete != (wantFailures == 0) {
			t.Errorf("%s: Search() coverage = %+v, want %d failures", when, c, wantFailures)
		}
	}
	// restartWithDamage flips one bit at the first occurrence of text in the journal, and reopens
	// the store.
	restartWithDamage := func(text string) {
		t.Helper()
		err := s.Close()
		files, _ := disk.Glob(dir, "journal/*.log")
		data, readErr := os.ReadFile(files[0])
		offset := bytes.Index(data, []byte(text))
		if err = errors.Join(err, readErr); err != nil || offset < 0 {
			t.Fatalf("looking for %q in the journal: offset %d, error %v", text, offset, err)
		}
		data[offset] ^= 1
		testcheck.NoError(t, os.WriteFile(files[0], data, 0o600))
		time.Sleep(time.Minute) // on the fake clock
		s = open(t, dir, nil)
	}
	add("a")
	publish(t, s)
	synctest.Wait() // the journal is trimmed
	add("b")
	add("c")
	restartWithDamage(`{"key":"a"}`)
	checkKeys("after damage to a published line", 0, "a", "b", "c")
	add("d")
	add("e")
	restartWithDamage(`{"key":"d"}`)
	checkKeys("after damage to an unpublished line", 1, "a", "b", "c", "e")
	if !add("a") || !add("c") || !add("e") || add("d") {
		t.Error("Append() of keys a, c, e and d: want replays for all but the lost key d")
	}
	checkKeys("sent again", 1, "a", "b", "c", "d", "e")
	if files, _ := disk.Glob(dir, damagedJournal+"*/*.log"); len(files) > 0 {
		t.Errorf("%q would fail a backup, want another extension", files)
	}
	lost, _ := disk.Glob(dir, damagedJournal+"*")
	for _, damagedDir := range lost {
		testcheck.NoError(t, os.RemoveAll(damagedDir))
	}
	testcheck.NoError(t, s.Close())
	s = open(t, dir, nil)
	checkKeys("after removing the damaged journals", 0, "a", "b", "c", "d", "e")
}
