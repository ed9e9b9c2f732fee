package main

import (
	"runtime"
	"time"

	"github.com/paulmach/orb"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// task is what a worker does: a process for one engine.
type task struct {
	System    string
	Text, Set string // files of the country
	Seed      uint64
	Places    int
	Length    time.Duration
}

// located is how an engine answers.
type located struct {
	Figures report.Figures
	Answers []int32
}

func (t task) measure() (l located, err error) {
	c := &country{text: t.Text, set: t.Set}
	if err := c.open(); err != nil {
		return l, err
	}
	places, border := c.places(t.Seed, t.Places), c.border()
	c.coverage = nil
	before := live()
	e, err := engines[t.System](c)
	if err != nil {
		return l, err
	}
	c.coverage = nil // the engine has its own
	l.Figures = report.Figures{heap: (live() - before) / 1e6}
	if t.System == oursName {
		most, err := mostLive(c.open)
		if err != nil {
			return l, err
		}
		l.Figures[swap] = (most - before) / 1e6
		c.coverage = nil
	}
	singles := 0.0
	for _, p := range border {
		if e.count(p) == 1 {
			singles++
		}
	}
	l.Figures[single] = 100 * singles / float64(len(border))
	err = t.time(e, places, &l)
	return l, err
}

// time asks for all places, again and again.
func (t task) time(e engine, places []orb.Point, l *located) error {
	for _, p := range places {
		l.Answers = append(l.Answers, e.locate(p))
	}
	n, allocs := 0, mallocs()
	cpu, err := proc.CPUSecondsPerCall(proc.OwnCPU, t.Length, func(int) error {
		for _, p := range places {
			e.locate(p)
		}
		n += len(places)
		return nil
	})
	l.Figures["allocations"] = float64((mallocs() - allocs) / uint64(n))
	l.Figures[rate] = float64(len(places)) / cpu
	took := make([]time.Duration, len(places))
	for i, p := range places {
		asked := time.Now()
		e.locate(p)
		took[i] = time.Since(asked)
	}
	l.Figures[p99] = report.Latency(took)["p99"] * 1e3
	return err
}

func mallocs() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}

// live returns how many bytes of the heap are in use.
func live() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// mostLive returns the most bytes that are in use while f runs, as often as one can look.
func mostLive(f func() error) (most float64, err error) {
	done := make(chan error)
	go func() { done <- f() }()
	for {
		select {
		case err := <-done:
			return max(most, live()), err
		default:
			most = max(most, live())
		}
	}
}
