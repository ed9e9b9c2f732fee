package tokencache

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

var start = time.Unix(1_800_000_000, 0)

func TestGetReusesValuesButNotErrors(t *testing.T) {
	var cache Cache[int]
	loads := 0
	// Each load returns its own number, starting at 1, so the value shows which load produced it.
	for _, step := range []struct {
		token    string
		after    time.Duration
		loadErr  error
		wantLoad int
	}{
		{token: "a", after: 0, wantLoad: 1},
		{token: "a", after: time.Minute - 1, wantLoad: 1}, // still cached
		{token: "b", after: time.Minute - 1, wantLoad: 2},
		{token: "a", after: time.Minute, loadErr: errors.New("down"), wantLoad: 3}, // expired
		{token: "a", after: time.Minute, wantLoad: 4},                              // the error was not cached
	} {
		got, err := cache.Get(step.token, start.Add(step.after), func() (int, time.Duration, error) {
			loads++
			return loads, time.Minute, step.loadErr
		})
		if got != step.wantLoad || err != step.loadErr {
			t.Errorf("Get(%q) after %v = %d, %v; want %d, %v",
				step.token, step.after, got, err, step.wantLoad, step.loadErr)
		}
	}
}

func TestConcurrentGetsShareOneLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache Cache[int]
		release, results := make(chan int), make(chan int)
		get := func() {
			got, _ := cache.Get("a", start, func() (int, time.Duration, error) { return <-release, 0, nil })
			results <- got
		}
		go get()
		go get()
		synctest.Wait()
		release <- 7
		if a, b := <-results, <-results; a != 7 || b != 7 {
			t.Errorf("concurrent Gets = %d and %d, want 7 twice", a, b)
		}
	})
}

func TestSizeIsBounded(t *testing.T) {
	// One token is added per second. With the long TTL, only maxEntries limits the size. With the
	// short TTL, the eviction of expired entries must keep the cache small.
	for ttl, wantMax := range map[time.Duration]int{1000 * time.Hour: maxEntries, time.Minute: 1000} {
		var cache Cache[int]
		for i := range maxEntries + 100 {
			now := start.Add(time.Duration(i) * time.Second)
			cache.Get(strconv.Itoa(i), now, func() (int, time.Duration, error) { return i, ttl, nil })
		}
		if len(cache.entries) > wantMax {
			t.Errorf("with a TTL of %v: %d entries, want at most %d", ttl, len(cache.entries), wantMax)
		}
	}
}
