package plane

// A Queue is a binary min-heap for geometric algorithms. Unlike container/heap, it does not
// allocate for each entry. The zero value is empty.
type Queue[T any] []Entry[T]

// An Entry is a value in a Queue. Entries are sorted by ascending Priority, and then by ascending
// Order.
type Entry[T any] struct {
	Value    T
	Priority float64
	Order    int64
}

func (e *Entry[T]) before(f *Entry[T]) bool {
	return e.Priority < f.Priority || e.Priority == f.Priority && e.Order < f.Order
}

// Push adds a value.
func (q *Queue[T]) Push(value T, priority float64, order int64) {
	e := Entry[T]{value, priority, order}
	heap := append(*q, e)
	i := len(heap) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if !e.before(&heap[parent]) {
			break
		}
		heap[i], i = heap[parent], parent
	}
	heap[i] = e
	*q = heap
}

// Pop removes and returns the first entry. The queue must not be empty.
func (q *Queue[T]) Pop() Entry[T] {
	heap := *q
	size := len(heap) - 1
	first, last := heap[0], heap[size]
	i := 0
	for {
		child := 2*i + 1
		if child+1 < size && heap[child+1].before(&heap[child]) {
			child++
		}
		if child >= size || !heap[child].before(&last) {
			break
		}
		heap[i], i = heap[child], child
	}
	heap[i] = last
	*q = heap[:size]
	return first
}
