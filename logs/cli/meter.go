package cli

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/terminal"
	"dongne/internal/wait"
)

const showEvery = 200 * time.Millisecond

// meter counts what was read and kept.
type meter struct {
	began   time.Time
	size    int64 // bytes of all files
	endless bool  // there is the standard input, too
	bytes   atomic.Int64
	lines   atomic.Int64
}

// show shows a bar on a terminal until the returned function is called.
func (m *meter) show(c *terminal.Command) (stop func()) {
	if !c.Progress {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		wait.Every(ctx, showEvery, func(context.Context) {
			c.Clear()
			fmt.Fprint(c.Stderr, m.bar(time.Since(m.began)))
		})
		c.Clear()
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

// bar says how far it is after a time.
func (m *meter) bar(after time.Duration) string {
	read := float64(m.bytes.Load())
	text := fmt.Sprintf("%s, %.1f MB/s", lines(m.lines.Load()), read/max(after.Seconds(), 1e-3)/1e6)
	if m.endless || m.size == 0 || read == 0 {
		return text
	}
	return terminal.Share(read/float64(m.size), after, text, true)
}
