package realm

import "container/heap"

// expiring is something that is over at a time, which may move, but never back, and that knows its place in deadlines.
type expiring interface {
	deadline() int64
	heapIndex() *int
}

// deadlines are things by the time when they are over. Of one whose time moved on, they know an older time until it has
// come: so moving costs nothing.
type deadlines[T expiring] struct{ heap dueHeap[T] }

type dueItem[T expiring] struct {
	time  int64
	value T
}

func (d *deadlines[T]) add(value T) { heap.Push(&d.heap, dueItem[T]{value.deadline(), value}) }

// hasDue says whether something is over at a time; pop returns it.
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

// has says whether something is among them, at its place.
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

// When things are forgotten.

func (sess *session) deadline() int64 { return sess.Expires + ExpiredRetention.Milliseconds() }
func (sess *session) heapIndex() *int { return &sess.index }

func (l *legacy) deadline() int64 {
	if l.Revoked || l.Exchanged != 0 {
		return l.Expires + UsedRetention.Milliseconds()
	}
	return l.Expires + ExpiredRetention.Milliseconds()
}

func (l *legacy) heapIndex() *int { return &l.index }
