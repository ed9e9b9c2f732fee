package album

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/jpeg"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dongne/full/examples/photos/engine"
	"dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// A gatedBucket counts its reads, and blocks them until the channel gate is closed.
type gatedBucket struct {
	bucket.Bucket
	gate  chan struct{}
	reads atomic.Int64
}

func (b *gatedBucket) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	b.reads.Add(1)
	select {
	case <-b.gate:
		return b.Bucket.Get(ctx, name, offset, length)
	case <-ctx.Done():
		return nil, "", ctx.Err()
	}
}

// openWithPhoto opens an album with one photo.
func openWithPhoto(t *testing.T) (*Album, *gatedBucket, ID) {
	dir := t.TempDir()
	vars := slices.Concat(serve.Common("photos", 0), store.Vars, journal.Vars)
	getenv := servetest.Env(vars, func(name string) string {
		return map[string]string{"DATA_DIR": dir}[name]
	})
	originals, err := bucket.Open("dir", filepath.Join(dir, "originals"), getenv)
	if err != nil {
		t.Fatal(err)
	}
	e, err := engine.Open("go", 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	gated := &gatedBucket{Bucket: originals, gate: make(chan struct{})}
	a, err := Open(t.Context(), getenv, gated, e, filepath.Join(dir, "sizes"), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	var photo bytes.Buffer
	if err := jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 700, 500)), nil); err != nil {
		t.Fatal(err)
	}
	id, err := a.Add(t.Context(), "minji", &photo)
	if err != nil {
		t.Fatal(err)
	}
	return a, gated, id
}

// TestConcurrentRequestsResizeOnce simulates a CDN that has lost its cache, and that therefore
// requests the same size many times.
func TestConcurrentRequestsResizeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, gated, id := openWithPhoto(t)
		defer a.Close()
		var group sync.WaitGroup
		for range 100 {
			group.Go(func() {
				if jpeg, exact, err := a.Size(t.Context(), id, 320); err != nil || !exact || len(jpeg) == 0 {
					t.Errorf("Size returned %d bytes, exact = %v, %v; want the exact size", len(jpeg), exact, err)
				}
			})
		}
		synctest.Wait()
		close(gated.gate)
		group.Wait()
		if n := gated.reads.Load(); n != 1 {
			t.Errorf("the stored photo was read %d times, want 1", n)
		}
	})
}

// TestMarketSizesReadStoredPhotoOnce requests the two widths that the page of examples/market
// shows.
func TestMarketSizesReadStoredPhotoOnce(t *testing.T) {
	a, gated, id := openWithPhoto(t)
	defer a.Close()
	close(gated.gate)
	for _, width := range []int{320, 1200} {
		if _, _, err := a.Size(t.Context(), id, width); err != nil {
			t.Fatal(err)
		}
	}
	if n := gated.reads.Load(); n != 1 {
		t.Errorf("the stored photo was read %d times, want 1", n)
	}
}

// TestSizeFallsBackToSmallerOne checks that Size returns a cached smaller size if resizing is slow
// or too many jobs are queued. If no smaller size is cached, Size must return ErrBusy.
func TestSizeFallsBackToSmallerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, gated, id := openWithPhoto(t)
		defer a.Close()
		if _, _, err := a.Size(t.Context(), id, 640); !errors.Is(err, ErrBusy) {
			t.Errorf("Size without a smaller size to fall back to = %v, want ErrBusy", err)
		}
		close(gated.gate)
		small, exact, err := a.Size(t.Context(), id, 160)
		if err != nil || !exact {
			t.Fatalf("Size(160): exact = %v, %v; want the exact size", exact, err)
		}
		wantFallback := func(when string) {
			t.Helper()
			if jpeg, exact, err := a.Size(t.Context(), id, 640); err != nil || exact || !bytes.Equal(jpeg, small) {
				t.Errorf("%s: Size returned %d bytes, exact = %v, %v; want the smaller size",
					when, len(jpeg), exact, err)
			}
		}
		gated.gate = make(chan struct{})
		wantFallback("resizing is slow")
		// Fill the table of jobs with placeholders, so that no job can start.
		a.mu.Lock()
		delete(a.jobs, cacheName(id, 640))
		for len(a.jobs) < maxJobs {
			a.jobs[string(rune(len(a.jobs)))] = nil
		}
		a.mu.Unlock()
		wantFallback("too many jobs")
	})
}

// TestCacheEvictsLeastRecentlyUsed also checks that a restart discards files that were incompletely
// written.
func TestCacheEvictsLeastRecentlyUsed(t *testing.T) {
	dir := t.TempDir()
	c, err := openCache(dir, 100)
	if err != nil {
		t.Fatal(err)
	}
	// file returns data of the given size that ends like a JPEG.
	file := func(size int) []byte { return append(make([]byte, size-2), 0xff, 0xd9) }
	cachedNames := func(c *cache) (names []string) {
		for _, name := range []string{"a.jpg", "b.jpg", "c.jpg", "d.jpg"} {
			if c.files[name].bytes > 0 {
				names = append(names, name)
			}
		}
		return names
	}
	c.put("a.jpg", file(30))
	c.put("b.jpg", file(30))
	c.put("c.jpg", file(30))
	c.get("a.jpg")
	c.put("d.jpg", file(20))
	if got := cachedNames(c); !slices.Equal(got, []string{"a.jpg", "c.jpg", "d.jpg"}) || c.totalBytes != 80 {
		t.Errorf("the cache has %v and %d bytes, want b.jpg evicted and 80 bytes", got, c.totalBytes)
	}
	// Simulate a crash that leaves an incomplete a.jpg and the temporary file of an upload.
	for name, data := range map[string][]byte{"a.jpg": make([]byte, 30), "sent-1": file(10)} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err = openCache(dir, 100)
	if err != nil {
		t.Fatal(err)
	}
	if c.get("a.jpg") != nil || c.get("c.jpg") == nil || c.totalBytes != 50 {
		t.Errorf("after a restart, the cache has %v and %d bytes; want a.jpg dropped and 50 bytes",
			cachedNames(c), c.totalBytes)
	}
	if tempFiles, _ := filepath.Glob(filepath.Join(dir, "sent-*")); tempFiles != nil {
		t.Errorf("the temporary files %v remain after a restart", tempFiles)
	}
}
