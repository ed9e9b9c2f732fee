package stdio

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"sync"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// An inputFilter is the stdin of Maelstrom's Go library. It diverts two kinds of messages directly
// to the program. One is a message of an unknown type, which would stop the library. The other is a
// reply, which the library would drop because the request was not sent with its RPC methods.
type inputFilter struct {
	in      *bufio.Reader
	known   []string // the types for which the library has a handler
	receive func(src string, body json.RawMessage)
	rest    []byte // the part of the current line that the library has not read yet
}

func newInputFilter(in io.Reader, known []string, receive func(string, json.RawMessage)) *inputFilter {
	return &inputFilter{in: bufio.NewReader(in), known: known, receive: receive}
}

// Read implements io.Reader.
func (f *inputFilter) Read(p []byte) (int, error) {
	for len(f.rest) == 0 {
		line, err := f.in.ReadBytes('\n')
		if len(line) == 0 {
			return 0, err
		}
		diverted := f.divert(line)
		if !diverted {
			f.rest = line
		}
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// divert passes a reply or a message of an unknown type to the program, and reports whether it did.
func (f *inputFilter) divert(line []byte) bool {
	var message struct {
		Body struct {
			Type      string
			InReplyTo int `json:"in_reply_to"`
		}
	}
	if err := json.Unmarshal(line, &message); err != nil {
		return false // the library reports the error
	}
	if message.Body.InReplyTo == 0 && slices.Contains(f.known, message.Body.Type) {
		return false
	}
	var whole maelstrom.Message
	if err := json.Unmarshal(line, &whole); err != nil {
		return false
	}
	f.receive(whole.Src, whole.Body)
	return true
}

// A lineWriter collects writes until a line is complete, and then writes that line with a single
// call. Maelstrom's Go library writes a message and its newline separately.
type lineWriter struct {
	mu   sync.Mutex
	to   io.Writer
	line []byte // the incomplete line; guarded by mu
}

// Write implements io.Writer.
func (w *lineWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line = append(w.line, p...)
	if !bytes.HasSuffix(p, []byte("\n")) {
		return len(p), nil
	}
	_, err := w.to.Write(w.line)
	w.line = w.line[:0]
	return len(p), err
}

// print writes a line that is not a message, as some mutants do.
func (w *lineWriter) print(line string) error {
	_, err := w.Write([]byte(line + "\n"))
	return err
}
