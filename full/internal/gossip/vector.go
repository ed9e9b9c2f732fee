package gossip

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A Vector is a version vector. It maps each origin to the sequence number up to which a node has
// all entries. A missing origin counts as 0, and the nil vector is empty. See Parker et al.,
// "Detection of Mutual Inconsistency in Distributed Systems" (1983).
type Vector map[Origin]uint64

// Covers reports whether v includes every entry that other includes.
func (v Vector) Covers(other Vector) bool {
	for o, seq := range other {
		if v[o] < seq {
			return false
		}
	}
	return true
}

// Equal reports whether v and other include the same entries.
func (v Vector) Equal(other Vector) bool { return v.Covers(other) && other.Covers(v) }

// Merge adds the entries of other to v, which must not be nil.
func (v Vector) Merge(other Vector) {
	for o, seq := range other {
		v.raise(o, seq)
	}
}

// Clone returns a copy of v that is never nil.
func (v Vector) Clone() Vector {
	c := make(Vector, len(v))
	maps.Copy(c, v)
	return c
}

// Origins returns the origins of v in sorted order.
func (v Vector) Origins() []Origin {
	return slices.SortedFunc(maps.Keys(v), Origin.Compare)
}

// raise sets v[o] to seq, unless it is already higher.
func (v Vector) raise(o Origin, seq uint64) {
	if seq > v[o] {
		v[o] = seq
	}
}

// String returns the canonical text of v, such as "n1.k3f9a2:1f4,n2.k3f9b0:3". Origins are sorted,
// numbers are in base 36, and the empty vector is "". The text is safe in URLs and in Server-Sent
// Events.
func (v Vector) String() string {
	var b strings.Builder
	for _, o := range v.Origins() {
		if v[o] == 0 {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		b.WriteString(o.String())
		b.WriteByte(':')
		b.WriteString(formatNumber(v[o]))
	}
	return b.String()
}

// ParseVector parses the canonical text that String returns. It rejects any other text, with an
// error that includes the byte offset.
func ParseVector(s string) (Vector, error) {
	v := Vector{}
	if s == "" {
		return v, nil
	}
	if len(s) > maxVectorTextBytes {
		return nil, fmt.Errorf("gossip: vector is %d bytes long, but at most %d are allowed",
			len(s), maxVectorTextBytes)
	}
	var last Origin
	offset := 0
	for part := range strings.SplitSeq(s, ",") {
		o, seq, err := parsePosition(part)
		if err == nil && len(v) > 0 && last.Compare(o) >= 0 {
			err = fmt.Errorf("origin %s must sort after %s", o, last)
		}
		if err == nil && len(v) == maxOrigins {
			err = fmt.Errorf("more than %d origins", maxOrigins)
		}
		if err != nil {
			return nil, fmt.Errorf("gossip: vector at byte %d: %w", offset, err)
		}
		v[o] = seq
		last = o
		offset += len(part) + 1
	}
	return v, nil
}

// parsePosition parses "node.incarnation:seq".
func parsePosition(s string) (Origin, uint64, error) {
	colon := strings.LastIndexByte(s, ':')
	dot := strings.LastIndexByte(s[:max(colon, 0)], '.')
	if colon < 0 || dot < 0 {
		return Origin{}, 0, errors.New("expected node.incarnation:sequence")
	}
	if err := ValidName(s[:dot]); err != nil {
		return Origin{}, 0, err
	}
	incarnation, err := parseNumber(s[dot+1 : colon])
	if err != nil {
		return Origin{}, 0, err
	}
	seq, err := parseNumber(s[colon+1:])
	if err == nil && (seq == 0 || seq >= seqLimit) {
		err = fmt.Errorf("sequence number %d is out of range", seq)
	}
	return Origin{s[:dot], incarnation}, seq, err
}

func formatNumber(n uint64) string { return strconv.FormatUint(n, 36) }

func parseNumber(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 36, 64)
	if err != nil || formatNumber(n) != s {
		return 0, fmt.Errorf("%.20q is not a number in base 36", s)
	}
	return n, nil
}

// Hash returns the FNV-1a hash of v's binary encoding. A digest may carry it instead of v.
func (v Vector) Hash() uint64 {
	h := fnv.New64a()
	h.Write(v.AppendBinary(nil))
	return h.Sum64()
}
