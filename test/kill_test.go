//go:build system

package test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// These tests kill a service while it writes.

// killUnderLoad calls write from four goroutines, each time with a new number. It kills p with
// SIGKILL after at least minWrites successes, and starts it again on a new port. It returns the
// acknowledged responses by number. write must use c.Try, and any status from 300 fails the test.
func killUnderLoad(
	t *testing.T, p *Process, minWrites int,
	write func(c Client, n int) (*Reply, error),
) map[int]*Reply {
	t.Helper()
	var (
		writers      sync.WaitGroup
		last         atomic.Int64
		mu           sync.Mutex
		acknowledged = map[int]*Reply{}
	)
	for range 4 {
		writers.Go(func() {
			for {
				n := int(last.Add(1))
				reply, err := write(p.Client(t), n)
				if err != nil {
					return
				}
				if reply.Status >= 300 {
					t.Errorf("write %d: %v", n, reply)
					return
				}
				mu.Lock()
				acknowledged[n] = reply
				mu.Unlock()
			}
		})
	}
	eventually(t, "enough writes are acknowledged", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged) >= minWrites || t.Failed()
	})
	p.Kill()
	writers.Wait()
	p.Start(t)
	return acknowledged
}

func TestPaySurvivesKill(t *testing.T) {
	p := startService(t, "pay")
	admin := p.Client(t).As("admin")
	payKey(admin, "cash").Post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
	payKey(admin, "shop").Post("/accounts", `{"id":"shop","currency":"KRW"}`)
	deposit := func(c Client, n int) (*Reply, error) {
		return payKey(c.As("admin"), n).Try("POST", "/transfers", payBody("cash", "shop", 1))
	}
	acknowledged := killUnderLoad(t, p, 200, deposit)

	sent := len(acknowledged) + 4 // The last request of each writer has an unknown outcome.
	for n := 1; n <= sent; n++ {
		reply, err := deposit(p.Client(t), n)
		if err != nil {
			t.Fatal(err)
		}
		if first := acknowledged[n]; first != nil && reply.Body != first.Body {
			t.Errorf("the retry of deposit %d returned %v, want %v", n, reply, first)
		}
	}
	for _, id := range []string{"cash", "shop"} {
		reply := p.Client(t).As("admin").Get("/accounts/" + id)
		if !strings.Contains(reply.Body, fmt.Sprintf(`"amount":"%d"`, sent)) {
			t.Errorf("got %v, want a balance of %d", reply, sent)
		}
	}
}

func TestSearchSurvivesKill(t *testing.T) {
	p := startService(t, "search")
	written := killUnderLoad(t, p, 200, func(c Client, n int) (*Reply, error) {
		listing := map[string]string{"title": fmt.Sprint("자전거 ", n), "region": "mapo"}
		return c.As("admin").Try("PUT", fmt.Sprint("/documents/", n), listing)
	})
	for n := range written {
		p.Client(t).As("kim").Get(fmt.Sprint("/search?q=", n)).WantText(fmt.Sprintf(`"id":"%d"`, n))
	}
}

func TestLogsSurvivesKill(t *testing.T) {
	p := startService(t, "logs")
	padding := strings.Repeat("x", 20_000) // so that the lines fill several files
	written := killUnderLoad(t, p, 150, func(c Client, n int) (*Reply, error) {
		return c.As("admin").Try("POST", "/ingest", map[string]any{"n": n, "padding": padding})
	})

	type item struct{ Line struct{ N int } }
	reply := p.Client(t).As("admin").Get("/search?limit=1000").Want(200)
	copies := map[int]int{}
	for _, item := range decode[struct{ Items []item }](reply).Items {
		copies[item.Line.N]++
	}
	for n := range written {
		if copies[n] != 1 {
			t.Errorf("line %d was found %d times, want once", n, copies[n])
		}
	}
}

func TestArchiveOldLogs(t *testing.T) {
	p := startService(t, "logs")
	line := `{"padding":"` + strings.Repeat("x", 60_000) + `"}` + "\n"
	for range 14 { // Two requests fill a file.
		p.Client(t).As("admin").Post("/ingest", strings.Repeat(line, 10)).Want(200)
	}
	_, command, _ := strings.Cut(readSource(t, "logs/README.md"), "```sh\nmkdir")
	command, _, _ = strings.Cut("mkdir"+command, "```")
	for _, step := range []struct{ script, want string }{
		{command + "test $(ls old | wc -l) = 4", `"splits":5`},
		{"mv old/* .", `"splits":7`},
	} {
		p.End(t)
		(&Process{Binary: "sh", Dir: p.Dir + "/data"}).MustRun(t, "-ec", step.script)
		p.Start(t)
		p.Client(t).As("admin").Get("/search?limit=1").WantText(step.want)
	}
}

// Each upload replaces the previous one, so the writers take turns, and know which must be active.
func TestGeoSurvivesKill(t *testing.T) {
	const upload = "/datasets?id=code&name=name"
	const borders = `{"type":"FeatureCollection","features":[{"type":"Feature",
		"properties":{"code":"t","name":"Town"},
		"geometry":{"type":"Polygon","coordinates":[[[0,-2],[3,-2],[3,0],[0,0],[0,-2]]]}}]}`
	p := startService(t, "geo")
	var mu sync.Mutex
	acknowledged := 0
	killUnderLoad(t, p, 30, func(c Client, _ int) (*Reply, error) {
		mu.Lock()
		defer mu.Unlock()
		file := strings.Replace(borders, "Town", fmt.Sprint("Town ", acknowledged+1), 1)
		reply, err := c.As("admin").Try("POST", upload, file)
		if err == nil {
			acknowledged++
		}
		return reply, err
	})

	got := p.Client(t).Get("/lookup?lon=1&lat=-1")
	last, unknown := fmt.Sprintf(`"Town %d"`, acknowledged), fmt.Sprintf(`"Town %d"`, acknowledged+1)
	if !strings.Contains(got.Body, last) && !strings.Contains(got.Body, unknown) {
		t.Errorf("%v; want %s or %s", got, last, unknown)
	}
}
