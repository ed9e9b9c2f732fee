package queue

import (
	"encoding/binary"

	"dongne/full/internal/wire"
)

// command is a Request decoded from the log. It has only the locations of its messages, not their
// contents. In the encoding below, a number is a uvarint unless its size is given, and "text" means
// a length followed by that many bytes:
//
//	ID (text), fingerprint (8 bytes, little endian)
//	a flag for the Config (0 or 1); if it is 1: partitions, retained bytes, retention in ns
//	number of sends; for each send: partition (text), number of messages, run (text; see Run)
//	number of commits; if it is not 0: group (text), a flag for AllowRewind (0 or 1)
//	for each commit: partition (text), offset
type command struct {
	id          string
	fingerprint uint64
	config      *Config
	sends       []encodedSend
	group       string
	allowRewind bool
	commits     []Commit
}

// encodedSend is a Send whose messages stay in the encoded command. It records only the number of
// messages, and the byte offset and size of their encoding within the command.
type encodedSend struct {
	partition                      string
	messageCount, byteOffset, size int
}

// Encode returns the log command for a request. Every Send must have at least one message, and the
// request must not contain negative numbers.
func Encode(req *Request) []byte {
	size := len(req.ID) + len(req.Group) + 64 // an estimate that includes the length prefixes
	for _, send := range req.Sends {
		size += len(send.Partition) + runBytes(&send) + 16
	}
	b := make([]byte, 0, size+len(req.Commits)*32)
	b = binary.LittleEndian.AppendUint64(wire.AppendString(b, req.ID), req.Fingerprint)
	b = wire.AppendBool(b, req.Config != nil)
	if req.Config != nil {
		b = appendConfig(b, req.Config)
	}
	b = binary.AppendUvarint(b, uint64(len(req.Sends)))
	for _, send := range req.Sends {
		b = binary.AppendUvarint(wire.AppendString(b, send.Partition), uint64(len(send.Messages)))
		b = appendRun(binary.AppendUvarint(b, uint64(runBytes(&send))), &send)
	}
	b = binary.AppendUvarint(b, uint64(len(req.Commits)))
	if len(req.Commits) == 0 {
		return b
	}
	b = wire.AppendBool(wire.AppendString(b, req.Group), req.AllowRewind)
	for _, commit := range req.Commits {
		b = binary.AppendUvarint(wire.AppendString(b, commit.Partition), uint64(commit.Offset))
	}
	return b
}

func appendConfig(b []byte, c *Config) []byte {
	return appendNumbers(b, int64(c.Partitions), c.RetainBytes, c.RetainFor)
}

func decode(data []byte) (*command, error) {
	r := wire.NewReader(data)
	c := &command{id: r.Text(), fingerprint: r.Uint64()}
	if r.Uvarint() == 1 { // the request has a Config
		c.config = new(readConfig(r))
	}
	for range r.Count(1) {
		send := encodedSend{partition: r.Text(), messageCount: int(r.Uvarint())}
		run := r.Bytes()
		send.byteOffset, send.size = r.Offset()-len(run), len(run)
		c.sends = append(c.sends, send)
	}
	if n := r.Count(1); n > 0 {
		c.group, c.allowRewind = r.Text(), r.Uvarint() == 1
		for range n {
			c.commits = append(c.commits, Commit{Partition: r.Text(), Offset: int64(r.Uvarint())})
		}
	}
	return c, r.Close()
}

func readConfig(r *wire.Reader) Config {
	return Config{
		Partitions:  int(r.Uvarint()),
		RetainBytes: int64(r.Uvarint()),
		RetainFor:   int64(r.Uvarint()),
	}
}
