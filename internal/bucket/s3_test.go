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

// script answers each request by the next line and notes what was asked. It stands in for the network, so that time can be
// virtual.
type script struct {
	answers []func(q *http.Request) (*http.Response, error)
	asked   []string
}

func (s *script) RoundTrip(q *http.Request) (*http.Response, error) {
	s.asked = append(s.asked, strings.TrimSpace(q.Method+" "+q.Header.Get("Range")))
	next := s.answers[min(len(s.asked), len(s.answers))-1]
	return next(q)
}

func answering(status int, body string, header ...string) func(*http.Request) (*http.Response, error) {
	return func(*http.Request) (*http.Response, error) {
		r := &http.Response{StatusCode: status, Header: http.Header{}, ContentLength: int64(len(body))}
		r.Body = io.NopCloser(strings.NewReader(body))
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		return r, nil
	}
}

func reset(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF }

func hang(q *http.Request) (*http.Response, error) {
	<-q.Context().Done()
	return nil, q.Context().Err()
}

// scripted is an S3 bucket on a script.
func scripted(t *testing.T, answers ...func(*http.Request) (*http.Response, error)) (*s3, *script) {
	b := opened(t, "s3://logs?endpoint=http://s3.test", "", func(name string) string { return name }).(*s3)
	b.unique = func() uint64 { return 7 }
	network := &script{answers: answers}
	b.client = &http.Client{Transport: network}
	return b, network
}

var (
	busy    = answering(503, "<Error><Code>SlowDown</Code></Error>")
	refused = answering(412, "<Error><Code>PreconditionFailed</Code></Error>")
	absent  = answering(404, "<Error><Code>NoSuchKey</Code></Error>")
	stored  = answering(200, "", "ETag", `"new"`)
)

// A Put that is repeated finds its own work instead of what its condition wants.
func TestPutInDoubt(t *testing.T) {
	range1 := "GET bytes=0-0"
	ours := answering(206, "x", "ETag", `"new"`, writeHeader, "7")
	theirs := answering(206, "x", "ETag", `"other"`, writeHeader, "8")
	for name, c := range map[string]struct {
		answers []func(*http.Request) (*http.Response, error)
		asked   string
		tag     string
		refused bool // ErrPrecondition, which says that nothing was written
	}{
		"refused":                          {answers: slice(refused), asked: "PUT", refused: true},
		"refused after it was too much":    {answers: slice(answering(429, ""), refused), asked: "PUT,PUT", refused: true},
		"a race":                           {answers: slice(answering(409, ""), stored), asked: "PUT,PUT", tag: `"new"`},
		"a race for ever":                  {answers: slice(answering(409, "")), asked: "PUT" + strings.Repeat(",PUT", triesMax-1), refused: true},
		"lost answer, ours is there":       {answers: slice(reset, refused, ours), asked: "PUT,PUT," + range1, tag: `"new"`},
		"no answer, another's is there":    {answers: slice(hang, refused, theirs), asked: "PUT,PUT," + range1},
		"error of a server, nothing there": {answers: slice(busy, refused, absent), asked: "PUT,PUT," + range1},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, network := scripted(t, c.answers...)
			tag, err := b.Put(t.Context(), "a", []byte("x"), When{Tag: `"old"`})
			if tag != c.tag || (err == nil) != (c.tag != "") || errors.Is(err, ErrPrecondition) != c.refused {
				t.Errorf("%s: Put = %q, %v", name, tag, err)
			}
			if got := strings.Join(network.asked, ","); got != c.asked {
				t.Errorf("%s: asked %s, want %s", name, got, c.asked)
			}
		})
	}
}

func slice(answers ...func(*http.Request) (*http.Response, error)) []func(*http.Request) (*http.Response, error) {
	return answers
}

func TestGetChecksTheAnswer(t *testing.T) {
	right := answering(206, "23456", "Content-Range", "bytes 2-6/10")
	for name, wrong := range map[string]func(*http.Request) (*http.Response, error){
		"another range":      answering(206, "34567", "Content-Range", "bytes 3-7/10"),
		"fewer bytes":        answering(206, "234", "Content-Range", "bytes 2-4/10"),
		"fewer than it says": answering(206, "234", "Content-Range", "bytes 2-6/10"),
		"no range":           answering(206, "23456"),
		"everything":         answering(200, "0123456789"),
		"no length": func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: 200, ContentLength: -1, Body: http.NoBody}, nil
		},
		"an end in the middle": func(q *http.Request) (*http.Response, error) {
			r, err := right(q)
			r.Body = io.NopCloser(strings.NewReader("23"))
			return r, err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, network := scripted(t, wrong, right)
			if data, _, err := b.Get(t.Context(), "a", 2, 5); string(data) != "23456" || err != nil || len(network.asked) != 2 {
				t.Errorf("%s, and then the right answer: Get = %q, %v after %q", name, data, err, network.asked)
			}
			b, _ = scripted(t, wrong)
			if data, _, err := b.Get(t.Context(), "a", 2, 5); err == nil {
				t.Errorf("%s: Get = %q", name, data)
			}
		})
	}
}

func TestRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		b, network := scripted(t, hang)
		b.jitter = func() float64 { return 0.5 }
		_, _, err := b.Get(t.Context(), "a", 0, -1)
		want := triesMax*timeoutDefault + pauseMin*(1<<(triesMax-1)-1)
		if took := time.Since(began); !errors.Is(err, errTimeout) || len(network.asked) != triesMax || took != want {
			t.Errorf("Get without an answer = %v after %d attempts and %v, want %d and %v", err, len(network.asked), took, triesMax, want)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began = time.Now()
		if _, _, err := b.Get(ctx, "a", 0, -1); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("Get with 1 s = %v after %v", err, time.Since(began))
		}

		denied := "<Error><Code>AccessDenied</Code><Message>not yours</Message></Error>"
		b, network = scripted(t, answering(403, denied))
		_, _, err = b.Get(t.Context(), "a", 0, -1)
		if err == nil || !strings.Contains(err.Error(), "403 AccessDenied: not yours") || len(network.asked) != 1 {
			t.Errorf("Get that is not allowed = %v after %d attempts, want S3's words after 1", err, len(network.asked))
		}
		b, _ = scripted(t, answering(404, "<html>no such page</html>"))
		if _, _, err := b.Get(t.Context(), "a", 0, -1); err == nil || errors.Is(err, ErrAbsent) {
			t.Errorf("a 404 that is not S3's = %v, which must not be ErrAbsent", err)
		}
	})
}

func TestListPages(t *testing.T) {
	page := func(key, next string) func(*http.Request) (*http.Response, error) {
		return answering(200, fmt.Sprintf(`<ListBucketResult>
			<IsTruncated>%t</IsTruncated><NextContinuationToken>%s</NextContinuationToken>
			<Contents><Key>%s</Key><Size>3</Size><LastModified>2024-01-02T03:04:05.000Z</LastModified></Contents>
			</ListBucketResult>`, next != "", next, key))
	}
	b, network := scripted(t, page("a/1", "x"), page("a/2", "y"), page("a/3", ""))
	if all, err := b.List(t.Context(), "a/"); len(all) != 3 || err != nil || len(network.asked) != 3 {
		t.Errorf("List of 3 pages = %v, %v", all, err)
	}
	b, _ = scripted(t, page("a/1", "x"))
	if all, err := b.List(t.Context(), "a/"); err == nil {
		t.Errorf("List that never ends = %v", all)
	}
}

func TestEscapeQuery(t *testing.T) {
	query := url.Values{"prefix": {"a b/é+~"}, "list-type": {"2"}, "acl": {""}}
	if got, want := escapeQuery(query), "acl=&list-type=2&prefix=a%20b%2F%C3%A9%2B~"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
