package cli

import (
	"context"
	"errors"
	"io"
	"time"
)

const (
	liveChunkBytes = 64 << 10
	// liveInterval is the time between batches if a stream is slow but never pauses.
	liveInterval = 2 * time.Second
)

// A liveReader returns these errors to signal that the input read so far should be sent. They are
// not fatal, and the caller can continue reading.
var (
	errQuiet    = errors.New("the input has paused")
	errInterval = errors.New("the next batch is due")
)

// liveReader reads the output of a running program, such as docker logs -f.
type liveReader struct {
	ctx    context.Context
	ticks  <-chan time.Time
	chunks chan []byte
	unread []byte
	err    error // from the stream; valid once chunks is closed
}

// newLiveReader reads a stream in the background, until it ends or ctx is canceled.
func newLiveReader(ctx context.Context, stream io.Reader) *liveReader {
	l := &liveReader{ctx: ctx, ticks: time.Tick(liveInterval), chunks: make(chan []byte)}
	go func() {
		for l.err == nil {
			chunk := make([]byte, liveChunkBytes)
			var n int
			n, l.err = stream.Read(chunk)
			select {
			case l.chunks <- chunk[:n]:
			case <-ctx.Done():
				return
			}
		}
		close(l.chunks)
	}()
	return l
}

// Read implements io.Reader. It returns errQuiet if nothing arrives for quietTime, and errInterval
// every liveInterval.
func (l *liveReader) Read(p []byte) (int, error) {
	if len(l.unread) == 0 {
		select {
		case chunk, open := <-l.chunks:
			if !open {
				return 0, l.err
			}
			l.unread = chunk
		case <-l.ctx.Done():
			return 0, context.Cause(l.ctx)
		case <-time.After(quietTime):
			return 0, errQuiet
		case <-l.ticks:
			return 0, errInterval
		}
	}
	n := copy(p, l.unread)
	l.unread = l.unread[n:]
	return n, nil
}
