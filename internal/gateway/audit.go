// This file records what users write. Each line goes into a file in DATA_DIR before its response
// starts, and each second the files go to the logs service, one request for each.
//
// The invariant is that an acknowledged write has its line in a file or in logs, because a file is
// removed only after logs has stored it. So a kill or a timeout can store a batch twice, but cannot
// lose one. The files are not synced, so a power failure can.

package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dongne/internal/serve"
)

const (
	auditDir      = "logs/queue" // so that a copy of the logs includes it
	auditInterval = time.Second
	maxBatchBytes = 256 << 10 // well below what logs accepts
)

// logWrite prints a write and queues it for logs, if it may have succeeded.
func (g *Gateway) logWrite(r *http.Request, user string, status int) {
	// A write with an unknown outcome is logged too, or a user could hide it by disconnecting. The
	// exception is a logout, which has no rate limit, so failed ones could fill the disk.
	isUnknown := (status == 502 || status == 503) && r.URL.Path != "/auth/logout"
	if status >= 400 && !isUnknown {
		return
	}
	path := url.URL{Path: r.URL.Path} // A needless escape such as %6b would hide it from a search.
	var line bytes.Buffer
	id := serve.RequestID(r.Context())
	log := slog.New(slog.NewJSONHandler(&line, nil))
	log.Info("write", "request_id", id, "user", user, "address", g.proxies.ClientAddr(r).String(),
		"status", status, "method", fmt.Sprintf("%.10s", r.Method),
		"path", fmt.Sprintf("%.100s", path.EscapedPath()))
	if g.Log.Enabled(r.Context(), slog.LevelInfo) { // Logs gets the line at any LOG_LEVEL.
		g.Out.Write(line.Bytes())
	}
	if _, hasLogs := g.Services["logs"]; !hasLogs {
		return
	}
	if err := g.audit.add(line.Bytes()); err != nil {
		g.Log.Error("cannot queue a line for logs", "request_id", id, "error", err, "line", line.String())
	}
}

// An auditQueue is a directory of batches, which are files of JSON lines. It is safe for concurrent
// use.
type auditQueue struct {
	dir     string
	sending sync.Mutex // so that a batch is sent only once

	mu   sync.Mutex // guards the fields below
	file *os.File   // the open batch, or nil
	size int
}

func (q *auditQueue) add(line []byte) (err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.file == nil {
		if err := os.MkdirAll(q.dir, 0o700); err != nil {
			return err
		}
		q.file, err = os.CreateTemp(q.dir, fmt.Sprint(time.Now().UnixMicro(), "-*.jsonl"))
		if err != nil {
			return err
		}
	}
	_, err = q.file.Write(line)
	q.size += len(line)
	if err != nil || q.size >= maxBatchBytes { // A failed write can leave half of a line.
		q.closeBatch()
	}
	return err
}

// closeBatch makes the next line open a new batch. The caller holds mu.
func (q *auditQueue) closeBatch() {
	q.file.Close() // A nil file only returns an error.
	q.file, q.size = nil, 0
}

// list returns the names of all batches, oldest first. They get no more lines.
func (q *auditQueue) list() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closeBatch()
	names, _ := fs.Glob(os.DirFS(q.dir), "*.jsonl") // Only a wrong pattern is an error.
	return names
}

// sendAudit moves all earlier lines to logs. After an error, the next call tries again.
func (g *Gateway) sendAudit() error {
	g.audit.sending.Lock()
	defer g.audit.sending.Unlock()
	for _, name := range g.audit.list() {
		if err := g.sendBatch(filepath.Join(g.audit.dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// sendBatch sends a batch's intact lines to logs, and removes its file unless a retry may succeed.
func (g *Gateway) sendBatch(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var body []byte
	for line := range bytes.Lines(data) {
		if json.Valid(line) { // After a power failure, a torn line would make logs reject them all.
			body = append(body, line...)
		}
	}
	if len(body) < len(data) {
		g.Log.Error("some queued lines are damaged", "file", path, "dropped_bytes", len(data)-len(body))
	}
	header := http.Header{"X-User": {g.Admin}}
	_, err = g.Call(context.Background(), "logs", "POST /ingest", header, string(body), nil)
	problem, _ := errors.AsType[serve.Problem](err)
	if problem.Status >= 400 && problem.Status < 500 {
		// A retry would block all later batches, for example after the clock was set back.
		g.Log.Error("logs has rejected these lines", "error", err, "lines", string(body))
	} else if err != nil {
		return err
	}
	return os.Remove(path)
}

// followAudit sends the lines each second, and once more when ctx ends.
func (g *Gateway) followAudit(ctx context.Context) {
	wasFailing := false
	for isLast := false; !isLast; {
		select {
		case <-time.After(auditInterval):
		case <-ctx.Done():
			isLast = true
		}
		err := g.sendAudit()
		if err != nil && !wasFailing {
			g.Log.Warn("logs has not confirmed some lines, which stay queued", "error", err)
		}
		wasFailing = err != nil
	}
}
