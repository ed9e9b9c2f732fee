package gossip

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMemoryStorage(t *testing.T) {
	var s MemoryStorage
	a, b := Origin{"a", 1}, Origin{"b", 1}
	for seq := uint64(1); seq <= 4; seq++ {
		s.Append(Entry{Origin: a, Seq: seq, Deps: Vector{}, Data: []byte("1234")})
	}
	s.Append(Entry{Origin: b, Seq: 1, Deps: Vector{}})
	seqs := func(entries []Entry) (out []uint64) {
		for _, e := range entries {
			out = append(out, e.Seq)
		}
		return out
	}
	// check takes the arguments of Entries, followed by the expected sequence numbers.
	check := func(after uint64, maxBytes int, want ...uint64) {
		t.Helper()
		if diff := cmp.Diff(want, seqs(s.Entries(a, after, maxBytes))); diff != "" {
			t.Errorf("Entries(a, %d, %d) mismatch (-want +got):\n%s", after, maxBytes, diff)
		}
	}
	check(0, 100, 1, 2, 3, 4)
	check(1, 8, 2, 3)
	check(1, 7, 2)
	check(1, 0, 2)
	check(4, 100)
	check(9, 100)
	if diff := cmp.Diff(Vector{a: 4, b: 1}, s.Vector()); diff != "" {
		t.Errorf("Vector() mismatch (-want +got):\n%s", diff)
	}
}
