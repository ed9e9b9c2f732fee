package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// If the service responds during an upload, the client immediately gets the complete response, and
// the request is no longer in flight.
func TestResponseBeforeUploadEnds(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).EnableFullDuplex()
			w.WriteHeader(http.StatusForbidden)
			io.WriteString(w, "no")
		})
		g := startWithChat(t, target)
		g.sendRaw(requestHead("POST /chat/", "Content-Length: 900000") + "some").readReply().Want(403).
			WantBody("no")
		g.wantInFlight(0)
	})
}

// A service's spec sets its body limit, unless ROUTES overrides that limit. The client sends its
// body in the background, so that it still reads the 413 if the gateway stops reading the body.
func TestBodyLimitFromSpec(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := uploadService(t)
		spec := strings.Replace(chatSpec, "info:\n", "info:\n  x-body-bytes-max: 2000000\n", 1)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target, "photos": target, "small": target},
			specs:  stringMap{"photos": spec, "small": spec},
			routes: `{"routes":{"small":{"body_bytes_max":1000}}}`})
		for _, c := range []struct {
			path         string
			size, status int
		}{
			{"/chat/", 1<<20 + 1, 413},
			{"/photos/", 1_500_000, 200},
			{"/photos/", 2_000_001, 413},
			{"/small/", 1001, 413},
		} {
			conn := g.sendRaw(requestHead("POST "+c.path, fmt.Sprint("Content-Length: ", c.size)))
			go conn.send(strings.Repeat("x", c.size))
			conn.wantResponse(c.status)
		}
	})
}
