package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
)

// BenchmarkGrowth measures a market on files, in which each seller has ten short listings. An
// operation is one seller's GET /listings?mine. The pauses are those of one snapshot.
func BenchmarkGrowth(b *testing.B) {
	for _, count := range []int{30_000, 100_000, 300_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			dir := b.TempDir()
			readPause, writePause := measurePauses(fillMarket(b, dir, count))

			heapBefore := heapBytes()
			started := time.Now()
			m := openIdle(b, dir)
			defer m.db.Close()
			startDuration := time.Since(started)
			heap := heapBytes() - heapBefore

			request := httptest.NewRequest("GET", "/listings?mine", nil)
			for i := 0; b.Loop(); i++ {
				page, err := m.listListings(request, fmt.Sprint("seller", i%(count/10)))
				if err != nil || len(page.(listResponse).Items) != 10 {
					b.Fatalf("listListings() = %v, %v, want ten listings", page, err)
				}
			}
			b.ReportMetric(heap/float64(count), "heap-B/listing")
			b.ReportMetric(startDuration.Seconds(), "start-s")
			b.ReportMetric(readPause.Seconds(), "read-pause-s")
			b.ReportMetric(writePause.Seconds(), "write-pause-s")
		})
	}
}

// openIdle opens a market, and stops its background work.
func openIdle(b testing.TB, dir string) *market {
	gateway := httptest.NewServer(nil)
	b.Cleanup(gateway.Close)
	env := map[string]string{"DATA_DIR": dir, "GATEWAY_URL": gateway.URL}
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	getenv := servetest.Env(vars, func(name string) string { return env[name] })
	m, err := open(ctx, getenv, io.Discard, time.Now)
	if err != nil {
		b.Fatal(err)
	}
	return m
}

// fillMarket opens a market with count new listings, which search has acknowledged.
func fillMarket(b *testing.B, dir string, count int) *market {
	m := openIdle(b, dir)
	write := func(c change) {
		_, err := m.propose(b.Context(), c)
		for errors.Is(err, context.DeadlineExceeded) { // a snapshot was in the way
			_, err = m.propose(b.Context(), c)
		}
		if err != nil {
			b.Error(err)
		}
	}
	offer := &Offer{
		Title: "desk", Text: strings.Repeat("solid oak ", 30), Price: 7000, Category: "other",
		Status: onSale, Lon: 127.5, Lat: 36.6,
	}
	const batch = 1000
	for first := 0; first < count; first += batch {
		var writers sync.WaitGroup
		for i := first; i < first+batch; i++ {
			writers.Go(func() {
				write(change{
					Do: opCreate, ID: fmt.Sprintf("%016x", i), By: fmt.Sprint("seller", i/10),
					Person: true, Offer: offer, Region: &region{"r1", "dong"},
				})
			})
		}
		writers.Wait()
		write(change{Do: opAck, To: "search", Seq: math.MaxUint64})
	}
	return m
}

// measurePauses closes the market, which saves a snapshot while it still accepts requests.
func measurePauses(m *market) (read, write time.Duration) {
	ctx := context.Background()
	var clients sync.WaitGroup
	clients.Go(func() { read = longestPause(func() error { return m.db.Fresh(ctx) }) })
	clients.Go(func() {
		write = longestPause(func() error {
			_, err := m.propose(ctx, change{Do: opAdvance})
			return err
		})
	})
	m.db.Close()
	clients.Wait()
	return read, write
}

// longestPause repeats a request until the journal closes, and returns the longest time between two
// successes.
func longestPause(request func() error) (longest time.Duration) {
	last := time.Now()
	for {
		err := request()
		longest = max(longest, time.Since(last))
		if errors.Is(err, sharedlog.ErrClosed) {
			return longest
		}
		if err == nil {
			last = time.Now()
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func heapBytes() float64 {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its owner alive for one more collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
