package upstream

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

// continueTimeout is how long a body waits for 100 Continue, which some services never send. It is
// shorter than the one second that curl and Go's HTTP client wait before they send the body anyway.
const continueTimeout = 500 * time.Millisecond

var errBodyUnwanted = errors.New("upstream: the service does not want the request body")

// A heldBody is the body of a request with "Expect: 100-continue" (RFC 9110, section 10.1.1). Its
// first Read waits until the service asks for the body, or until continueTimeout has passed.
type heldBody struct {
	io.ReadCloser
	wanted   chan bool // receives whether the service wants the body; see setWanted
	released bool
}

// holdBody returns a copy of r whose body is a heldBody, together with that body. If r does not
// expect 100 Continue, holdBody returns r unchanged and a nil heldBody.
func holdBody(r *http.Request) (*http.Request, *heldBody) {
	expect := r.Header["Expect"]
	if !hasBody(r) || len(expect) == 0 || !strings.EqualFold(expect[0], "100-continue") {
		return r, nil
	}
	held := &heldBody{ReadCloser: r.Body, wanted: make(chan bool, 1)}
	clone := *r // a RoundTripper must not modify its request
	clone.Body = held
	return &clone, held
}

// Read implements io.Reader. It fails without reading if the service does not want the body.
func (b *heldBody) Read(p []byte) (int, error) {
	if !b.released {
		select {
		case wanted := <-b.wanted:
			if !wanted {
				return 0, errBodyUnwanted
			}
		case <-time.After(continueTimeout):
		}
		b.released = true
	}
	return b.ReadCloser.Read(p)
}

// setWanted ends the wait of the first Read, which then either reads the body or fails. Only the
// first call has an effect. b may be nil.
func (b *heldBody) setWanted(wanted bool) {
	if b == nil {
		return
	}
	select {
	case b.wanted <- wanted:
	default:
	}
}

// wantsBody reports whether a response asks for the request body. Besides 100 Continue, that
// includes a 2xx response, because a service that ignores Expect may start its response first and
// then read the body.
func wantsBody(response *http.Response) bool {
	isSuccess := 200 <= response.StatusCode && response.StatusCode < 300
	return response.StatusCode == http.StatusContinue || isSuccess && !response.Close
}

func hasBody(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody }
