package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"dongne/full/internal/terminal"
)

const (
	maxPrintedRejections = 10
	maxWarnings          = 10_000 // the number of warnings that are remembered to avoid repeating them
	outageRetryDelay     = 10 * time.Second
)

// batch is one request to /ingest.
type batch struct {
	name      string // the name of the input, for messages
	firstLine int64  // the line number in the input for the first line of the field text
	lines     int64  // the number of non-blank lines, without a repeated CSV header
	target    string // the path and query
	charset   string // the suffix of Content-Type
	key       string
	text      []byte
}

// lineError is a rejection or a warning for one line. Line is the line's number within its batch,
// starting at 1.
type lineError struct {
	Line   int64
	Reason string
}

// ingestResponse is the response of /ingest.
type ingestResponse struct {
	Accepted      int64       `json:"accepted"`
	Duplicates    int64       `json:"duplicates"`
	Rejected      []lineError `json:"rejected"`
	RejectedTotal int64       `json:"rejected_total"`
	WithoutTime   int64       `json:"without_time"`
	NotUTF8       *lineError  `json:"not_utf8"`
	AmbiguousTime *lineError  `json:"ambiguous_time"`
}

// batchKey returns the Idempotency-Key for the text at an offset of an input. The scope identifies
// the input and its parsing options. The formula must not change between releases. A saved position
// can have batches in flight that an older release sent, and they must be sent again with the same
// keys.
func batchKey(scope string, offset int64, text []byte) string {
	sum := sha256.New()
	io.WriteString(sum, scope)
	sum.Write(binary.BigEndian.AppendUint64(nil, uint64(offset)))
	sum.Write(text)
	return "cli:" + hex.EncodeToString(sum.Sum(nil))
}

// sendBatch sends a batch and records the result. With -f, it keeps retrying for as long as the
// service is unavailable.
func (in *ingest) sendBatch(ctx context.Context, b *batch) error {
	if b.lines == 0 {
		return nil
	}
	for {
		response, err := in.postBatch(ctx, b)
		if err == nil {
			in.recordResponse(b, response)
			return nil
		}
		if !in.follow || ctx.Err() != nil || isPermanent(err) {
			return err
		}
		in.printf("%s: %v; retrying in %v", in.Service, err, outageRetryDelay)
		if err := in.Sleep(ctx, outageRetryDelay); err != nil {
			return err
		}
	}
}

// postBatch sends a batch with a limited number of retries. If an error response shows that the
// lines are duplicates or were rejected, postBatch returns that as a response instead of an error.
func (in *ingest) postBatch(ctx context.Context, b *batch) (ingestResponse, error) {
	var response ingestResponse
	header := http.Header{
		"Idempotency-Key": {b.key},
		"Content-Type":    {"application/x-ndjson" + b.charset},
	}
	err := in.Retry(ctx, func() error {
		return in.Call(ctx, http.MethodPost, b.target, b.text, header, &response)
	})
	problem, ok := errors.AsType[*terminal.ResponseError](err)
	switch {
	case !ok:
		return response, err
	case isKeyReused(err):
		// The key is a hash of the text, so this text is already stored. The conflict means only
		// that another release of the service built different records from it.
		return ingestResponse{Accepted: b.lines, Duplicates: b.lines}, nil
	case problem.Code == "no-lines" && strings.Contains(problem.Detail, "contains no lines"):
		return ingestResponse{}, nil // for example, the batch has only a CSV header
	case problem.Code == "no-lines", in.follow && problem.Status == http.StatusRequestEntityTooLarge:
		rejected := []lineError{{Line: 1, Reason: problem.Detail}}
		return ingestResponse{Rejected: rejected, RejectedTotal: in.countEvents(b)}, nil
	}
	return response, err
}

// countEvents counts the lines of a batch as the service does, for which a stack trace is one line.
func (in *ingest) countEvents(b *batch) (n int64) {
	reader, _ := in.newReader() // parseFlags has validated the settings
	now := in.Now().UnixNano()
	if reader.Table(b.text, now) != nil {
		return b.lines
	}
	for range reader.Events(b.text, now) {
		n++
	}
	return n
}

// isPermanent reports whether the service rejected a request, so that a retry would fail too.
func isPermanent(err error) bool {
	problem, ok := errors.AsType[*terminal.ResponseError](err)
	return ok && problem.Status < 500 && problem.Status != http.StatusTooManyRequests
}

func isKeyReused(err error) bool {
	problem, ok := errors.AsType[*terminal.ResponseError](err)
	return ok && problem.Code == "idempotency-key-reused"
}

// recordResponse adds a response to the totals, and prints its rejections and warnings.
func (in *ingest) recordResponse(b *batch, response ingestResponse) {
	for i, e := range response.Rejected {
		if in.rejected+int64(i) < maxPrintedRejections {
			in.printf("%s:%d: %s", b.name, b.firstLine+e.Line-1, e.Reason)
		}
	}
	in.lines.Add(response.Accepted)
	in.rejected += response.RejectedTotal
	in.duplicates += response.Duplicates
	in.untimed += response.WithoutTime
	if response.NotUTF8 != nil {
		warning := *response.NotUTF8
		warning.Reason += ". Without -f, a new -encoding sends a file again from its start, " +
			`so first read "Replace a wrong import" in docs/logs.md`
		in.warnOnce(b, warning.Reason, &warning)
	}
	if response.AmbiguousTime != nil {
		in.warnOnce(b, "ambiguous time", response.AmbiguousTime)
	}
}

// warnOnce prints the first warning of a kind about an input.
func (in *ingest) warnOnce(b *batch, kind string, warning *lineError) {
	key := b.name + "\n" + kind
	if in.warned[key] {
		return
	}
	if len(in.warned) == maxWarnings {
		clear(in.warned)
	}
	in.warned[key] = true
	in.printf("%s:%d: %s", b.name, b.firstLine+warning.Line-1, warning.Reason)
}

func countNonBlankLines(text []byte) (n int64) {
	for line := range bytes.Lines(text) {
		if len(bytes.TrimSpace(line)) > 0 {
			n++
		}
	}
	return n
}

func countNewlines(text []byte) int64 {
	return int64(bytes.Count(text, []byte("\n")))
}
