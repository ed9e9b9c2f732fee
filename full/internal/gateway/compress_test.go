package gateway

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Only text is compressed, and only if the client accepts gzip. ETag and Vary distinguish the
// compressed response from the plain one. The upstream sets the response headers that the query
// specifies, and echoes the request's If-* headers in the response header Seen.
func TestGzipNegotiation(t *testing.T) {
	simulate(t, func(t *testWorld) {
		long := strings.Repeat("some text ", 5000)
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			q := r.URL.Query()
			for name := range q {
				w.Header().Set(name, q.Get(name))
			}
			w.Header().Set("Seen", r.Header.Get("If-Match")+r.Header.Get("If-None-Match")+r.Header.Get("If-Range"))
			switch {
			case r.Header.Get("If-None-Match") != "" && r.Header.Get("If-None-Match") == q.Get("Etag"):
				w.WriteHeader(http.StatusNotModified)
			case r.URL.Path == "/short":
				io.WriteString(w, "short")
			case r.URL.Path == "/long":
				io.WriteString(w, long)
			case r.URL.Path == "/page":
				w.Header().Set("Content-Length", "1030")
				io.WriteString(w, long[:1030])
			}
		})
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target, "plain": target},
			routes: `{"defaults":{"rates":[]},"routes":{"plain":{"compress":false}}}`})
		const page, acceptGzip = "/chat/page?Content-Type=text/html", "br, GZIP;q=0.5"
		for _, c := range []struct {
			path, accept string // the request's path and Accept-Encoding
			condition    string // an If-* request header

			zipped bool   // the response is compressed
			vary   bool   // the response has "Vary: Accept-Encoding"
			tag    string // the response's ETag
			seen   string // the condition's ETag as the upstream received it
		}{
			{path: page, accept: acceptGzip, zipped: true, vary: true},
			{path: "/chat/long?Content-Type=application/geo%2Bjson", accept: acceptGzip,
				zipped: true, vary: true},
			{path: page, accept: "*", zipped: true, vary: true},
			{path: page, accept: "gzip;q=0, *", vary: true},
			{path: page, accept: "br", vary: true},
			{path: "/chat/short?Content-Type=text/html", accept: acceptGzip},
			{path: "/chat/long?Content-Type=image/png", accept: acceptGzip},
			{path: page + "&Content-Encoding=br", accept: acceptGzip},
			{path: page + "&Cache-Control=no-transform,max-age%3D1", accept: acceptGzip},
			{path: "/plain/page?Content-Type=text/html", accept: acceptGzip},
			{
				path: page + `&Etag="v7"&Vary=accept-encoding`, accept: acceptGzip,
				zipped: true, vary: true, tag: `"v7~gzip"`,
			},
			{path: page + `&Etag=W/"v7"`, accept: acceptGzip, zipped: true, vary: true, tag: `W/"v7"`},
			{path: page + `&Etag="v7"`, accept: "identity", vary: true, tag: `"v7"`},
			{ // 304 Not Modified
				path: page + `&Etag="v7"`, accept: acceptGzip, condition: `If-None-Match: "v7~gzip"`,
				vary: true, tag: `"v7~gzip"`, seen: `"v7"`,
			},
			{ // 304 Not Modified
				path: page + `&Etag="v7"`, accept: acceptGzip, condition: `If-None-Match: "v7"`,
				tag: `"v7"`, seen: `"v7"`,
			},
			{
				path: page + `&Etag="v8"`, accept: acceptGzip, condition: `If-Match: "v7~gzip"`,
				zipped: true, vary: true, tag: `"v8~gzip"`, seen: `"v7"`,
			},
			{
				path: page + `&Etag="v7"`, accept: acceptGzip, condition: `If-Range: "v7~gzip"`,
				zipped: true, vary: true, tag: `"v7~gzip"`, seen: `"v7~gzip"`,
			},
		} {
			name, value, _ := strings.Cut(c.condition, ": ")
			client := g.With("Accept-Encoding", c.accept, name, value)
			reply := client.Get(c.path)
			h, body := reply.Header, reply.Body
			zipped := h.Get("Content-Encoding") == "gzip"
			vary := len(h["Vary"]) == 1 && strings.EqualFold(h.Get("Vary"), "Accept-Encoding")
			if zipped != c.zipped || vary != c.vary || h.Get("Etag") != c.tag || h.Get("Seen") != c.seen {
				t.Errorf("GET %s with %q and %q: got %d %v, want gzip %v, Vary %v, ETag %q, Seen %q",
					c.path, c.accept, c.condition, reply.Status, h, c.zipped, c.vary, c.tag, c.seen)
			}
			if zipped {
				z, err := gzip.NewReader(strings.NewReader(body))
				check(t, err)
				plain, err := io.ReadAll(z)
				isOriginal := strings.HasPrefix(long, string(plain)) && len(plain) >= minGzipBytes
				if err != nil || !isOriginal || len(body) > len(plain)/2 {
					t.Errorf("%s: %d bytes decompress to %d with error %v, "+
						"want the original text at twice the size or more", c.path, len(body), len(plain), err)
				}
			}
			got := client.Do("HEAD", c.path, nil).Header
			headIsZipped := got.Get("Content-Encoding") == "gzip" && got.Get("Content-Length") == ""
			if got.Get("Etag") != h.Get("Etag") || zipped && !headIsZipped {
				t.Errorf("HEAD %s: header = %v, want the same encoding and ETag as GET: %v", c.path, got, h)
			}
		}
	})
}

// The client can read each piece as soon as the service flushes it, although the response is
// compressed.
func TestCompressedResponseIsStreamed(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/plain")
			for i := range 3 {
				fmt.Fprint(w, i)
				http.NewResponseController(w).Flush()
				time.Sleep(time.Second)
			}
		}))
		start := time.Now()
		z, err := gzip.NewReader(g.Open("GET", "/chat/", nil, "Accept-Encoding", "gzip").Body)
		check(t, err)
		for i := range 3 {
			wantRead(t, z, fmt.Sprint(i))
			if after := time.Since(start); after != time.Duration(i)*time.Second {
				t.Errorf("piece %d arrived after %v, want %d s", i, after, i)
			}
		}
		wantEnd(t, z, nil)
	})
}
