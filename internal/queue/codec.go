package queue

import (
	"encoding/binary"

	"dongne/internal/wire"
)

// command is a Request as it stands in the log, but for its messages, which stay there. Its bytes, where a number is a uvarint unless
// its length is given, and a text is its length and its bytes:
//
//	id (text), print (8, little endian)
//	1 and partitions, retain bytes, retain ns; or 0 without a Config
//	number of sends, and of each: partition (text), number of messages, run (text): see Run
//	number of commits; if there are any: group (text), 1 to go back or 0, and of each commit: partition (text), offset
type command struct {
	id      string
	print   uint64
	config  *Config
	sends   []placedSend
	group   string
	back    bool
	commits []Commit
}

// placedSend is a Send whose run stands in the command's bytes.
type placedSend struct {
	partition           string
	messages, at, bytes int
}

// Encode returns the command of a request. The request is valid: no Send is without messages, and no number is below 0.
func Encode(q *Request) []byte {
	size := len(q.ID) + len(q.Group) + 64 // with what their lengths take
	for _, send := range q.Sends {
		size += len(send.Partition) + runBytes(&send) + 16
	}
	b := make([]byte, 0, size+len(q.Commits)*32)
	b = binary.LittleEndian.AppendUint64(wire.AppendString(b, q.ID), q.Print)
	b = wire.AppendBool(b, q.Config != nil)
	if q.Config != nil {
		b = appendConfig(b, q.Config)
	}
	b = binary.AppendUvarint(b, uint64(len(q.Sends)))
	for _, send := range q.Sends {
		b = binary.AppendUvarint(wire.AppendString(b, send.Partition), uint64(len(send.Messages)))
		b = appendRun(binary.AppendUvarint(b, uint64(runBytes(&send))), &send)
	}
	b = binary.AppendUvarint(b, uint64(len(q.Commits)))
	if len(q.Commits) == 0 {
		return b
	}
	b = wire.AppendBool(wire.AppendString(b, q.Group), q.Back)
	for _, commit := range q.Commits {
		b = binary.AppendUvarint(wire.AppendString(b, commit.Partition), uint64(commit.Offset))
	}
	return b
}

func appendConfig(b []byte, c *Config) []byte {
	return appendNumbers(b, int64(c.Partitions), c.RetainBytes, c.RetainFor)
}

func decode(data []byte) (*command, error) {
	r := wire.NewReader(data)
	c := &command{id: r.Text(), print: r.Uint64()}
	if r.Uvarint() == 1 {
		c.config = new(readConfig(r))
	}
	for range r.Count(1) {
		send := placedSend{partition: r.Text(), messages: int(r.Uvarint())}
		run := r.Bytes()
		send.at, send.bytes = r.Offset()-len(run), len(run)
		c.sends = append(c.sends, send)
	}
	if n := r.Count(1); n > 0 {
		c.group, c.back = r.Text(), r.Uvarint() == 1
		for range n {
			c.commits = append(c.commits, Commit{r.Text(), int64(r.Uvarint())})
		}
	}
	return c, r.Close()
}

func readConfig(r *wire.Reader) Config {
	return Config{Partitions: int(r.Uvarint()), RetainBytes: int64(r.Uvarint()), RetainFor: int64(r.Uvarint())}
}
