package gateway

import (
	"io"
	"net/http"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"
)

func plainHTTP2() *http.Protocols {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	return protocols
}

// startWithGRPC runs a gateway with a gRPC route to a server that accepts only HTTP/2. extraFields
// is appended to the route's JSON fields, so it must be empty or start with a comma.
func startWithGRPC(t *testWorld, extraFields string, handler http.HandlerFunc) *testGateway {
	listener := t.network.Listen()
	server := &http.Server{Handler: handler, Protocols: plainHTTP2()}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	routes := `{"routes":{"calls":{"upstream":"http://` + listener.Addr().String() + `",` +
		`"path":"/","grpc":true,"pass_token":false` + extraFields + `}}}`
	return startGateway(t, gatewaySetup{routes: routes})
}

// startCall starts a gRPC call over plain HTTP/2, and sends firstBytes as the start of the request
// body. Once the response header has arrived, it returns the response and a writer for the rest of
// the request body. An empty token makes the call anonymous.
func (g *testGateway) startCall(token, firstBytes string) (*http.Response, *io.PipeWriter) {
	g.t.Helper()
	body, send := io.Pipe()
	g.t.Cleanup(func() { send.Close() })
	go io.WriteString(send, firstBytes)
	r, _ := http.NewRequest("POST", "http://"+g.addr+"/test.Service/Method", body)
	r.Header.Set("Content-Type", "application/grpc")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{DialContext: g.t.dial, Protocols: plainHTTP2()}
	g.t.Cleanup(transport.CloseIdleConnections)
	response, err := transport.RoundTrip(r)
	check(g.t, err)
	g.t.Cleanup(func() { response.Body.Close() })
	return response, send
}

// echoStream returns each byte of the request as it arrives, and then the status OK.
func echoStream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/grpc")
	var b [1]byte
	for {
		if _, err := io.ReadFull(r.Body, b[:]); err != nil {
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			return
		}
		w.Write(b[:])
		http.NewResponseController(w).Flush()
	}
}

// wantGRPCStatus reads the rest of a response, and checks the status in its header or trailers.
func wantGRPCStatus(t *testWorld, response *http.Response, want string) {
	t.Helper()
	_, err := io.Copy(io.Discard, response.Body)
	got := response.Header.Get("Grpc-Status") + response.Trailer.Get("Grpc-Status")
	if err != nil || response.StatusCode != 200 || got != want {
		t.Errorf("the call ends with HTTP %d, gRPC status %q and error %v; want 200, %q and nil",
			response.StatusCode, got, err, want)
	}
}

func TestQuietGRPCStreamStaysOpen(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithGRPC(t, "", func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(time.Hour) // a server sends its header with the first message
			echoStream(w, r)
		})
		response, send := g.startCall("", "a")
		wantRead(t, response.Body, "a")
		advanceTime(3 * time.Hour)
		io.WriteString(send, "b")
		wantRead(t, response.Body, "b")
		send.Close()
		wantGRPCStatus(t, response, "0") // OK
	})
}

func TestGRPCRouteKeepsItsOwnLimits(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithGRPC(t, `,"body_bytes_max":2`, echoStream)
		response, send := g.startCall("", "a")
		go io.WriteString(send, "bc")
		wantGRPCStatus(t, response, "8") // RESOURCE_EXHAUSTED
	})
	simulate(t, func(t *testWorld) {
		g := startWithGRPC(t, `,"timeout":"2s"`, func(w http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
		})
		g.Post("/test.Service/Method", "a").WantProblem(504, "service-down")
	})
}

// The gateway cannot check the owner of a token without a session after the token has expired, so
// it ends the stream at that time.
func TestGRPCStreamEndsWithServiceToken(t *testing.T) {
	simulate(t, func(t *testWorld) {
		ended := make(chan bool, 1)
		g := startWithGRPC(t, "", func(w http.ResponseWriter, r *http.Request) {
			echoStream(w, r)
			ended <- true
		})
		claims := t.auth.claimsOf(t.auth.mint("billing", time.Minute))
		claims.Session = ""
		response, _ := g.startCall(t.auth.signClaims(claims), "a")
		wantGRPCStatus(t, response, "16") // UNAUTHENTICATED
		testwait.Receive(t, "the end of the upstream's call", ended)
	})
}

func TestShutdownEndsQuietGRPCStream(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithGRPC(t, "", echoStream)
		response, _ := g.startCall("", "a")
		g.stop()
		wantGRPCStatus(t, response, "14") // UNAVAILABLE
	})
}
