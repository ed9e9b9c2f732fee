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
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/internal/aws"
	"dongne/internal/sharedlog"
	"dongne/internal/wait"
)

const (
	timeoutDefault = time.Second           // for one attempt, not counting the transfer time
	bytesPerSecond = 512 << 10             // the slowest connection that timeouts allow for
	replyBytesMax  = 16 << 20              // of a response body
	pauseMin       = 50 * time.Millisecond // the longest first pause; it doubles with each retry
	pauseMax       = time.Second
	idleTimeout    = 90 * time.Second // after which an unused connection is closed
	idleConnsMax   = 100
	writesMax      = 25  // in one BatchWriteItem
	errorBytesMax  = 512 // of the server's message in an error
)

// Config contains the location of a table and the credentials for it.
type Config struct {
	Table    string
	Region   string // such as "us-east-1"
	Endpoint string // such as "http://host:port"; the default is Amazon's endpoint in the region
	Keys     *aws.Credentials
	Timeout  time.Duration // for one attempt, not counting the transfer time; the default is 1 s
	Client   *http.Client  // if nil, Connect creates one that uses aws.Proxy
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
	t.Timeout = cmp.Or(t.Timeout, timeoutDefault)
	t.Endpoint = strings.TrimSuffix(cmp.Or(t.Endpoint, "https://dynamodb."+t.Region+".amazonaws.com"), "/")
	if u, err := url.Parse(t.Endpoint); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || t.Endpoint != u.Scheme+"://"+u.Host {
		return nil, errors.New("dynamolog: invalid region or endpoint; use a region such as us-east-1, " +
			"and optionally an endpoint such as http://localhost:8000")
	}
	if t.Client == nil {
		transport := &http.Transport{
			Proxy:               aws.Proxy,
			DialContext:         (&net.Dialer{Timeout: t.Timeout}).DialContext,
			MaxIdleConnsPerHost: idleConnsMax,
			IdleConnTimeout:     idleTimeout,
			DisableCompression:  true, // X-Amz-Crc32 covers the bytes as they are sent
		}
		// Do not follow redirects, because a signature is valid for only one host.
		stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		t.Client = &http.Client{Transport: transport, CheckRedirect: stay}
	}
	return t, nil
}

// ask sends a request, and retries temporary errors until ctx is done. doubt is true if an attempt
// got no definite response, so that the request may have been applied or may still be.
func (t *Table) ask(ctx context.Context, operation string, r request, found *answer) (doubt bool, err error) {
	r.Table, r.Names = t.Table, names(r)
	return t.repeat(ctx, operation, r, found)
}

func (t *Table) repeat(ctx context.Context, operation string, r any, found *answer) (doubt bool, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		panic("dynamolog: " + err.Error()) // these types can always be encoded
	}
	for try := 0; ; try++ {
		err = t.try(ctx, operation, body, found)
		lost := err != nil && !errors.Is(err, errNothingDone)
		doubt = doubt || lost
		retryable := lost || errors.Is(err, errThrottled) || errors.Is(err, errConflict)
		if !retryable || pause(ctx, try) != nil {
			return doubt, err
		}
	}
}

// pause waits before a retry, with exponential backoff and jitter.
func pause(ctx context.Context, try int) error {
	return wait.Sleep(ctx, rand.N(wait.Backoff{Min: pauseMin, Max: pauseMax}.Delay(try)))
}

// write puts and deletes up to writesMax items, and resends the unprocessed ones.
func (t *Table) write(ctx context.Context, writes []write) error {
	for try := 0; ; try++ {
		var found answer
		if _, err := t.repeat(ctx, "BatchWriteItem", batch{map[string][]write{t.Table: writes}}, &found); err != nil {
			return err
		}
		writes = found.Undone[t.Table]
		if len(writes) == 0 {
			return nil
		}
		if err := pause(ctx, try); err != nil {
			return fmt.Errorf("%w: %d items were not processed: %w", errThrottled, len(writes), err)
		}
	}
}

// words shortens a server's message and removes the credentials from it. The error for a wrong
// signature repeats all signed headers.
func (t *Table) words(text string) string {
	k := t.Keys.Last()
	for _, secret := range []string{k.Secret, k.Session, k.ID} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "…")
		}
	}
	return strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")
}

// try makes one attempt. Its error wraps errNothingDone if the attempt certainly had no effect.
func (t *Table) try(ctx context.Context, operation string, body []byte, found *answer) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", errNothingDone, context.Cause(ctx))
	}
	keys, err := t.Keys.Keys(ctx)
	if errors.Is(err, aws.ErrDenied) {
		return fmt.Errorf("%w: %w: %w", sharedlog.ErrRefused, errNothingDone, err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNothingDone, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	late := time.AfterFunc(t.Timeout+transfer(len(body)), func() { cancel(errLate) })
	defer late.Stop()
	var connected atomic.Bool
	trace := httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	r, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, &trace), http.MethodPost, t.Endpoint+"/", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w", errNothingDone, err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	aws.Sign(r, keys, t.Region, "dynamodb", aws.Sum(body), time.Now())
	response, err := t.Client.Do(r)
	if err != nil {
		return t.unanswered(cause(ctx, err), connected.Load())
	}
	defer response.Body.Close()
	late.Reset(t.Timeout + transfer(int(min(max(response.ContentLength, 0), replyBytesMax))))
	text, err := io.ReadAll(io.LimitReader(response.Body, replyBytesMax))
	if err != nil {
		return fmt.Errorf("%s: read the response: %w", t.Endpoint, cause(ctx, err))
	}
	if sum := response.Header.Get("X-Amz-Crc32"); sum != "" && sum != strconv.FormatUint(uint64(crc32.ChecksumIEEE(text)), 10) {
		return fmt.Errorf("%s: the response does not match its checksum", t.Endpoint)
	}
	if response.StatusCode != http.StatusOK {
		return t.refusal(response.StatusCode, text)
	}
	*found = answer{}
	if err := json.Unmarshal(text, found); err != nil {
		return fmt.Errorf("%s: read the response: %w", t.Endpoint, err)
	}
	return nil
}

func transfer(size int) time.Duration { return time.Duration(size) * time.Second / bytesPerSecond }

// cause returns the reason why ctx is done, or err if it is not done.
func cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// unanswered classifies the error of a request that got no response. The result wraps
// errNothingDone if the request was never sent.
func (t *Table) unanswered(err error, connected bool) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w: %w: %w", sharedlog.ErrRefused, errNothingDone, err)
	}
	dial, ok := errors.AsType[*net.OpError](err)
	if ok && !connected && (dial.Op == "dial" || dial.Op == "proxyconnect") {
		return fmt.Errorf("%w: %w", errNothingDone, dial)
	}
	return fmt.Errorf("%s: %w", t.Endpoint, err)
}
