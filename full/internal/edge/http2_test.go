package edge

import (
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// startHTTP2Server starts a server that also accepts HTTP/2 without TLS.
func startHTTP2Server(t *testing.T) *testServer {
	srv := newTestServer()
	srv.server.ReadHeaderTimeout = 5 * time.Second
	srv.server.Protocols = new(http.Protocols)
	srv.server.Protocols.SetHTTP1(true)
	srv.server.Protocols.SetUnencryptedHTTP2(true)
	return srv.start(t, Listener)
}

// The frame types and flags of RFC 9113, section 6.
const (
	frameData      = 0
	frameHeaders   = 1
	frameReset     = 3
	frameSettings  = 4
	flagEndStream  = 1
	flagEndHeaders = 4
)

func encodeFrame(kind, flags, stream byte, payload []byte) string {
	// The header has the length (3 bytes), the type, the flags and the stream ID (4 bytes).
	header := []byte{0, byte(len(payload) >> 8), byte(len(payload)), kind, flags, 0, 0, 0, stream}
	return string(header) + string(payload)
}

// encodeHTTP2 returns the bytes that a client sends on a new connection for one request. It exists
// because net/http's client would refuse to send invalid requests. Each header field is encoded as
// a "literal without indexing" (RFC 7541, section 6.2.2). Its name and value must each be shorter
// than 127 bytes, so that their lengths fit in one byte.
func encodeHTTP2(method, target, host string, fields ...string) string {
	pseudo := []string{":method: " + method, ":path: " + target, ":authority: " + host, ":scheme: http"}
	var block []byte
	for _, field := range append(pseudo, fields...) {
		name, value, _ := strings.Cut(field, ": ")
		block = append(block, 0) // a literal without indexing, with a new name
		block = append(block, byte(len(name)))
		block = append(block, name...)
		block = append(block, byte(len(value)))
		block = append(block, value...)
	}
	const connectionID, streamID = 0, 1 // stream 0 is the connection itself
	return preface + encodeFrame(frameSettings, 0, connectionID, nil) +
		encodeFrame(frameHeaders, flagEndStream|flagEndHeaders, streamID, block)
}

// streamReset is the result of readHTTP2Body if the server resets the stream.
const streamReset = "RST_STREAM"

// readHTTP2Body returns the payload of the first DATA frame, or streamReset.
func readHTTP2Body(t *testing.T, conn net.Conn) string {
	t.Helper()
	for {
		var header [9]byte
		if _, err := io.ReadFull(conn, header[:]); err != nil {
			t.Fatalf("read a frame header: %v", err)
		}
		// The first 3 bytes of the header are the length, and the fourth is the type.
		payload := make([]byte, binary.BigEndian.Uint32(header[:])>>8)
		if _, err := io.ReadFull(conn, payload); err != nil {
			t.Fatalf("read a frame: %v", err)
		}
		switch header[3] {
		case frameData:
			return string(payload)
		case frameReset:
			return streamReset
		}
	}
}

// The same request gets the same response over HTTP/1.1 and HTTP/2.
func TestHTTP2GetsSameChecks(t *testing.T) {
	const served = `{"Method":"GET","Target":"/a?b","Host":"a","Body":""}`
	for _, c := range []struct {
		// want is the response body: the echoed request, or the code of the rejection.
		want, method, target, host string
		fields                     []string
	}{
		{served, "GET", "/a?b", "a", nil},
		{served, "GET", "/a?b", "a", slices.Repeat([]string{"x: y"}, maxFields-1)},
		{"too-many-fields", "GET", "/", "a", slices.Repeat([]string{"x: y"}, maxFields)},
		{"bad-method", "get", "/", "a", nil},
		{"method-not-allowed", "TRACE", "/", "a", nil},
		{"bad-request-line", "GET /admin", "/", "a", nil},
		{"bad-request-line", "GET", "/?a HTTP/1.0", "a", nil},
		{"bad-target", "GET", "/a#b", "a", nil},
		{"bad-target", "GET", "/?한", "a", nil},
		{"bad-target", "GET", "*", "a", nil},
		{"bad-host", "GET", "/", "a/b", nil},
		{"duplicate-host", "GET", "/", "a", []string{"host: b"}},
		{"bad-content-length", "POST", "/", "a", []string{"content-length: +0"}},
		{"duplicate-authorization", "GET", "/", "a", []string{"authorization: a", "authorization: b"}},
		{"duplicate-field", "PUT", "/", "a", []string{"if-match: a", "if-match: b"}},
		{"bad-expect", "POST", "/", "a", []string{"expect: more"}},
		{"bad-trailer", "POST", "/", "a", []string{"trailer: authorization"}},
		{"reserved-field", "GET", "/", "a", []string{"edge-refused: forged"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // wait until the rejected connections stop lingering
			srv := startHTTP2Server(t)
			lines := []string{c.method + " " + c.target + " HTTP/1.1", "Host: " + c.host}
			lines = append(lines, c.fields...)
			_, _, http1 := readResponses(t, srv.dialAndFinish(t, strings.Join(lines, "\r\n")+"\r\n\r\n"))
			http2 := readHTTP2Body(t, srv.dial(t, encodeHTTP2(c.method, c.target, c.host, c.fields...)))
			if http1 != c.want+"\n" || http2 != c.want+"\n" {
				t.Errorf("%q: HTTP/1.1 gets %q and HTTP/2 gets %q, want %q", lines, http1, http2, c.want)
			}
		})
	}
}

// net/http handles these requests before the checks can see the mistake.
func TestHTTP2ChecksSharedWithNetHTTP(t *testing.T) {
	const served = `{"Method":"POST","Target":"/","Host":"a","Body":""}` + "\n"
	for _, c := range []struct {
		target string
		fields []string
		want   string
	}{
		{"http://b/", nil, streamReset},
		{"/", []string{"content-length: 0", "content-length: 5"}, streamReset},
		// Equal lengths are merged, which RFC 9110, section 8.6, allows.
		{"/", []string{"content-length: 0", "content-length: 0"}, served},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // wait until the rejected connections stop lingering
			request := encodeHTTP2("POST", c.target, "a", c.fields...)
			got := readHTTP2Body(t, startHTTP2Server(t).dial(t, request))
			if got != c.want {
				t.Errorf("POST %s with %q gets %q, want %q", c.target, c.fields, got, c.want)
			}
		})
	}
}

// dialAndFinish is like dial, but then closes the sending side.
func (srv *testServer) dialAndFinish(t *testing.T, data string) net.Conn {
	conn := srv.dial(t, data)
	conn.(interface{ CloseWrite() error }).CloseWrite()
	return conn
}

// RFC 9113, section 8.3.1, lets a client repeat :authority in Host.
func TestHTTP2MayRepeatAuthorityInHost(t *testing.T) {
	r := &http.Request{ProtoMajor: 2, Method: "GET", RequestURI: "/", Host: "a",
		Header: http.Header{"Host": {"a"}}}
	if got := RejectionReason(r); got != nil {
		t.Errorf("RejectionReason = %v, want nil", got)
	}
}

func TestPrefaceIsRecognizedOnlyAtConnectionStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // wait until the rejected connections stop lingering
		srv := startHTTP2Server(t)
		request := encodeHTTP2("GET", "/", "a")
		conn := srv.dial(t, "")
		for i := range len(request) {
			io.WriteString(conn, request[i:i+1])
			synctest.Wait()
		}
		if got := readHTTP2Body(t, conn); !strings.Contains(got, `"Method":"GET"`) {
			t.Errorf("a request that arrives byte by byte gets %q, want it served", got)
		}
		// A preface after another request, or a corrupted preface, is parsed as HTTP/1.1, where the
		// target "*" is invalid.
		for _, data := range []string{firstRequest + request, strings.Replace(request, "SM", "XX", 1)} {
			if _, _, got := readResponses(t, srv.dial(t, data)); got != "bad-target\n" {
				t.Errorf("%q gets %q, want bad-target", data, got)
			}
		}
	})
}

// A browser opens connections before it needs them. If the header timeout expires before such a
// connection has sent a complete head, the server must close the connection. It must not serve a
// later request, because net/http has already canceled that request's context.
func TestHeaderTimeoutBeforeProtocolIsKnown(t *testing.T) {
	const request = "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	for _, sent := range []int{0, len("P"), len("POST / HTTP/1.1\r\n")} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute)
			srv := startHTTP2Server(t)
			conn := srv.dial(t, request[:sent])
			time.Sleep(srv.server.ReadHeaderTimeout + time.Second)
			io.WriteString(conn, request[sent:])
			synctest.Wait()
			if received, _ := srv.recorded(); len(received) > 0 {
				t.Errorf("after %q and the header timeout, the handler got %v, want no request",
					request[:sent], received)
			}
		})
	}
}
