package loki

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// socketClient is the client's end of a WebSocket.
type socketClient struct {
	t      *testing.T
	conn   net.Conn
	reader *bufio.Reader
}

func dial(t *testing.T, base, path string) *socketClient {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(base, "http://"))
	testcheck.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	// The key and its hash are the example in RFC 6455, section 1.3.
	const key, hash = "dGhlIHNhbXBsZSBub25jZQ==", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\n\r\n", path, conn.RemoteAddr(), key)
	c := &socketClient{t, conn, bufio.NewReader(conn)}
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil || response.StatusCode != 101 || response.Header.Get("Sec-WebSocket-Accept") != hash {
		t.Fatalf("WebSocket handshake = %v, %+v; want status 101 and the accept hash", err, response)
	}
	return c
}

// send sends a masked frame.
func (c *socketClient) send(opcode byte, text string) {
	c.t.Helper()
	mask := []byte{1, 2, 3, 4}
	frame := []byte{0x80 | opcode, 0x80 | byte(len(text))} // 0x80 sets the FIN bit and the mask bit
	if len(text) > 125 {
		frame = binary.BigEndian.AppendUint16([]byte{0x80 | opcode, 0x80 | 126}, uint16(len(text)))
	}
	frame = append(frame, mask...)
	for i := range len(text) {
		frame = append(frame, text[i]^mask[i%4])
	}
	if _, err := c.conn.Write(frame); err != nil {
		c.t.Fatal(err)
	}
}

// wantFrame reads a frame, and fails the test if it is not the given one.
func (c *socketClient) wantFrame(opcode byte, text string) {
	c.t.Helper()
	head := make([]byte, 2)
	if _, err := io.ReadFull(c.reader, head); err != nil {
		c.t.Fatal(err)
	}
	n := int(head[1])
	if n == 126 {
		extendedLength := make([]byte, 2)
		if _, err := io.ReadFull(c.reader, extendedLength); err != nil {
			c.t.Fatal(err)
		}
		n = int(binary.BigEndian.Uint16(extendedLength))
	}
	payload := make([]byte, n)
	_, err := io.ReadFull(c.reader, payload)
	if err != nil || head[0] != 0x80|opcode || string(payload) != text {
		c.t.Fatalf("read the frame %x %s (%v)\nwant %x %s", head[0], payload, err, 0x80|opcode, text)
	}
}

func tailURL(query string) string { return "/loki/api/v1/tail?query=" + url.QueryEscape(query) }

// TestTailSendsExistingThenNewLines checks that a tail first sends the newest existing lines, and
// then sends each new matching line once.
func TestTailSendsExistingThenNewLines(t *testing.T) {
	server := startServer(t)
	ingestSamples(server)
	c := dial(t, server.URL, tailURL(`{env="prod"} |= "paid"`)+"&limit=1&start=1766000000")
	c.wantFrame(frameText,
		`{"streams":[{"stream":{"app":"shop","detected_level":"unknown","env":"prod","order":"3"},"values":[["1766000120000000000","order 3 paid by card"]]}]}`)
	for _, text := range []string{"order 4 refused", "order 5 paid"} {
		push := `{"streams":[{"stream":{"app":"shop","env":"prod"},"values":[["1766003600000000000","` + text + `"]]}]}`
		server.Post("/loki/api/v1/push", push).Want(204)
	}
	c.wantFrame(frameText,
		`{"streams":[{"stream":{"app":"shop","detected_level":"unknown","env":"prod"},"values":[["1766003600000000000","order 5 paid"]]}]}`)
	c.send(framePing, "are you there?")
	c.wantFrame(framePong, "are you there?")
	c.send(frameText, strings.Repeat("is ignored ...", 20))
	const normalStatus = "\x03\xe8" // the close status 1000, in big-endian bytes
	c.send(frameClose, normalStatus)
	c.wantFrame(frameClose, normalStatus)
	if _, err := c.reader.ReadByte(); err != io.EOF {
		t.Errorf("reading after the close frame returned %v, want io.EOF", err)
	}
}

// TestTailReportsErrors checks that a failure closes the socket with the reason.
func TestTailReportsErrors(t *testing.T) {
	server := startServer(t, func(s *server) { s.maxRequestBytes = 1 })
	ingestSamples(server)
	c := dial(t, server.URL, tailURL(`{}`))
	frame, err := io.ReadAll(c.reader)
	const errorStatus = "\x03\xf3" // the close status 1011, in big-endian bytes
	if err != nil || !strings.Contains(string(frame), errorStatus+"a limit is exceeded") {
		t.Errorf("got %q and %v, want a close frame with status 1011 and the reason", frame, err)
	}
}

// TestInvalidTailRequestsAreRejected checks that a tail request must be a WebSocket upgrade, must
// come from the same origin, must have a log query, and must not set delay_for.
func TestInvalidTailRequestsAreRejected(t *testing.T) {
	server := startServer(t)
	upgradeHeaders := []string{
		"Upgrade", "websocket", "Connection", "Upgrade",
		"Sec-WebSocket-Key", "x", "Sec-WebSocket-Version", "13",
	}
	for _, test := range []struct {
		query   string
		headers []string
		status  int
	}{
		{"query=%7B%7D", nil, 400},
		{"query=%7B%7D", append([]string{"Origin", "http://a.example"}, upgradeHeaders...), 403},
		{"query=rate(%7B%7D[1m])", upgradeHeaders, 400},
		{"query=%7B%7D&delay_for=3", upgradeHeaders, 400},
	} {
		server.Get("/loki/api/v1/tail?"+test.query, test.headers...).Want(test.status)
	}
}
