package dynamolog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

const (
	defaultTimeout    = time.Second // for one attempt, not counting the transfer time
	minBytesPerSecond = 512 << 10   // the slowest connection that timeouts allow for
	maxReplyBytes     = 16 << 20    // limits a response body
	// initialBackoff is the longest pause before the first retry. It doubles with each retry.
	initialBackoff = 50 * time.Millisecond
	maxBackoff     = time.Second
	maxBatchWrites = 25  // items in one BatchWriteItem
	maxErrorBytes  = 512 // limits the server's message in an error
)

// Config contains the location of a table and the credentials for it.
type Config struct {
	Table    string
	Region   string // such as "us-east-1"
	Endpoint string // such as "http://host:port"; the default is Amazon's endpoint in the region
	Keys     *aws.Credentials
	Timeout  time.Duration // for one attempt, not counting the transfer time; the default is 1 s
	Client   *http.Client  // if nil, Connect calls aws.NewClient
}

// Table is a client for one table. It is safe for concurrent use, and any number of logs can share
// it.
type Table struct{ Config }

var tableName = regexp.MustCompile(`^[a-zA-Z0-9_.-]{3,255}$`)

// Connect validates the configuration and returns a client. It sends no request.
func Connect(config Config) (*Table, error) {
	if !tableName.MatchString(config.Table) {
		return nil, fmt.Errorf("dynamolog: invalid table name %q; "+
			"use 3 to 255 letters, digits, '.', '_' and '-'", config.Table)
	}
	t := &Table{Config: config}
	t.Timeout = cmp.Or(t.Timeout, defaultTimeout)
	t.Endpoint = strings.TrimSuffix(cmp.Or(t.Endpoint, "https://dynamodb."+t.Region+".amazonaws.com"), "/")
	if !aws.IsOrigin(t.Endpoint) {
		return nil, errors.New("dynamolog: invalid region or endpoint; use a region such as us-east-1, " +
			"and optionally an endpoint such as http://localhost:8000")
	}
	t.Client = cmp.Or(t.Client, aws.NewClient(t.Timeout))
	return t, nil
}

// call sends a request, and retries temporary errors until ctx is done. uncertain is true if an
// attempt got no definite response, so that the request may have been applied or may still be.
func (t *Table) call(
	ctx context.Context, operation string, r request, result *reply,
) (uncertain bool, err error) {
	r.Table = t.Table
	r.Names = attributeNames(r)
	return t.sendWithRetries(ctx, operation, r, result)
}

func (t *Table) sendWithRetries(
	ctx context.Context, operation string, r any, result *reply,
) (uncertain bool, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		panic("dynamolog: " + err.Error()) // these types can always be encoded
	}
	for attempt := 0; ; attempt++ {
		err = t.sendOnce(ctx, operation, body, result)
		maybeApplied := err != nil && !errors.Is(err, errNoEffect)
		uncertain = uncertain || maybeApplied
		retryable := maybeApplied || errors.Is(err, errThrottled) || errors.Is(err, errConflict)
		if !retryable || backOff(ctx, attempt) != nil {
			return uncertain, err
		}
	}
}

// backOff waits before a retry, with exponential backoff and jitter.
func backOff(ctx context.Context, attempt int) error {
	return wait.Sleep(ctx, rand.N(wait.Backoff{Min: initialBackoff, Max: maxBackoff}.Delay(attempt)))
}

// writeBatch puts and deletes up to maxBatchWrites items, and resends the unprocessed ones.
func (t *Table) writeBatch(ctx context.Context, writes []writeRequest) error {
	for attempt := 0; ; attempt++ {
		var found reply
		r := batch{Items: map[string][]writeRequest{t.Table: writes}}
		if _, err := t.sendWithRetries(ctx, "BatchWriteItem", r, &found); err != nil {
			return err
		}
		writes = found.Unprocessed[t.Table]
		if len(writes) == 0 {
			return nil
		}
		if err := backOff(ctx, attempt); err != nil {
			return fmt.Errorf("%w: %d items were not processed: %w", errThrottled, len(writes), err)
		}
	}
}

// redactMessage shortens a server's message and removes the credentials from it. A message can
// contain credentials because the error for a wrong signature repeats all signed headers.
func (t *Table) redactMessage(text string) string {
	k := t.Keys.Last()
	for _, secret := range []string{k.Secret, k.Session, k.ID} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "…")
		}
	}
	return strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
}

// sendOnce makes one attempt. Its error wraps errNoEffect if the attempt certainly had no effect.
func (t *Table) sendOnce(ctx context.Context, operation string, body []byte, result *reply) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", errNoEffect, context.Cause(ctx))
	}
	keys, err := t.Keys.Keys(ctx)
	if errors.Is(err, aws.ErrDenied) {
		return fmt.Errorf("%w: %w: %w", sharedlog.ErrRefused, errNoEffect, err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNoEffect, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(t.Timeout+transferTime(len(body)), func() { cancel(errTimeout) })
	defer timer.Stop()
	var connected atomic.Bool
	trace := httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	traced := httptrace.WithClientTrace(ctx, &trace)
	r, err := http.NewRequestWithContext(traced, http.MethodPost, t.Endpoint+"/", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w", errNoEffect, err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	aws.Sign(r, keys, t.Region, "dynamodb", aws.Sum(body), time.Now())
	response, err := t.Client.Do(r)
	if err != nil {
		return t.classifyTransportError(cmp.Or(context.Cause(ctx), err), connected.Load())
	}
	defer response.Body.Close()
	replyBytes := min(max(response.ContentLength, 0), maxReplyBytes)
	timer.Reset(t.Timeout + transferTime(int(replyBytes)))
	replyBody, err := io.ReadAll(io.LimitReader(response.Body, maxReplyBytes))
	if err != nil {
		return fmt.Errorf("%s: read the response: %w", t.Endpoint, cmp.Or(context.Cause(ctx), err))
	}
	checksum := response.Header.Get("X-Amz-Crc32")
	if checksum != "" && checksum != strconv.FormatUint(uint64(crc32.ChecksumIEEE(replyBody)), 10) {
		return fmt.Errorf("%s: the response does not match its checksum", t.Endpoint)
	}
	if response.StatusCode != http.StatusOK {
		return t.parseErrorResponse(response.StatusCode, replyBody)
	}
	*result = reply{}
	if err := json.Unmarshal(replyBody, result); err != nil {
		return fmt.Errorf("%s: read the response: %w", t.Endpoint, err)
	}
	return nil
}

// transferTime returns how long the slowest supported connection needs to transfer size bytes.
func transferTime(size int) time.Duration {
	return time.Duration(size) * time.Second / minBytesPerSecond
}

// classifyTransportError classifies the error of a request that got no response. The result wraps
// errNoEffect if the request was never sent.
func (t *Table) classifyTransportError(err error, connected bool) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w: %w: %w", sharedlog.ErrRefused, errNoEffect, err)
	}
	dial, ok := errors.AsType[*net.OpError](err)
	if ok && !connected && (dial.Op == "dial" || dial.Op == "proxyconnect") {
		return fmt.Errorf("%w: %w", errNoEffect, dial)
	}
	return fmt.Errorf("%s: %w", t.Endpoint, err)
}
