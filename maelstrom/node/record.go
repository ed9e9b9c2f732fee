package node

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"dongne/maelstrom/raw"
)

// An entry is a line of a recording: the start of a program, or one call of it and what it then wanted.
type entry struct {
	Program string     `json:",omitempty"`
	Start   *Start     `json:",omitempty"` // but for Rand
	Seeds   *[2]uint64 `json:",omitempty"` // of Rand

	Now     time.Duration
	Src     string          `json:",omitempty"` // Receive
	Body    json.RawMessage `json:",omitempty"` // "
	Written int             `json:",omitempty"` // Persisted
	Output  json.RawMessage `json:",omitempty"` // Ready
}

// Recorded returns the program as it is, but each of its processes writes what it is told and what it wants to a file that open
// makes, a JSON object a line. Replay reads that.
func Recorded(spec Spec, open func(Start) (io.Writer, error)) Spec {
	right := spec.New
	spec.New = func(s Start) (Program, error) {
		seeds := [2]uint64{s.Rand.Uint64(), s.Rand.Uint64()}
		s.Rand = rand.New(rand.NewPCG(seeds[0], seeds[1]))
		p, err := right(s)
		if err != nil {
			return nil, err
		}
		to, err := open(s)
		if err != nil {
			return nil, err
		}
		s.Rand = nil
		r := &recorder{p, json.NewEncoder(to)}
		r.to.SetEscapeHTML(false) // bodies stay what they are
		return r, r.to.Encode(entry{Program: spec.Name, Start: &s, Seeds: &seeds})
	}
	return spec
}

type recorder struct {
	Program
	to *json.Encoder // one write a line
}

func (r *recorder) note(e entry) {
	if err := r.to.Encode(e); err != nil {
		panic("node: record: " + err.Error()) // a recording with gaps says nothing
	}
}

// Receive implements Program.
func (r *recorder) Receive(now time.Duration, src string, body json.RawMessage) {
	r.note(entry{Now: now, Src: src, Body: body})
	r.Program.Receive(now, src, body)
}

// Persisted implements Program.
func (r *recorder) Persisted(now time.Duration, count int) {
	r.note(entry{Now: now, Written: count})
	r.Program.Persisted(now, count)
}

// Ready implements Program.
func (r *recorder) Ready(now time.Duration) Output {
	out := r.Program.Ready(now)
	r.note(entry{Now: now, Output: raw.Marshal(out)})
	return out
}

// Replay tells the program what a recording says that it was told, and compares what it wants. It returns how many calls there
// were. The error says at which line it does something else. A last line without an end is ignored: the process was killed.
// find returns the program that the recording names.
func Replay(recording io.Reader, find func(name string) (Spec, bool)) (calls int, err error) {
	lines := bufio.NewReader(recording)
	var p Program
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && p != nil {
			return number - 2, nil
		}
		var e entry
		if err == nil {
			err = json.Unmarshal(line, &e)
		}
		if err == nil && p == nil {
			p, err = e.start(find)
		} else if err == nil {
			err = e.call(p)
		}
		if err != nil {
			return number - 1, fmt.Errorf("node: recording, line %d: %w", number, err)
		}
	}
}

func (e *entry) start(find func(string) (Spec, bool)) (Program, error) {
	spec, ok := find(e.Program)
	if !ok || e.Start == nil || e.Seeds == nil {
		return nil, fmt.Errorf("it starts no built-in program, but %q", e.Program)
	}
	e.Start.Rand = rand.New(rand.NewPCG(e.Seeds[0], e.Seeds[1]))
	return spec.New(*e.Start)
}

func (e *entry) call(p Program) error {
	switch {
	case e.Body != nil:
		p.Receive(e.Now, e.Src, e.Body)
	case e.Written > 0:
		p.Persisted(e.Now, e.Written)
	default:
		if out := raw.Marshal(p.Ready(e.Now)); !bytes.Equal(out, e.Output) {
			return fmt.Errorf("the program wants %.300s, and wanted %.300s", out, e.Output)
		}
	}
	return nil
}
