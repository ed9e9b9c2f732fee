package gateway

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	logBatchInterval = 10 * time.Millisecond // the longest time that a line is held back
	maxLogBatchBytes = 32 << 10
)

// accessLineMarker appears in the access log line of every request that caused no warning or error.
var accessLineMarker = []byte(`"level":"INFO","msg":"request"`)

// A logBatcher saves system calls under load by writing several access log lines together. It holds
// back an access log line if the previous write was less than logBatchInterval ago. Any other line
// is written immediately, after the held lines. A crash therefore loses no warnings or errors, and
// at most logBatchInterval of the access log.
type logBatcher struct {
	mu      sync.Mutex // guards the following fields
	out     io.Writer
	held    []byte
	wroteAt time.Time
	timer   *time.Timer // calls flush; nil until a line is held
}

// Write writes or holds back one complete line. It fails only if it writes and the output fails.
func (b *logBatcher) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	isFirst := len(b.held) == 0
	b.held = append(b.held, line...)
	delay := logBatchInterval - time.Since(b.wroteAt)
	if delay <= 0 || len(b.held) >= maxLogBatchBytes || !bytes.Contains(line, accessLineMarker) {
		return len(line), b.writeHeld()
	}
	if isFirst {
		b.timer = time.AfterFunc(delay, b.flush)
	}
	return len(line), nil
}

// flush writes the held lines. It ignores an error, as slog does.
func (b *logBatcher) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.held) > 0 {
		b.writeHeld()
	}
}

// writeHeld writes the held lines, and drops them even if that fails. The caller must hold b.mu.
func (b *logBatcher) writeHeld() error {
	if b.timer != nil {
		b.timer.Stop()
	}
	_, err := b.out.Write(b.held)
	b.held = b.held[:0]
	b.wroteAt = time.Now()
	return err
}
