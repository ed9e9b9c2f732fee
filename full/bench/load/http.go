package load

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

const maxResponseBytes = 256 << 20

// JSON is the Content-Type header line for a JSON body.
const JSON = "Content-Type: application/json\r\n"

// HTTP is a minimal HTTP/1.1 client on one keep-alive connection, with one request in flight. It
// does as little work as possible, so that the benchmark measures the server.
type HTTP struct {
	conn        net.Conn
	r           *bufio.Reader
	cancelClose func() bool
	host        string
	buf         []byte

	// WatchHeader is the name of a response header to record. WatchedValue is its value in the last
	// response, or empty if the header was missing.
	WatchHeader  string
	WatchedValue string
}

// DialHTTP connects to addr. The connection is closed when ctx is canceled.
func DialHTTP(ctx context.Context, addr string) (*HTTP, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &HTTP{
		conn:        conn,
		r:           bufio.NewReader(conn),
		cancelClose: context.AfterFunc(ctx, func() { conn.Close() }),
		host:        addr,
	}, nil
}

// Close closes the connection.
func (c *HTTP) Close() {
	c.cancelClose()
	c.conn.Close()
}

// Do sends a request and returns the response's status and body. The body is valid until the next
// call. The headers argument consists of complete header lines, each ending in \r\n.
func (c *HTTP) Do(method, path, headers string, body []byte) (int, []byte, error) {
	c.buf = fmt.Appendf(c.buf[:0], "%s %s HTTP/1.1\r\nHost: %s\r\n%sContent-Length: %d\r\n\r\n%s",
		method, path, c.host, headers, len(body), body)
	if _, err := c.conn.Write(c.buf); err != nil {
		return 0, nil, err
	}
	line, err := c.r.ReadSlice('\n')
	if err != nil {
		return 0, nil, err
	}
	// In a status line such as "HTTP/1.1 200 OK", the code is at bytes 9 to 11.
	if len(line) < 12 || !bytes.HasPrefix(line, []byte("HTTP/1.1 ")) {
		return 0, nil, fmt.Errorf("not an HTTP/1.1 response: %q", line)
	}
	status, err := strconv.Atoi(string(line[9:12]))
	if err != nil {
		return 0, nil, fmt.Errorf("invalid status line: %q", line)
	}
	length, err := c.readHeaders(status)
	if err != nil {
		return 0, nil, err
	}
	if length == chunkedLength {
		err = c.readChunkedBody()
		return status, c.buf, err
	}
	c.buf = slices.Grow(c.buf[:0], length)[:length]
	_, err = io.ReadFull(c.r, c.buf)
	return status, c.buf, err
}

// Expect is like Do, but returns an error unless the response has the given status.
func (c *HTTP) Expect(status int, method, path, headers string, body []byte) ([]byte, error) {
	got, response, err := c.Do(method, path, headers, body)
	if err == nil && got != status {
		err = fmt.Errorf("%s %.200s: status %d: %.500s", method, path, got, response)
	}
	return response, err
}

// Get sends a GET request and returns the body. It fails unless the status is 200.
func (c *HTTP) Get(path string) ([]byte, error) {
	return c.Expect(http.StatusOK, "GET", path, "", nil)
}

// Post sends a POST request and returns the response's body. It fails unless the status is 200.
func (c *HTTP) Post(path, headers string, body []byte) ([]byte, error) {
	return c.Expect(http.StatusOK, "POST", path, headers, body)
}

// readChunkedBody reads a chunked body into c.buf. It does not support trailers.
func (c *HTTP) readChunkedBody() error {
	c.buf = c.buf[:0]
	for {
		line, err := c.r.ReadSlice('\n')
		if err != nil {
			return err
		}
		size, _, _ := bytes.Cut(bytes.TrimSpace(line), []byte(";"))
		n, err := strconv.ParseUint(string(size), 16, 31)
		if err != nil || len(c.buf)+int(n) > maxResponseBytes {
			return fmt.Errorf("invalid chunk size %q", line)
		}
		offset := len(c.buf)
		c.buf = append(c.buf, make([]byte, n)...)
		if _, err := io.ReadFull(c.r, c.buf[offset:]); err != nil {
			return err
		}
		// A chunk's data is followed by a line break and nothing else.
		if line, err := c.r.ReadSlice('\n'); err != nil || len(bytes.TrimSpace(line)) > 0 {
			return fmt.Errorf("unterminated chunk: %q (%v)", line, err)
		}
		if n == 0 {
			return nil
		}
	}
}

const chunkedLength = -2 // the body length that readHeaders returns for a chunked body

// readHeaders reads the response headers, and returns the body's length or chunkedLength.
func (c *HTTP) readHeaders(status int) (int, error) {
	length := -1 // unknown until a header specifies it
	if status == http.StatusNoContent {
		length = 0
	}
	c.WatchedValue = ""
	for {
		line, err := c.r.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(":"))
		// An empty name means the blank line that ends the headers.
		switch {
		case len(name) == 0 && length == -1:
			return 0, fmt.Errorf("the response has no Content-Length")
		case len(name) == 0:
			return length, nil
		case bytes.EqualFold(name, []byte("Content-Length")):
			length, err = strconv.Atoi(string(bytes.TrimSpace(value)))
			if err != nil || length < 0 || length > maxResponseBytes {
				return 0, fmt.Errorf("invalid Content-Length %q", value)
			}
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			length = chunkedLength
		case c.WatchHeader != "" && strings.EqualFold(string(name), c.WatchHeader):
			c.WatchedValue = string(bytes.TrimSpace(value))
		}
	}
}
