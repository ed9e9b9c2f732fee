//go:build linux

package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
)

const isJSON = "Content-Type: application/json\r\n"

// A client has one connection and no goroutines, so it leaves most of the CPU to the server.
type client struct {
	conn   net.Conn
	reader *bufio.Reader
}

// dial returns a client whose connection is closed when ctx is canceled.
func dial(ctx context.Context, addr string) *client {
	conn := must(net.Dial("tcp", addr))
	context.AfterFunc(ctx, func() { conn.Close() })
	return &client{conn, bufio.NewReader(conn)}
}

// try sends a request to a route such as "GET /health", and returns the response's status and body.
// Each line of the header ends in \r\n. It panics if there is no response.
func (c *client) try(route, header, body string) (status int, data []byte) {
	const request = "%s HTTP/1.1\r\nHost: %s\r\n%sContent-Length: %d\r\n\r\n%s"
	must(fmt.Fprintf(c.conn, request, route, c.conn.RemoteAddr(), header, len(body), body))
	response := must(http.ReadResponse(c.reader, nil))
	defer response.Body.Close()
	return response.StatusCode, must(io.ReadAll(response.Body))
}

// send is like try, but panics unless the response has the given status.
func (c *client) send(status int, route, header, body string) []byte {
	got, data := c.try(route, header, body)
	if got != status {
		panic(fmt.Sprintf("%.200s = %d %.500s, want %d", route, got, data, status))
	}
	return data
}

func (c *client) get(path, header string) []byte { return c.send(200, "GET "+path, header, "") }

// sendJSON is like send, with a formatted body.
func (c *client) sendJSON(status int, route, header, format string, args ...any) []byte {
	return c.send(status, route, header+isJSON, fmt.Sprintf(format, args...))
}

func stringField(body []byte, name string) string {
	var fields map[string]any
	must(0, json.Unmarshal(body, &fields))
	return fields[name].(string)
}
