package realm

import "container/heap"

// An expiring value has a deadline, which can be postponed but must not become earlier. The value
// also stores its own index in the heap.
type expiring interface {
	deadline() int64
	heapIndex() *int
}

// deadlines is a min-heap of values, ordered by deadline. A value's deadline can be extended
// without updating the heap: when the old deadline is reached, hasDue looks up the new one and
// reorders the heap.
type deadlines[T expiring] struct{ heap dueHeap[T] }

type dueItem[T expiring] struct {
	time  int64
	value T
}

func (d *deadlines[T]) add(value T) { heap.Push(&d.heap, dueItem[T]{value.deadline(), value}) }

// hasDue reports whether any value's deadline is at or before now. If so, the next call of pop
// returns that value.
func (d *deadlines[T]) hasDue(now int64) bool {
	for len(d.heap) > 0 && d.heap[0].time <= now {
		if deadline := d.heap[0].value.deadline(); deadline > now {
			d.heap[0].time = deadline
			heap.Fix(&d.heap, 0)
			continue
		}
		return true
	}
	return false
}

func (d *deadlines[T]) pop() T { return heap.Pop(&d.heap).(dueItem[T]).value }

func (d *deadlines[T]) remove(value T) { heap.Remove(&d.heap, *value.heapIndex()) }

// has reports whether value is in the heap, at the index that value.heapIndex points to.
func (d *deadlines[T]) has(value T) bool {
	index := *value.heapIndex()
	return index >= 0 && index < len(d.heap) && any(d.heap[index].value) == any(value)
}

// dueHeap implements heap.Interface.
type dueHeap[T expiring] []dueItem[T]

func (h dueHeap[T]) Len() int           { return len(h) }
func (h dueHeap[T]) Less(i, j int) bool { return h[i].time < h[j].time }

func (h dueHeap[T]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	*h[i].value.heapIndex(), *h[j].value.heapIndex() = i, j
}

func (h *dueHeap[T]) Push(element any) {
	item := element.(dueItem[T])
	*item.value.heapIndex() = len(*h)
	*h = append(*h, item)
}

func (h *dueHeap[T]) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	*item.value.heapIndex() = -1
	(*h)[last] = dueItem[T]{}
	*h = (*h)[:last]
	return item
}

// The deadline of a session or legacy token is the time at which the state deletes it.

func (sess *session) deadline() int64 { return sess.Expires + ExpiredRetention.Milliseconds() }
func (sess *session) heapIndex() *int { return &sess.index }

func (l *legacy) deadline() int64 {
	if l.Revoked || l.Exchanged != 0 {
		return l.Expires + UsedRetention.Milliseconds()
	}
	return l.Expires + ExpiredRetention.Milliseconds()
}

func (l *legacy) heapIndex() *int { return &l.index }
