package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// engine is something to measure, in this process.
type engine interface {
	add(first int, titles []string) error // numbered from first on; on disk when it returns
	settle() error                        // brings the index into the form in which it answers best
	best(q question, hits []hit) ([]hit, error)
	total(q question) (int, error) // titles that match
	close() error
}

// task is what a worker does: a process for one engine, so that memory is its own.
type task struct {
	System    string
	Dir       string
	Titles    source
	Questions [][]question  // each list is measured for itself
	Length    time.Duration // that a list takes at least
	Profile   string        // folder for CPU profiles; empty: none

	name string // of the profile
}

// measured is a worker's result.
type measured struct {
	Figures report.Figures
	Answers [][]found
}

// figure returns the name of a figure of one list of questions.
func figure(list int, name string) string { return fmt.Sprint(list, ": ", name) }

// found is what an engine answers.
type found struct {
	Hits  []hit
	Total int
}

const (
	batchTitles = 10_000 // that are made durable together
	mebibyte    = 1 << 20
)

func (t task) measure() (m measured, err error) {
	titles, err := t.Titles.titles()
	if err != nil {
		return m, err
	}
	before, err := resident(true)
	if err != nil {
		return m, err
	}
	e, err := engines[t.System](t.Dir)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, e.close()) }()
	end, err := profile(t.Profile, "indexing")
	if err == nil {
		m.Figures, err = indexTitles(e, titles, t.Dir)
		end()
	}
	if err != nil {
		return m, err
	}
	if err := t.answer(e, &m); err != nil {
		return m, err
	}
	after, err := resident(false)
	runtime.KeepAlive(titles) // they were there before, too
	m.Figures["peak MiB"] -= before / mebibyte
	m.Figures["MiB afterwards"] = (after - before) / mebibyte
	return m, err
}

// indexTitles returns what it costs until the last title is on disk, and until the index has its final form.
func indexTitles(e engine, titles []string, dir string) (report.Figures, error) {
	begin := time.Now()
	cpu, err := proc.CPUSecondsDuring(proc.OwnCPU, func() (err error) {
		for first := 0; first < len(titles) && err == nil; first += batchTitles {
			err = e.add(first, titles[first:min(first+batchTitles, len(titles))])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	seconds := time.Since(begin).Seconds()
	merging, err := proc.CPUSecondsDuring(proc.OwnCPU, e.settle)
	if err != nil {
		return nil, err
	}
	peak, err := proc.StatusBytes("self", "VmHWM")
	if err != nil {
		return nil, err
	}
	text := 0
	for _, title := range titles {
		text += len(title)
	}
	disk, err := proc.DiskBytes(dir)
	return report.Figures{
		"seconds": seconds, "CPU s": cpu, "titles per CPU s": float64(len(titles)) / cpu,
		"CPU s with merges": cpu + merging,
		"MB on disk":        disk / 1e6, "disk ÷ text size": disk / float64(text), "peak MiB": peak / mebibyte,
	}, err
}

// answer has an engine answer all questions.
func (t task) answer(e engine, m *measured) error {
	for i, list := range t.Questions {
		answers, err := answerAll(e, list)
		if err != nil {
			return err
		}
		m.Answers = append(m.Answers, answers)
		if err := t.time(e, i, m.Figures); err != nil {
			return err
		}
	}
	return nil
}

// answerAll answers every question once, to see what is answered.
func answerAll(e engine, questions []question) (answers []found, err error) {
	for _, q := range questions {
		var f found
		if f.Hits, err = e.best(q, nil); err == nil {
			f.Total, err = e.total(q)
		}
		if err != nil {
			return nil, fmt.Errorf("%v: %w", q, err)
		}
		answers = append(answers, f)
	}
	return answers, nil
}

// time runs the queries of a list repeatedly, and adds their CPU time and latency to figures, in
// microseconds.
func (t task) time(e engine, list int, figures report.Figures) error {
	end, err := profile(t.Profile, fmt.Sprintf("%s%d", cmp.Or(t.name, "answers"), list))
	if err != nil {
		return err
	}
	defer end()
	hits := make([]hit, 0, top)
	var took []time.Duration
	cpu, err := proc.CPUSecondsPerCall(proc.OwnCPU, t.Length, func(int) error {
		for _, q := range t.Questions[list] {
			asked := time.Now()
			if _, err := e.best(q, hits[:0]); err != nil {
				return err
			}
			took = append(took, time.Since(asked))
		}
		return nil
	})
	figures[figure(list, "CPU")] = cpu * 1e6 / float64(len(t.Questions[list]))
	for name, millis := range report.Latency(took) {
		figures[figure(list, name)] = millis * 1e3
	}
	return err
}

// profile writes a CPU profile into a folder, if there is one, until end is called.
func profile(dir, name string) (end func(), err error) {
	if dir == "" {
		return func() {}, nil
	}
	file, err := os.Create(filepath.Join(dir, name+".pprof"))
	if err != nil {
		return nil, err
	}
	return func() {
		pprof.StopCPUProfile()
		file.Close()
	}, pprof.StartCPUProfile(file)
}

// resident is what this process holds of memory after what it can do without is given back, in bytes. reset begins a new measurement of
// the peak.
func resident(reset bool) (float64, error) {
	debug.FreeOSMemory()
	if reset {
		if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
			return 0, err
		}
	}
	return proc.StatusBytes("self", "VmRSS")
}
