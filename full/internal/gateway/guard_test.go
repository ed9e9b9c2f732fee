package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"dongne/full/internal/edge"
)

// A request that two servers could parse differently gets a problem response, and reaches no
// service.
func TestGuardRejectsAmbiguousRequests(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
			t.Errorf("the service received %q, want no request", r.RequestURI)
		}))
		for request, code := range map[string]string{
			requestHead("GET /chat/a%2Fb"):    "path-encoded-slash",
			requestHead("GET /chat/%2e%2e/x"): "path-dot-segment",
			requestHead("GET /chat/../x"):     "path-dot-segment",
			requestHead("GET /chat//x"):       "path-empty-segment",
			requestHead("GET /chat/%00"):      "path-control",
			requestHead(`GET /chat/a\b`):      "path-backslash",
			requestHead("GET /chat/%252e"):    "path-double-encoding",
			requestHead("GET /chat/%zz"):      "bad-target",

			requestHead("POST /chat/", "Content-Length: 1", "Transfer-Encoding: chunked"): "length-and-encoding",

			requestHead("POST /chat/", "Content-Length: 1", "Content-Length: 1"): "duplicate-content-length",
			requestHead("GET /chat/", "Authorization: a", "Authorization: b"):    "duplicate-authorization",

			"POST /chat/ HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n": "transfer-encoding-in-http10",
			requestHead("GET /chat/", "A: b", " c"):                      "obs-fold",
			requestHead("GET /chat/", "Edge-Refused: obs-fold"):          "reserved-field",
			"GET /chat/ HTTP/1.1\r\n\r\n":                                "missing-host",
		} {
			reply := g.sendRaw(request).readReply().WantProblem(400, code)
			if strings.HasPrefix(request, "POST") {
				reply.WantText(notApplied)
			}
		}
		g.sendRaw(requestHead("GET /chat/?q=자전거")).readReply().WantProblem(400, "bad-target").
			WantText("use -G --data-urlencode")
		g.sendRaw(requestHead("GET /chat/", "Expect: miracles")).readReply().WantProblem(417, "bad-expect")
		for _, request := range []string{"CONNECT localhost:1", "TRACE /chat/"} {
			g.sendRaw(requestHead(request)).readReply().WantProblem(405, "method-not-allowed").
				WantHeader("Allow", edge.Allow)
		}
	})
}

// A client cannot set the headers that carry its identity or address.
func TestGuardStripsForgedHeaders(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, headerEchoService(t))
		forged := []string{
			"X-User: root", "X-Auth-Request-User: root", "X-Auth-Request-Email: root@example",
			"X-Auth-Request-Groups: admin", "X-Forwarded-For: 6.6.6.6",
			"X-Forwarded-Proto: https", "X-Forwarded-Host: evil", "X-Real-Ip: 6.6.6.6",
			"Forwarded: for=6.6.6.6", "X_user: root", "Remote-User: root",
			"X-Original-Url: /admin", "X-Http-Method-Override: DELETE", "Upgrade: h2c",
			"Http2-Settings: AAAA", "Connection: Upgrade, HTTP2-Settings", "Keep: this",
		}
		g.sendRaw(requestHead("GET /chat/", forged...)).readReply().WantBody("Keep: this\r\n" + forwardedHeaders)
		bearer := "Authorization: " + t.auth.bearer("minji", "admin")
		g.sendRaw(requestHead("GET /chat/", append(forged, bearer)...)).readReply().
			WantBody(bearer + "\r\nKeep: this\r\nX-Auth-Request-User: minji\r\n" + forwardedHeaders)
	})
}

// A failover upstream gets the caller's identity and credentials only if the route sets
// fallback_identity.
func TestFailoverUpstreamGetsNoIdentity(t *testing.T) {
	simulate(t, func(t *testWorld) {
		fallback := headerEchoService(t).String()
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": headerEchoService(t), "pay": headerEchoService(t)},
			routes: `{"routes":{
				"chat":{"fallback":"` + fallback + `"},
				"pay":{"fallback":"` + fallback + `","fallback_identity":true}}}`,
		})
		bearer := t.auth.bearer("minji")
		identified := "Authorization: " + bearer +
			"\r\nCookie: a=b\r\nKeep: this\r\nX-Auth-Request-User: minji\r\n" + forwardedHeaders
		anonymous := "Keep: this\r\n" + forwardedHeaders
		for _, c := range []struct{ route, change, want string }{
			{"chat", `{"mode":"on"}`, identified},
			{"chat", `{"mode":"over"}`, anonymous},
			{"chat", `{"mode":"over","upstream":"` + fallback + `"}`, anonymous},
			{"pay", `{"mode":"over"}`, identified},
		} {
			g.changeRoute("PUT", c.route+"/switch", c.change)
			for _, body := range []any{nil, io.MultiReader(strings.NewReader("sent as it is read"))} {
				g.Put("/"+c.route+"/", body, "Authorization", bearer, "Cookie", "a=b", "Keep", "this").
					WantBody(c.want)
			}
		}
	})
}

// X-Forwarded-For and X-Forwarded-Proto are used only if they are from a trusted proxy.
func TestGuardTrustsOnlyConfiguredProxies(t *testing.T) {
	// Each case has the value of TRUSTED_PROXIES, the client's X-Forwarded-For and
	// X-Forwarded-Proto, and the headers that the service receives. The client connects from
	// 127.0.0.1.
	for _, c := range []struct{ trusted, forwarded, proto, want string }{
		{"", "6.6.6.6", "https", "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\n"},
		{"10.0.0.0/8", "6.6.6.6", "https", "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\n"},
		{"127.0.0.1", "6.6.6.6", "https", "X-Forwarded-For: 6.6.6.6\r\nX-Forwarded-Proto: https\r\n"},
		{"127.0.0.1, 10.0.0.0/8", "6.6.6.6, 7.7.7.7, 10.1.2.3", "gopher",
			"X-Forwarded-For: 7.7.7.7\r\nX-Forwarded-Proto: http\r\n"},
		{"127.0.0.1", "2001:db8::1", "http", "X-Forwarded-For: 2001:db8::1\r\nX-Forwarded-Proto: http\r\n"},
	} {
		simulate(t, func(t *testWorld) {
			g := startGateway(t, gatewaySetup{
				targets: targets{"chat": headerEchoService(t)}, env: stringMap{"TRUSTED_PROXIES": c.trusted},
			})
			g.Get("/chat/", "X-Forwarded-For", c.forwarded, "X-Forwarded-Proto", c.proto).WantBody(c.want)
		})
	}
}

// The gateway continues a valid trace with its own span, and otherwise starts a new trace (W3C
// Trace Context).
func TestTraceContextIsPropagated(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "%q %q", r.Header["Traceparent"], r.Header["Tracestate"])
		})
		g := startWithChat(t, target)
		const id, parent = "0123456789abcdef0123456789abcdef", "0123456789abcdef"
		for _, c := range []struct {
			header    []string
			continues bool   // the service gets the same trace ID
			state     string // the Tracestate values that the service gets
		}{
			// Valid headers continue the trace. A Traceparent is version-trace-parent-flags.
			{[]string{"Traceparent: 00-" + id + "-" + parent + "-01", "Tracestate: a=1",
				"Tracestate: b=2"}, true, `["a=1,b=2"]`},
			{[]string{"Traceparent: 00-" + id + "-" + parent + "-00"}, true, "[]"},
			// An unknown version is allowed to have more fields.
			{[]string{"Traceparent: cc-" + id + "-" + parent + "-01-more"}, true, "[]"},
			// The version ff is invalid, and so are uppercase digits and IDs of all zeros.
			{[]string{"Traceparent: ff-" + id + "-" + parent + "-01", "Tracestate: a=1"}, false, "[]"},
			{[]string{"Traceparent: 00-" + strings.ToUpper(id) + "-" + parent + "-01"}, false, "[]"},
			{[]string{"Traceparent: 00-" + strings.Repeat("0", 32) + "-" + parent + "-01"}, false, "[]"},
			{[]string{"Traceparent: 00-" + id + "-" + strings.Repeat("0", 16) + "-01"}, false, "[]"},
			// The header is repeated or missing.
			{[]string{"Traceparent: 00-" + id + "-" + parent + "-01",
				"Traceparent: 00-" + id + "-" + parent + "-01"}, false, "[]"},
			{[]string{"Tracestate: a=1"}, false, "[]"},
		} {
			got := g.sendRaw(requestHead("GET /chat/", c.header...)).readReply().Body
			var traceparent, state string
			if _, err := fmt.Sscanf(got, "[%q] %s", &traceparent, &state); err != nil {
				t.Fatalf("%q: cannot parse the trace headers %s that the service received: %v", c.header, got, err)
			}
			// A traceparent has 55 bytes, and bytes 36 to 51 are the parent span's ID.
			hasNewSpan := len(traceparent) == 55 && traceparent[36:52] != parent
			if !hasNewSpan || strings.Contains(traceparent, id) != c.continues || state != c.state {
				t.Errorf("%q: the service received %s; want a new span, the same trace: %v, and the state %s",
					c.header, got, c.continues, c.state)
			}
		}
		// A problem response contains the trace ID, with which the request's log line can be found.
		g.Get("/none", "Traceparent", "00-"+id+"-"+parent+"-01").WantText(`"trace_id":"` + id + `"`)
	})
}
