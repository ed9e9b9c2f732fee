package catalog

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/bucket"
	"dongne/full/internal/testutil/testcheck"
)

func mustOpen(t testing.TB, b bucket.Bucket, o Options) *Catalog {
	t.Helper()
	c, err := Open(t.Context(), b, o)
	testcheck.NoError(t, err)
	return c
}

func newDirBucket(t testing.TB) bucket.Bucket {
	t.Helper()
	b, err := bucket.Open("dir", t.TempDir(), nil)
	testcheck.NoError(t, err)
	return b
}

// splitIDs returns the IDs of the splits in the manifest.
func splitIDs(c *Catalog) (all []string) {
	for _, s := range c.Manifest().Splits {
		all = append(all, s.ID)
	}
	return all
}

// allContents returns the concatenated contents of all splits, in the manifest's order.
func allContents(t *testing.T, c *Catalog) (all string) {
	t.Helper()
	for _, s := range c.Manifest().Splits {
		data, err := c.Read(t.Context(), s.ID, 0, s.Bytes)
		testcheck.NoError(t, err)
		all += string(data)
	}
	return all
}

func TestPublish(t *testing.T) {
	b := newDirBucket(t)
	c, other := mustOpen(t, b, Options{}), mustOpen(t, b, Options{})
	for _, call := range []struct {
		after, upto  uint64
		content      string
		wantErr      error
		wantContents string
	}{
		{0, 3, "1-3 ", nil, "1-3 "},
		{0, 3, "1-3 ", nil, "1-3 "}, // a retry
		{0, 2, "1-2 ", nil, "1-3 "}, // these slots are already published
		{0, 5, "1-5 ", ErrOutOfSequence, "1-3 "},
		{4, 5, "5 ", ErrOutOfSequence, "1-3 "},
		{3, 5, "4-5 ", nil, "1-3 4-5 "},
	} {
		err := c.Publish(t.Context(), "w", call.after, call.upto, []PendingSplit{splitOf(call.content)})
		if !errors.Is(err, call.wantErr) {
			t.Errorf("Publish(%d, %d) = %v, want %v", call.after, call.upto, err, call.wantErr)
		}
		if _, err := other.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := allContents(t, other); got != call.wantContents {
			t.Errorf("after Publish(%d, %d), the splits contain %q, want %q",
				call.after, call.upto, got, call.wantContents)
		}
	}
	if diff := cmp.Diff(map[string]uint64{"w": 5}, other.Manifest().Published); diff != "" {
		t.Errorf("Published mismatch (-want +got):\n%s", diff)
	}
}

func TestReplace(t *testing.T) {
	b := newDirBucket(t)
	c, other := mustOpen(t, b, Options{}), mustOpen(t, b, Options{})
	testcheck.NoError(t, c.Publish(t.Context(), "w", 0, 3, []PendingSplit{splitOf("1 "), splitOf("2 "), splitOf("3 ")}))
	old := splitIDs(c)
	testcheck.NoError(t, other.Replace(t.Context(), old[:2], []PendingSplit{splitOf("1 2 ")}))
	if err := c.Replace(t.Context(), old[1:], []PendingSplit{splitOf("2 3 ")}); !errors.Is(err, ErrGone) {
		t.Errorf("Replace() of an already replaced split = %v, want ErrGone", err)
	}
	if got := allContents(t, c); got != "3 1 2 " {
		t.Errorf("the splits contain %q, want 3 1 2", got)
	}
	if err := c.Replace(t.Context(), splitIDs(c)[:1], nil); err != nil {
		t.Errorf("Replace() without new splits = %v, want nil", err)
	}
	if got := allContents(t, c); got != "1 2 " {
		t.Errorf("the splits contain %q, want 1 2", got)
	}
}

func TestCollect(t *testing.T) {
	b := newDirBucket(t)
	now := time.Unix(1e9, 0)
	c := mustOpen(t, b, Options{Grace: time.Minute, Now: func() time.Time { return now }})
	testcheck.NoError(t, c.Publish(t.Context(), "w", 0, 1, []PendingSplit{splitOf("1 ")}))
	old := splitIDs(c)[0]
	testcheck.NoError(t, c.Replace(t.Context(), []string{old}, []PendingSplit{splitOf("1 ")}))
	// Add an abandoned upload, and a foreign file whose name is not a split ID.
	abandoned := newID(c.Manifest().Version, 1)
	for _, name := range []string{abandoned, "foreign"} {
		if _, err := b.Put(t.Context(), splitsPrefix+name, nil, bucket.When{}); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		advance time.Duration
		deleted int
	}{
		{advance: 0, deleted: 0},
		{advance: time.Minute - 1, deleted: 0},
		{advance: 1, deleted: 1},           // the replaced split, after one grace period
		{advance: time.Minute, deleted: 1}, // the abandoned upload, after two grace periods
		{advance: time.Hour, deleted: 0},
	} {
		now = now.Add(step.advance)
		if n, err := c.Collect(t.Context()); n != step.deleted || err != nil {
			t.Errorf("Collect at %v = %d, %v, want %d", now, n, err, step.deleted)
		}
		inGracePeriod := now.Sub(time.Unix(1e9, 0)) < time.Minute
		if _, err := c.Read(t.Context(), old, 0, -1); (err == nil) != inGracePeriod {
			t.Errorf("Read() of a replaced split at %v = %v, want success only during the grace period",
				now, err)
		}
	}
	if files, err := b.List(t.Context(), splitsPrefix); len(files) != 2 || err != nil {
		t.Errorf("List() = %v, want the split and the foreign file", files)
	}
}

func TestDecodeRejectsDamagedManifest(t *testing.T) {
	m := &Manifest{
		Format: format, Version: 7, Splits: []Split{{ID: newID(1, 2), Rows: 3}},
		Published: map[string]uint64{"w": 4},
	}
	data, err := m.encode()
	testcheck.NoError(t, err)
	for offset := range data {
		for _, flip := range []byte{1, 0x80} {
			bad := []byte(string(data))
			bad[offset] ^= flip
			if got, err := decode(bad); err == nil && !cmp.Equal(got, m) {
				t.Errorf("decode() with byte %d changed returned a different manifest, want an error", offset)
			}
		}
		if _, err := decode(data[:offset]); err == nil {
			t.Errorf("decode() of the first %d of %d bytes succeeded, want an error", offset, len(data))
		}
	}
	m.Format = "dongne-logs-3"
	data, err = m.encode()
	testcheck.NoError(t, err)
	if _, err := decode(data); err == nil || !strings.Contains(err.Error(), "dongne-logs-3") {
		t.Errorf("decode() of an unknown format = %v, want an error that names it", err)
	}
}

// A lost or invalid manifest must never look like an empty one, because Collect would then delete
// everything.
func TestOpenRejectsLostManifest(t *testing.T) {
	b := newDirBucket(t)
	c := mustOpen(t, b, Options{})
	testcheck.NoError(t, c.Publish(t.Context(), "w", 0, 1, []PendingSplit{splitOf("1 ")}))
	data, _, err := b.Get(t.Context(), manifestName, 0, -1)
	testcheck.NoError(t, err)
	for _, bad := range []string{"", "foreign", string(data[:len(data)-1])} {
		if _, err := b.Put(t.Context(), manifestName, []byte(bad), bucket.When{}); err != nil {
			t.Fatal(err)
		}
		const wantText = "cannot load manifest.json.gz: the manifest is missing or damaged"
		_, err := Open(t.Context(), b, Options{})
		if err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("Open() with the manifest %q = %v, want ErrLost", bad, err)
		}
	}
	testcheck.NoError(t, b.Delete(t.Context(), manifestName))
	if _, err := Open(t.Context(), b, Options{}); err == nil || !strings.Contains(err.Error(), "restore it") {
		t.Errorf("Open() without the manifest = %v, want advice to restore it", err)
	}
	if err := c.Publish(t.Context(), "w", 1, 2, []PendingSplit{splitOf("2 ")}); err == nil {
		t.Error("Publish() without the manifest succeeded, want an error")
	}
}

// largeManifest returns a manifest with 10,000 splits.
func largeManifest() *Manifest {
	m := &Manifest{Format: format, Version: 1, Published: map[string]uint64{"w": 1}}
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range int64(10_000) {
		start := 1_700_000_000_000_000_000 + i*1e12 + rng.Int64N(1e9)
		m.Splits = append(m.Splits, Split{ID: newID(uint64(i), rng.Uint64()),
			Bytes: 1e7 + rng.Int64N(1e7), Footer: 1e4 + rng.Int64N(1e4), Rows: 1e5 + rng.Int64N(1e5),
			RawBytes: 1e8 + rng.Int64N(1e7), Min: start, Max: start + rng.Int64N(1e12), Blocks: 20})
	}
	return m
}

func TestLargeManifestRoundTrips(t *testing.T) {
	b, want := newDirBucket(t), largeManifest()
	data, err := want.encode()
	testcheck.NoError(t, err)
	if _, err := b.Put(t.Context(), manifestName, data, bucket.When{}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, mustOpen(t, b, Options{}).Manifest()); diff != "" {
		t.Errorf("the manifest of 10,000 splits mismatches (-want +got):\n%s", diff)
	}
}
