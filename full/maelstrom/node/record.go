package node

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// A recordedCall is a line of a recording. It is either the start of a program, or one call of a
// method.
type recordedCall struct {
	Program string     `json:",omitempty"`
	Start   *Start     `json:",omitempty"` // without Rand
	Seeds   *[2]uint64 `json:",omitempty"` // the seeds of Rand

	Now     time.Duration
	Src     string          `json:",omitempty"` // an argument of Receive
	Body    json.RawMessage `json:",omitempty"` // an argument of Receive
	Written int             `json:",omitempty"` // the count passed to Persisted
	Output  json.RawMessage `json:",omitempty"` // the result of Ready
}

// Recorded wraps a program so that each process records its inputs and outputs, as one JSON object
// per line. The function open returns the writer for the recording. Replay reads such a recording.
func Recorded(spec Spec, open func(Start) (io.Writer, error)) Spec {
	original := spec.New
	spec.New = func(s Start) (Program, error) {
		seeds := [2]uint64{s.Rand.Uint64(), s.Rand.Uint64()}
		s.Rand = rand.New(rand.NewPCG(seeds[0], seeds[1]))
		p, err := original(s)
		if err != nil {
			return nil, err
		}
		w, err := open(s)
		if err != nil {
			return nil, err
		}
		s.Rand = nil
		r := &recorder{p, json.NewEncoder(w)}
		r.encoder.SetEscapeHTML(false) // keep the bodies unchanged
		return r, r.encoder.Encode(recordedCall{Program: spec.Name, Start: &s, Seeds: &seeds})
	}
	return spec
}

type recorder struct {
	Program
	encoder *json.Encoder // writes each line in one call
}

func (r *recorder) record(e recordedCall) {
	if err := r.encoder.Encode(e); err != nil {
		panic("node: cannot write the recording: " + err.Error()) // it would be useless with a gap
	}
}

// Receive implements Program.
func (r *recorder) Receive(now time.Duration, src string, body json.RawMessage) {
	r.record(recordedCall{Now: now, Src: src, Body: body})
	r.Program.Receive(now, src, body)
}

// Persisted implements Program.
func (r *recorder) Persisted(now time.Duration, count int) {
	r.record(recordedCall{Now: now, Written: count})
	r.Program.Persisted(now, count)
}

// Ready implements Program.
func (r *recorder) Ready(now time.Duration) Output {
	out := r.Program.Ready(now)
	r.record(recordedCall{Now: now, Output: rawjson.Marshal(out)})
	return out
}

// Replay looks up the recorded program with the function find, passes the recorded inputs to it,
// and compares its outputs with the recorded ones. It returns the number of calls. If an output
// differs, it returns an error with the line number. It ignores an incomplete last line, which a
// killed process can leave behind.
func Replay(recording io.Reader, find func(name string) (Spec, bool)) (calls int, err error) {
	lines := bufio.NewReader(recording)
	var p Program
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) && p != nil {
			// Neither the first line nor the incomplete last one is a call.
			return number - 2, nil
		}
		var e recordedCall
		if err == nil {
			err = json.Unmarshal(line, &e)
		}
		if err == nil && p == nil {
			p, err = e.start(find)
		} else if err == nil {
			err = e.replay(p)
		}
		if err != nil {
			return number - 1, fmt.Errorf("node: recording, line %d: %w", number, err)
		}
	}
}

func (e *recordedCall) start(find func(string) (Spec, bool)) (Program, error) {
	spec, ok := find(e.Program)
	if !ok || e.Start == nil || e.Seeds == nil {
		return nil, fmt.Errorf("expected the start of a built-in program, but found %q", e.Program)
	}
	e.Start.Rand = rand.New(rand.NewPCG(e.Seeds[0], e.Seeds[1]))
	return spec.New(*e.Start)
}

func (e *recordedCall) replay(p Program) error {
	switch {
	case e.Body != nil:
		p.Receive(e.Now, e.Src, e.Body)
	case e.Written > 0:
		p.Persisted(e.Now, e.Written)
	default:
		out := rawjson.Marshal(p.Ready(e.Now))
		if !bytes.Equal(withoutErrorTexts(out), withoutErrorTexts(e.Output)) {
			return fmt.Errorf("the program's output is %.300s, but the recording has %.300s", out, e.Output)
		}
	}
	return nil
}

// errorText matches the end of an encoded ErrorBody, whose fields are sorted by name.
var errorText = regexp.MustCompile(`"text":"(?:[^"\\]|\\.)*","type":"error"`)

// rejectionText matches the encoding of a rejected BankResult or KafkaResult in a forward_ok
// message.
var rejectionText = regexp.MustCompile(`\{"x":"(?:[^"\\]|\\.)*"\}`)

// withoutErrorTexts removes the texts of error replies and rejections from an encoded Output. Their
// wording may change between versions, and older recordings must still replay.
func withoutErrorTexts(output []byte) []byte {
	output = rejectionText.ReplaceAllLiteral(output, []byte(`{"x":""}`))
	return errorText.ReplaceAllLiteral(output, []byte(`"type":"error"`))
}
