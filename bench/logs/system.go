package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// system is something to measure.
type system struct {
	name   string
	absent string // how to get it
	// open takes all lines of the dataset into a folder and returns what answers questions on them.
	open func(ctx context.Context, dir string, d *dataset) (*store, loaded, error)
}

// store answers questions.
type store struct {
	// ask returns how long the answer took. It fails when that is not the true one, and with errors.ErrUnsupported when the question
	// is not for this system.
	ask   func(ctx context.Context, q *question) (time.Duration, error)
	close func()
	cpu   proc.Clock // that the system has spent; nil: not known

	// What only ours can say, or nil. end is called after the last question, and adds what is known then. spent is the time that went
	// into requests like a question's.
	end   func(l *loaded) error
	spent func(ctx context.Context, q *question) (seconds, count float64, err error)
}

// loaded is what taking the lines has cost.
type loaded struct {
	seconds float64
	cpu     float64 // seconds, until the last line was acknowledged
	settled float64 // CPU seconds until the lines had their final form
	disk    float64 // bytes
	files   float64 // bytes of it in files that stay; 0: all
	peak    float64 // bytes of memory; 0: not measured
}

// figures returns the cost of taking a dataset, under the headings of its table.
func (l loaded) figures(d *dataset) report.Figures {
	megabytes, lines := float64(d.bytes)/1e6, float64(d.lines)
	f := report.Figures{
		"seconds": l.seconds, "MB/s": megabytes / l.seconds,
		"CPU s": l.cpu, "MB per CPU s": megabytes / l.cpu, "CPU s with merges": l.settled,
		"MB on disk": l.disk / 1e6, "bytes per line": l.disk / lines,
		"bytes without journal": cmp.Or(l.files, l.disk),
	}
	if l.files > 0 {
		f["bytes per line without journal"] = l.files / lines
	}
	if l.peak > 0 {
		f["peak MiB"] = l.peak / (1 << 20)
	}
	return f
}

// measureSystem loads a system and asks it everything. The names of a question's figures begin with
// its name and a space.
func measureSystem(ctx context.Context, sys system, dir string, d *dataset, o options) (report.Figures, error) {
	s, cost, err := sys.open(ctx, dir, d)
	if err != nil {
		return nil, err
	}
	defer s.close()
	figures := report.Figures{}
	for _, q := range d.questions {
		asked, err := s.askOften(ctx, q, o)
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return nil, fmt.Errorf("%s: %w", q.name, err)
		}
		figures.Add(q.name+" ", asked)
	}
	if s.end != nil {
		err = s.end(&cost)
	}
	figures.Add("", cost.figures(d))
	return figures, err
}

// askOften returns the latency of a question and, if the store can tell, the means of its CPU time
// ("cpu") and of the time within the server ("inside"), all in milliseconds.
func (s *store) askOften(ctx context.Context, q *question, o options) (_ report.Figures, err error) {
	var seconds, count float64
	if s.spent != nil {
		if seconds, count, err = s.spent(ctx, q); err != nil {
			return nil, err
		}
	}
	var took []time.Duration
	ask := func() error {
		for begin := time.Now(); len(took) == 0 || len(took) < o.asks && time.Since(begin) < o.Duration(); {
			d, err := s.ask(ctx, q)
			if err != nil {
				return err
			}
			took = append(took, d)
		}
		return nil
	}
	if s.cpu == nil {
		err := ask()
		return report.Latency(took), err
	}
	cpu, err := proc.CPUSecondsDuring(s.cpu, ask)
	figures := report.Latency(took)
	if err != nil {
		return nil, err
	}
	figures["cpu"] = cpu * 1e3 / float64(len(took))
	if s.spent != nil {
		secondsNow, countNow, err := s.spent(ctx, q)
		if err != nil {
			return nil, err
		}
		figures["inside"] = (secondsNow - seconds) * 1e3 / (countNow - count)
	}
	return figures, nil
}
