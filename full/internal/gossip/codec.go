package gossip

import (
	"encoding/binary"
	"fmt"
	"slices"

	"dongne/full/internal/wire"
)

// codecVersion is the first byte of an encoded entry or message. Every value has exactly one
// encoding. Below, n(x) is x as an unsigned varint in its shortest form.
//
//	origin  = n(length of name) name n(incarnation)
//	vector  = n(count) { origin n(seq > 0) }            strictly ascending by origin
//	entry   = 1 origin n(seq > 0) vector(deps) data     data runs to the end
//	message = 1 flags n(sender) n(heard)
//	          [ hash, 8 bytes little endian ]           if its flag is set
//	          [ vector ]                                if its flag is set
//	          n(count) { n(length) entry }
const codecVersion = 1

// The flags of an encoded message.
const (
	flagAsk = 1 << iota
	flagAnswer
	flagRelay
	flagHub
	flagHash
	flagVector
	flagsAll = 1<<iota - 1
)

// AppendBinary appends the vector's encoding to b.
func (v Vector) AppendBinary(b []byte) []byte {
	origins := v.Origins()
	origins = slices.DeleteFunc(origins, func(o Origin) bool { return v[o] == 0 })
	b = binary.AppendUvarint(b, uint64(len(origins)))
	for _, o := range origins {
		b = binary.AppendUvarint(o.appendBinary(b), v[o])
	}
	return b
}

func (o Origin) appendBinary(b []byte) []byte {
	return binary.AppendUvarint(wire.AppendString(b, o.Node), o.Incarnation)
}

// AppendBinary appends the entry's encoding to b.
func (e Entry) AppendBinary(b []byte) []byte {
	b = append(b, codecVersion)
	b = binary.AppendUvarint(e.Origin.appendBinary(b), e.Seq)
	return append(e.Deps.AppendBinary(b), e.Data...)
}

// AppendBinary appends the message's encoding to b.
func (m Message) AppendBinary(b []byte) []byte {
	b = append(b, codecVersion, m.flags())
	b = binary.AppendUvarint(b, m.Sender)
	b = binary.AppendUvarint(b, m.Heard)
	if m.HasHash {
		b = binary.LittleEndian.AppendUint64(b, m.Hash)
	}
	if m.Vector != nil {
		b = m.Vector.AppendBinary(b)
	}
	b = binary.AppendUvarint(b, uint64(len(m.Entries)))
	var scratch []byte
	for _, e := range m.Entries {
		scratch = e.AppendBinary(scratch[:0])
		b = wire.AppendString(b, scratch)
	}
	return b
}

func (m Message) flags() byte {
	var flags byte
	// The list is in the order of the constants flagAsk to flagVector.
	for i, set := range []bool{m.Ask, m.Answer, m.Relay, m.Hub, m.HasHash, m.Vector != nil} {
		if set {
			flags |= 1 << i
		}
	}
	return flags
}

// ParseBinaryVector decodes the output of Vector.AppendBinary. It rejects any other input, with an
// error that includes the offset.
func ParseBinaryVector(b []byte) (Vector, error) {
	r := wire.NewStrictReader(b)
	v := readVector(r)
	if err := r.Close(); err != nil {
		return nil, fmt.Errorf("gossip: invalid vector: %w", err)
	}
	return v, nil
}

// ParseEntry decodes the output of Entry.AppendBinary. It rejects any other input, with an error
// that includes the offset. The entry's Data shares memory with b.
func ParseEntry(b []byte) (Entry, error) {
	r := wire.NewStrictReader(b)
	e := readEntry(r)
	if err := r.Close(); err != nil {
		return Entry{}, fmt.Errorf("gossip: invalid entry: %w", err)
	}
	return e, nil
}

// ParseMessage decodes the output of Message.AppendBinary. It rejects any other input, with an
// error that includes the offset. Each entry's Data shares memory with b. ParseMessage allocates at
// most a small multiple of len(b).
func ParseMessage(b []byte) (Message, error) {
	r := wire.NewStrictReader(b)
	m := readMessage(r)
	if err := r.Close(); err != nil {
		return Message{}, fmt.Errorf("gossip: invalid message: %w", err)
	}
	return m, nil
}

func readVersion(r *wire.Reader) {
	if v := r.Byte(); v != codecVersion {
		r.FailAt(0, "version %d is not supported; expected %d", v, codecVersion)
	}
}

func readOrigin(r *wire.Reader) Origin {
	start := r.Offset()
	name := r.Text()
	if err := ValidName(name); err != nil {
		r.FailAt(start, "%w", err)
	}
	return Origin{name, r.Uvarint()}
}

func readSeq(r *wire.Reader) uint64 {
	seq := r.Uvarint()
	if seq == 0 || seq >= seqLimit {
		r.Failf("sequence number %d is out of range", seq)
	}
	return seq
}

func readVector(r *wire.Reader) Vector {
	// An element has at least 4 bytes, for the name's length, the name, the incarnation and seq.
	n := r.Count(4)
	if n > maxOrigins {
		r.Failf("vector has %d origins, but at most %d are allowed", n, maxOrigins)
		return nil
	}
	v := make(Vector, n)
	var last Origin
	for i := 0; i < n && r.Err() == nil; i++ {
		o := readOrigin(r)
		if i > 0 && last.Compare(o) >= 0 {
			r.Failf("origin %s must sort after %s", o, last)
		}
		v[o] = readSeq(r)
		last = o
	}
	return v
}

func readEntry(r *wire.Reader) Entry {
	if r.Len() > maxEntryBytes {
		r.Failf("entry is %d bytes long, but at most %d are allowed", r.Len(), maxEntryBytes)
	}
	readVersion(r)
	e := Entry{Origin: readOrigin(r), Seq: readSeq(r), Deps: readVector(r)}
	if _, ok := e.Deps[e.Origin]; ok {
		r.Failf("%s depends on itself", e.Origin)
	}
	e.Data = r.Next(r.Len())
	return e
}

func readMessage(r *wire.Reader) Message {
	readVersion(r)
	flags := r.Byte()
	if flags > flagsAll {
		r.Failf("unknown flags %#x", flags)
	}
	m := Message{
		Sender:  r.Uvarint(),
		Heard:   r.Uvarint(),
		Ask:     flags&flagAsk != 0,
		Answer:  flags&flagAnswer != 0,
		Relay:   flags&flagRelay != 0,
		Hub:     flags&flagHub != 0,
		HasHash: flags&flagHash != 0,
	}
	if m.HasHash {
		m.Hash = r.Uint64()
	}
	if flags&flagVector != 0 {
		m.Vector = readVector(r)
	}
	// An entry has at least 7 bytes, including its length.
	n := r.Count(7)
	for i := 0; i < n && r.Err() == nil; i++ {
		part := wire.NewStrictReader(r.Bytes())
		start := r.Offset() - part.Len()
		m.Entries = append(m.Entries, readEntry(part))
		if err := part.Err(); err != nil {
			r.FailAt(start, "entry %d: %w", i, err)
		}
	}
	return m
}
