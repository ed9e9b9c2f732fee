package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The client gets the header and the start of the body without waiting for the rest.
func TestPartialResponseIsFlushed(t *testing.T) {
	for _, first := range []string{"", "12345"} {
		simulate(t, func(t *testWorld) {
			rest, proceed := "1234567890"[len(first):], make(chan bool)
			g := startWithChat(t, rawService(t, func(c rawConn, _ *http.Request) {
				c.send("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n" + first)
				<-proceed
				c.send(rest)
			}))
			body := g.sendRaw(requestHead("GET /chat/")).wantResponse(200).Body
			wantRead(t, body, first)
			close(proceed)
			wantRead(t, body, rest)
		})
	}
}

func TestRemoveHopByHop(t *testing.T) {
	h := http.Header{"Connection": {"close, x-hop", " X-Other ,"}, "X-Hop": {"1"}, "X-Other": {"1"},
		"Te": {"trailers"}, "Upgrade": {"h2c"}, "Keep-Alive": {"1"},
		"Transfer-Encoding": {"chunked"}, "Trailer": {"Sum"}, "Proxy-Authorization": {"x"},
		"Proxy-Authenticate": {"x"}, "Proxy-Connection": {"x"},
		"Authorization": {"Bearer x"}, "X-Hopping": {"1"}}
	removeHopByHop(h)
	if diff := cmp.Diff(http.Header{"Authorization": {"Bearer x"}, "X-Hopping": {"1"}}, h); diff != "" {
		t.Errorf("removeHopByHop (-want +got):\n%s", diff)
	}
}

func TestAddHeadersDoesNotAppendInPlace(t *testing.T) {
	old := []string{"a", "spare"}[:1] // "spare" is in the unused capacity
	from := http.Header{"Vary": {"b"}, "X": {"c"}}
	h := http.Header{"Vary": old}
	addHeaders(h, from)
	if diff := cmp.Diff(http.Header{"Vary": {"a", "b"}, "X": {"c"}}, h); diff != "" {
		t.Errorf("addHeaders (-want +got):\n%s", diff)
	}
	if old[:2][1] != "spare" {
		t.Error("addHeaders wrote into the spare capacity of the existing slice, want a copy")
	}
}

// The relay's fast path produces the same output as the slow path, and unusual lines take the slow
// path.
func TestRelayFastPath(t *testing.T) {
	for _, line := range []string{`{"time":"x","msg":"request","user":"민지"}`, `{"a":1}`} {
		fast, _ := relayOutput(line + "\n")
		// A space after the opening brace forces the slow path.
		slow, _ := relayOutput(" " + strings.Replace(line, `{"`, `{ "`, 1) + "\n")
		if !new(Relay).isOrdinaryJSON([]byte(line)) || fast != strings.Replace(slow, `, "`, `,"`, 1) {
			t.Errorf("%s: isOrdinaryJSON = %v, output = %q; want true and %q",
				line, new(Relay).isOrdinaryJSON([]byte(line)), fast, slow)
		}
	}
	for _, line := range []string{
		`{}`, `{"service":"x"}`, `{"s\u0065rvice":"x"}`, `{"msg":"listening","addr":"x"}`, `{"a":1`,
		`{"a":1}}`, `["a"]`, `text`, "{\"a\":\"\xff\"}", ``,
	} {
		if new(Relay).isOrdinaryJSON([]byte(line)) {
			t.Errorf("isOrdinaryJSON(%s) = true, want false", line)
		}
	}
}
