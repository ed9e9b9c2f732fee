package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

const (
	partBytes       = 256 << 10 // fits in a DynamoDB item, and does not delay slot writes in etcd
	concurrentReads = 8
)

func (s *Stored) partName(i int64) string { return fmt.Sprintf("%s%s/%05d", statePrefix, s.name, i) }

// errorWriter records the error of the destination, so that it is not mistaken for a damaged
// snapshot.
type errorWriter struct {
	w   io.Writer
	err error
}

func (t *errorWriter) Write(p []byte) (n int, err error) {
	n, t.err = t.w.Write(p)
	return n, t.err
}

// partWriter splits a stream into parts, and stores each part as an object.
type partWriter struct {
	ctx     context.Context
	objects Objects
	stored  *Stored // flush updates its streamBytes
	part    []byte
}

func (w *partWriter) Write(p []byte) (n int, err error) {
	for n < len(p) {
		k := min(len(p)-n, partBytes-len(w.part))
		w.part = append(w.part, p[n:n+k]...)
		n += k
		if len(w.part) == partBytes {
			if err := w.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// flush stores the buffered part, if there is one. Only the last part may be shorter than
// partBytes.
func (w *partWriter) flush() error {
	if len(w.part) == 0 {
		return nil
	}
	err := w.objects.Put(w.ctx, w.stored.partName(w.stored.streamBytes/partBytes), w.part)
	w.stored.streamBytes += int64(len(w.part))
	w.part = w.part[:0]
	return err
}

// partReader reads a stream from its objects, several of them concurrently.
type partReader struct {
	ctx      context.Context
	objects  Objects
	stored   *Stored
	nextPart int64
	parts    [][]byte
	err      error // the first error from the store
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.parts) > 0 && len(r.parts[0]) == 0 {
		r.parts = r.parts[1:]
	}
	if len(r.parts) == 0 {
		if r.err == nil {
			r.err = r.fetch()
		}
		if r.err != nil {
			return 0, r.err
		}
		if len(r.parts) == 0 {
			return 0, io.EOF
		}
		return r.Read(p)
	}
	n := copy(p, r.parts[0])
	r.parts[0] = r.parts[0][n:]
	return n, nil
}

func (r *partReader) fetch() error {
	totalParts := (r.stored.streamBytes + partBytes - 1) / partBytes
	count := min(concurrentReads, totalParts-r.nextPart)
	parts, errs := make([][]byte, count), make([]error, count)
	var reads sync.WaitGroup
	for i := range count {
		reads.Go(func() { parts[i], errs[i] = r.objects.Get(r.ctx, r.stored.partName(r.nextPart+i)) })
	}
	reads.Wait()
	r.parts = parts
	r.nextPart += count
	return errors.Join(errs...)
}
