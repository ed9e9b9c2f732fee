package cli

import (
	"bytes"
	"context"
	"net/http"
	"slices"
)

// Releases up to and including 0.2.0 saved no position unless -f was set. They derived each
// idempotency key from the text, so the service recognized a repeated import for twelve hours. The
// code in this file recognizes a repeated import even if such a release made the first one.

// skipLegacyImport advances a new position past the batches that release 0.2.0 or an earlier one
// has recently sent. It cuts the batches as those releases did, and checks whether the service
// still has each batch's idempotency key.
func (u *upload) skipLegacyImport(ctx context.Context) error {
	p := u.position
	for end := int64(batchBytes); end-p.Sent <= maxLineBytes; end += batchBytes {
		w := window{start: max(0, p.Sent-fingerprintBytes)}
		w.text, w.err = u.text.read(w.start, end)
		if w.end() <= p.Sent {
			break
		}
		text := w.slice(p.Sent, w.end())
		if p.Sent == 0 {
			u.detectTable(text)
		}
		if w.err == nil {
			text = text[:u.measureLegacyBatch(text)]
		}
		if len(text) == 0 {
			continue
		}
		body := text
		if p.Sent > 0 {
			body = slices.Concat([]byte(p.Head), text)
		}
		key := batchKey(u.formatQuery(u.format)+u.textCharset(), p.Sent, body)
		used, err := u.isKeyUsed(ctx, key)
		if !used {
			return err
		}
		p.skipTo(w, p.Sent+int64(len(text)))
		u.skipped += countNewlines(text)
	}
	return nil
}

// measureLegacyBatch returns the length of the batch that release 0.2.0 would have cut from text.
// That release ended a batch before the last line that starts an event. A blank line, an indented
// line and a line of a stack trace do not start an event.
func (u *upload) measureLegacyBatch(text []byte) int {
	if u.table != nil {
		return u.measureRecords(text)
	}
	end := bytes.LastIndexByte(text, '\n') + 1
	for cut := end; cut > 0; cut = bytes.LastIndexByte(text[:cut-1], '\n') + 1 {
		rest := text[cut:]
		continues := slices.ContainsFunc([]string{" ", "\t", "at ", "Caused by", "Traceback"},
			func(prefix string) bool { return bytes.HasPrefix(rest, []byte(prefix)) })
		if continues && len(bytes.TrimSpace(rest)) > 0 {
			continue
		}
		if len(rest) > 0 && rest[0] != '\n' && rest[0] != '\r' {
			return cut
		}
	}
	return end
}

// isKeyUsed reports whether the service has recently stored lines under an idempotency key. It
// sends an empty batch with that key, so nothing is stored. If an earlier batch with that key had
// lines, the service responds that the key is being reused.
func (in *ingest) isKeyUsed(ctx context.Context, key string) (bool, error) {
	header := http.Header{"Idempotency-Key": {key}}
	err := in.Retry(ctx, func() error {
		return in.Call(ctx, http.MethodPost, "/ingest", nil, header, nil)
	})
	if isPermanent(err) {
		return isKeyReused(err), nil
	}
	return false, err
}
