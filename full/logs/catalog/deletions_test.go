package catalog

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
)

// Each manifest in testdata was written by the version that introduced its format, and must still
// be readable.
func TestStoredManifests(t *testing.T) {
	const id = "00000002-0000000000000003"
	for file, want := range map[string]*Manifest{
		"manifest-1.json.gz": {Format: "dongne-logs-1", Version: 3, Swap: "5",
			Published: map[string]uint64{"w": 9}, Mark: Mark{Version: 1, At: 2},
			Splits: []Split{
				{ID: id, Bytes: 100, Footer: 20, Rows: 3, RawBytes: 300, Min: 4, Max: 5, Blocks: 1},
			}},
		"manifest-2.json.gz": {Format: "dongne-logs-2", Version: 3, Swap: "5",
			Published: map[string]uint64{"w": 9}, Mark: Mark{Version: 1, At: 2},
			Splits: []Split{
				{
					ID: id, Bytes: 100, Footer: 20, Rows: 3, RawBytes: 300, Min: 4, Max: 5,
					Blocks: 1, Deletions: 7,
				},
			},
			Deletions:    []Deletion{{Number: 8, Query: `user:="kim"`, From: -6, To: 7, At: 8}},
			LastDeletion: 8,
			Numbers:      map[string]uint64{"v": 6}},
	} {
		data, err := os.ReadFile(filepath.Join("testdata", file))
		testcheck.NoError(t, err)
		got, err := decode(data)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", file, err, diff)
		}
		encoded, _ := want.encode()
		if again, err := decode(encoded); !cmp.Equal(again, want) || err != nil {
			t.Errorf("%s: decode(encode()) = %+v, %v, want the same manifest", file, again, err)
		}
	}
}

func TestDeletions(t *testing.T) {
	now := time.Unix(1e9, 0)
	c := mustOpen(t, newDirBucket(t), Options{Now: func() time.Time { return now }})
	publish := func(slot uint64) {
		t.Helper()
		testcheck.NoError(t, c.Publish(t.Context(), "w", slot-1, slot, []PendingSplit{splitOf("x ")}))
	}
	// checkDelete adds a deletion for a query and a time range, and checks the number that it gets.
	checkDelete := func(query string, from, to int64, wantNumber uint64) {
		t.Helper()
		d, err := c.Delete(t.Context(), Deletion{Query: query, From: from, To: to, At: now.UnixNano()})
		if d.Number != wantNumber || err != nil {
			t.Errorf("Delete(%s, %d, %d) = %d, %v, want %d", query, from, to, d.Number, err, wantNumber)
		}
	}
	// checkState compares the manifest with a JSON array of three items: the format, the numbers of
	// the active deletions, and the last deletion that was applied to each split.
	checkState := func(when, want string) {
		t.Helper()
		m, active := c.Manifest(), []uint64{}
		for _, d := range m.Deletions {
			active = append(active, d.Number)
		}
		applied := []uint64{}
		for _, s := range m.Splits {
			applied = append(applied, s.Deletions)
		}
		if got, _ := json.Marshal([]any{m.Format, active, applied}); string(got) != want {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
	}
	markClean := func(ids []string, upto uint64) {
		t.Helper()
		testcheck.NoError(t, c.MarkClean(t.Context(), ids, upto))
	}
	publish(1)
	checkState("none", `["dongne-logs-1",[],[0]]`)
	checkDelete("a", 0, 5, 1)
	checkDelete("a", 0, 5, 1) // a retry after a lost response
	checkDelete("b", 0, 5, 2)
	now = now.Add(time.Second)
	checkDelete("a", 1, 9, 3)
	checkDelete("a", 0, 9, 4) // replaces deletions 1 and 3
	publish(2)
	checkState("after the deletions", `["dongne-logs-2",[2,4],[0,0]]`)
	markClean(splitIDs(c)[:1], 4)
	now = now.Add(deletionLifetime)
	markClean(nil, 4)
	checkState("one split is not clean", `["dongne-logs-2",[2,4],[4,0]]`)
	if err := c.Withdraw(t.Context(), 4); !errors.Is(err, ErrUnfinished) {
		t.Errorf("Withdraw(4) = %v, want %v", err, ErrUnfinished)
	}
	markClean(splitIDs(c), 4)
	checkState("all splits are clean, and one deletion has expired", `["dongne-logs-2",[4],[4,4]]`)
	testcheck.NoError(t, c.Withdraw(t.Context(), 4))
	checkState("withdrawn", `["dongne-logs-2",[],[4,4]]`)
	checkDelete("a", 0, 9, 5) // the number is not reused
}
