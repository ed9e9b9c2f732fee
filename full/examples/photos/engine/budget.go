package engine

import (
	"context"
	"slices"
	"sync"
)

// A budget limits the memory and the CPU cores that concurrent decoders use. Each decoder submits a
// claim, and the budget grants claims in the order of their arrival. A claim for more memory than
// the entire budget is granted when all other granted claims have been released.
type budget struct {
	mu        sync.Mutex // guards all fields
	freeBytes int64      // negative while a claim that exceeds the entire budget is granted
	freeCores int
	running   int // the number of granted claims
	waiting   []*claim
}

// A claim is a request for memory and one core.
type claim struct {
	bytes   int64
	granted chan struct{} // closed when the claim is granted
}

// acquire waits for memory and a core, and returns a function that releases them. It fails if ctx
// is done first.
func (b *budget) acquire(ctx context.Context, bytes int64) (release func(), err error) {
	c := &claim{bytes: bytes, granted: make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, c)
	b.grantWaiting()
	b.mu.Unlock()
	select {
	case <-c.granted:
		return func() { b.release(c) }, nil
	case <-ctx.Done():
	}

	b.mu.Lock()
	i := slices.Index(b.waiting, c)
	if i >= 0 {
		b.waiting = slices.Delete(b.waiting, i, i+1)
		b.grantWaiting() // c may have blocked a smaller claim
	}
	b.mu.Unlock()
	if i < 0 {
		b.release(c) // c was granted just as ctx was canceled
	}
	return nil, ctx.Err()
}

// release returns the memory and the core of a granted claim.
func (b *budget) release(c *claim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.freeBytes += c.bytes
	b.freeCores++
	b.running--
	b.grantWaiting()
}

// grantWaiting grants waiting claims in order, until one does not fit. The caller holds mu.
func (b *budget) grantWaiting() {
	for len(b.waiting) > 0 && b.freeCores > 0 {
		c := b.waiting[0]
		if c.bytes > b.freeBytes && b.running > 0 {
			return
		}
		b.waiting = b.waiting[1:]
		b.freeBytes -= c.bytes
		b.freeCores--
		b.running++
		close(c.granted)
	}
}
