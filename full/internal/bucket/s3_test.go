package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedTransport records each request, and returns the next scripted response. When the script
// runs out, it repeats the last response. It uses no network, so it works with a fake clock.
type scriptedTransport struct {
	responses []func(req *http.Request) (*http.Response, error)
	// requests has the method of each request, followed by its Range header if it has one.
	requests []string
}

func (s *scriptedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	s.requests = append(s.requests, strings.TrimSpace(req.Method+" "+req.Header.Get("Range")))
	next := s.responses[min(len(s.requests), len(s.responses))-1]
	return next(req)
}

// respond returns a scripted response. The header arguments alternate between names and values.
func respond(status int, body string, header ...string) func(*http.Request) (*http.Response, error) {
	return func(*http.Request) (*http.Response, error) {
		r := &http.Response{StatusCode: status, Header: http.Header{}, ContentLength: int64(len(body))}
		r.Body = io.NopCloser(strings.NewReader(body))
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		return r, nil
	}
}

func resetConnection(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF }

func hang(req *http.Request) (*http.Response, error) {
	<-req.Context().Done()
	return nil, req.Context().Err()
}

// newScriptedBucket returns an S3 bucket whose requests get the given responses. Every Put of that
// bucket uses the write ID 7.
func newScriptedBucket(
	t *testing.T, responses ...func(*http.Request) (*http.Response, error),
) (*s3, *scriptedTransport) {
	b := mustOpen(t, "s3://logs?endpoint=http://s3.test", "", func(name string) string { return name }).(*s3)
	b.newWriteID = func() uint64 { return 7 }
	transport := &scriptedTransport{responses: responses}
	b.client = &http.Client{Transport: transport}
	return b, transport
}

var (
	busy               = respond(503, "<Error><Code>SlowDown</Code></Error>")
	preconditionFailed = respond(412, "<Error><Code>PreconditionFailed</Code></Error>")
	absent             = respond(404, "<Error><Code>NoSuchKey</Code></Error>")
	stored             = respond(200, "", "ETag", `"new"`)
)

// If a Put is retried, its condition can be false because its own first attempt succeeded. Put then
// reads the object's write ID to find out who wrote the object.
func TestRetriedPutRecognizesItsOwnWrite(t *testing.T) {
	readWriteID := "GET bytes=0-0"
	writtenByUs := respond(206, "x", "ETag", `"new"`, writeIDHeader, "7")
	writtenByOther := respond(206, "x", "ETag", `"other"`, writeIDHeader, "8")
	for name, c := range map[string]struct {
		responses        []func(*http.Request) (*http.Response, error)
		wantRequests     string
		wantTag          string // "" if Put must fail
		wantPrecondition bool   // ErrPrecondition guarantees that nothing was written
	}{
		"precondition failed": {
			responses:        sequence(preconditionFailed),
			wantRequests:     "PUT",
			wantPrecondition: true,
		},
		"precondition failed after 429": {
			responses:        sequence(respond(429, ""), preconditionFailed),
			wantRequests:     "PUT,PUT",
			wantPrecondition: true,
		},
		"a race": {
			responses:    sequence(respond(409, ""), stored),
			wantRequests: "PUT,PUT",
			wantTag:      `"new"`,
		},
		"a race in every attempt": {
			responses:        sequence(respond(409, "")),
			wantRequests:     "PUT" + strings.Repeat(",PUT", maxAttempts-1),
			wantPrecondition: true,
		},
		"lost response, our object is stored": {
			responses:    sequence(resetConnection, preconditionFailed, writtenByUs),
			wantRequests: "PUT,PUT," + readWriteID,
			wantTag:      `"new"`,
		},
		"timeout, another object is stored": {
			responses:    sequence(hang, preconditionFailed, writtenByOther),
			wantRequests: "PUT,PUT," + readWriteID,
		},
		"server error, no object is stored": {
			responses:    sequence(busy, preconditionFailed, absent),
			wantRequests: "PUT,PUT," + readWriteID,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, transport := newScriptedBucket(t, c.responses...)
			tag, err := b.Put(t.Context(), "a", []byte("x"), When{Tag: `"old"`})
			if tag != c.wantTag || (err == nil) != (c.wantTag != "") ||
				errors.Is(err, ErrPrecondition) != c.wantPrecondition {
				t.Errorf("%s: Put = %q, %v; want the tag %q, ErrPrecondition: %v",
					name, tag, err, c.wantTag, c.wantPrecondition)
			}
			if got := strings.Join(transport.requests, ","); got != c.wantRequests {
				t.Errorf("%s: requests = %s, want %s", name, got, c.wantRequests)
			}
		})
	}
}

// sequence returns its arguments as a slice, so that a test case need not spell out the type.
func sequence(
	responses ...func(*http.Request) (*http.Response, error),
) []func(*http.Request) (*http.Response, error) {
	return responses
}

// Get requests bytes 2 to 6 of the object "0123456789". It must retry after a response with any
// other content.
func TestGetRetriesMismatchedResponses(t *testing.T) {
	right := respond(206, "23456", "Content-Range", "bytes 2-6/10")
	for name, wrong := range map[string]func(*http.Request) (*http.Response, error){
		"another range":              respond(206, "34567", "Content-Range", "bytes 3-7/10"),
		"fewer bytes":                respond(206, "234", "Content-Range", "bytes 2-4/10"),
		"shorter than Content-Range": respond(206, "234", "Content-Range", "bytes 2-6/10"),
		"no range":                   respond(206, "23456"),
		"everything":                 respond(200, "0123456789"),
		"no length": func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: 200, ContentLength: -1, Body: http.NoBody}, nil
		},
		"truncated body": func(req *http.Request) (*http.Response, error) {
			r, err := right(req)
			r.Body = io.NopCloser(strings.NewReader("23"))
			return r, err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, transport := newScriptedBucket(t, wrong, right)
			data, _, err := b.Get(t.Context(), "a", 2, 5)
			if string(data) != "23456" || err != nil || len(transport.requests) != 2 {
				t.Errorf("%s, then a correct response: Get = %q, %v after %q; want 23456 after 2 requests",
					name, data, err, transport.requests)
			}
			b, _ = newScriptedBucket(t, wrong)
			if data, _, err := b.Get(t.Context(), "a", 2, 5); err == nil {
				t.Errorf("%s in every response: Get = %q, want an error", name, data)
			}
		})
	}
}

func TestRetriesStopAtLimitDeadlineOrPermanentError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		b, transport := newScriptedBucket(t, hang)
		b.jitter = func() float64 { return 0.5 } // makes each delay equal to its average
		_, _, err := b.Get(t.Context(), "a", 0, -1)
		// Every attempt times out, and the delay between attempts doubles each time.
		want := maxAttempts*defaultTimeout + baseRetryDelay*(1<<(maxAttempts-1)-1)
		took := time.Since(start)
		if !errors.Is(err, errTimeout) || len(transport.requests) != maxAttempts || took != want {
			t.Errorf("Get without a response = %v after %d attempts and %v, want errTimeout after %d and %v",
				err, len(transport.requests), took, maxAttempts, want)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start = time.Now()
		_, _, err = b.Get(ctx, "a", 0, -1)
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("Get with a 1s deadline = %v after %v, want DeadlineExceeded after 1s",
				err, time.Since(start))
		}

		denied := "<Error><Code>AccessDenied</Code><Message>not yours</Message></Error>"
		b, transport = newScriptedBucket(t, respond(403, denied))
		_, _, err = b.Get(t.Context(), "a", 0, -1)
		if err == nil || !strings.Contains(err.Error(), "403 AccessDenied: not yours") ||
			len(transport.requests) != 1 {
			t.Errorf("denied Get = %v after %d attempts, want the server's message after 1",
				err, len(transport.requests))
		}
		b, _ = newScriptedBucket(t, respond(404, "<html>no such page</html>"))
		if _, _, err := b.Get(t.Context(), "a", 0, -1); err == nil || errors.Is(err, ErrAbsent) {
			t.Errorf("Get with a 404 that is not NoSuchKey = %v, want an error other than ErrAbsent", err)
		}
	})
}

func TestListFollowsContinuationTokens(t *testing.T) {
	page := func(key, next string) func(*http.Request) (*http.Response, error) {
		return respond(200, fmt.Sprintf(`<ListBucketResult>
			<IsTruncated>%t</IsTruncated><NextContinuationToken>%s</NextContinuationToken>
			<Contents><Key>%s</Key><Size>3</Size><LastModified>2024-01-02T03:04:05.000Z</LastModified></Contents>
			</ListBucketResult>`, next != "", next, key))
	}
	b, transport := newScriptedBucket(t, page("a/1", "x"), page("a/2", "y"), page("a/3", ""))
	if all, err := b.List(t.Context(), "a/"); len(all) != 3 || err != nil || len(transport.requests) != 3 {
		t.Errorf("List of 3 pages = %v, %v; want 3 objects from 3 requests", all, err)
	}
	b, _ = newScriptedBucket(t, page("a/1", "x"))
	if all, err := b.List(t.Context(), "a/"); err == nil {
		t.Errorf("List with a repeating token = %v, want an error", all)
	}
}

func TestEscapeQuery(t *testing.T) {
	query := url.Values{"prefix": {"a b/é+~"}, "list-type": {"2"}, "acl": {""}}
	if got, want := escapeQuery(query), "acl=&list-type=2&prefix=a%20b%2F%C3%A9%2B~"; got != want {
		t.Errorf("escapeQuery = %s, want %s", got, want)
	}
}
