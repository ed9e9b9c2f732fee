package cli

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/terminal"
	"dongne/full/internal/wait"
)

const progressInterval = 200 * time.Millisecond

// meter measures the progress of the ingest command.
type meter struct {
	startTime   time.Time
	sizeUnknown bool         // an input is a stream
	size        atomic.Int64 // bytes to send
	bytes       atomic.Int64 // bytes that were sent, counted before decompression
	lines       atomic.Int64 // lines that the service accepted

	cancel      context.CancelFunc
	progressBar sync.WaitGroup
}

// startProgress shows a progress bar until stopProgress, if standard error is a terminal.
func (m *meter) startProgress(c *terminal.Command) {
	if !c.ShowProgress {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.progressBar.Go(func() {
		wait.Every(ctx, progressInterval, func(context.Context) {
			c.ClearProgress()
			fmt.Fprint(c.Stderr, m.formatBar(time.Since(m.startTime)))
		})
		c.ClearProgress()
	})
}

func (m *meter) stopProgress() {
	if m.cancel != nil {
		m.cancel()
		m.progressBar.Wait()
	}
}

// formatBar returns the progress bar, or only the totals if the size of the input is unknown.
func (m *meter) formatBar(elapsed time.Duration) string {
	sent, size := float64(m.bytes.Load()), float64(m.size.Load())
	rate := sent / max(elapsed.Seconds(), 1e-3) / 1e6
	text := fmt.Sprintf("%s, %.1f MB/s", formatLineCount(m.lines.Load()), rate)
	if m.sizeUnknown || size == 0 || sent == 0 {
		return text
	}
	return terminal.FormatProgress(sent/size, elapsed, text, true)
}
