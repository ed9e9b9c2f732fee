package sharedlog

import "testing"

// oneRequestPerSlot is a machine in which every request depends on the previous one.
type oneRequestPerSlot struct{ applied []string }

func (m *oneRequestPerSlot) Prepare(_ Position, requests []string) []Prepared[string] {
	prepared := make([]Prepared[string], len(requests))
	for i, q := range requests {
		if i > 0 {
			prepared[i].Later = true
			continue
		}
		prepared[i].Commands = [][]byte{[]byte(q)}
	}
	return prepared
}

func (m *oneRequestPerSlot) Apply(b *Batch) (results []string) {
	for _, c := range b.Commands {
		m.applied = append(m.applied, string(c.Data))
		results = append(results, string(c.Data))
	}
	return results
}

func (m *oneRequestPerSlot) Abandon()                 {}
func (m *oneRequestPerSlot) Snapshot() ([]byte, bool) { return nil, false }
func (m *oneRequestPerSlot) Restore([]byte) error     { return nil }

// A request that is deferred with Later keeps its place in the queue, and completes with a later
// slot.
func TestDeferredRequestsKeepTheirOrder(t *testing.T) {
	m := &oneRequestPerSlot{}
	r := NewReplica[string, string](m, Config{BatchBytesMax: 1 << 10, BatchRequestsMax: 8, Exclusive: true})
	r.Next(0)
	r.Absent() // an empty log
	want := []string{"a", "b", "c"}
	for _, q := range want {
		r.Enqueue(q, q)
	}
	for i, q := range want {
		op := r.Next(int64(i))
		if op.Kind != OpCreate || op.Slot != uint64(i+1) {
			t.Fatalf("operation %d = %v of slot %d, want a create of slot %d", i, op.Kind, op.Slot, i+1)
		}
		r.Created(Created, nil)
		responses := r.Responses()
		if len(responses) != 1 || responses[0].Tag != q || responses[0].Result != q || responses[0].Err != nil {
			t.Fatalf("after slot %d, Responses() = %+v, want only %q", i+1, responses, q)
		}
	}
	if op := r.Next(9); op.Kind != OpNone {
		t.Errorf("the final Next() = %v of slot %d, want OpNone", op.Kind, op.Slot)
	}
}
