package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"strconv"
)

const (
	responseBytes = 200
	echoPath      = "/echo" // the response to this path contains the request line and headers
)

var (
	responseBody  = bytes.Repeat([]byte("x"), responseBytes)
	usualResponse = formatResponse(responseBody)
)

// startUpstream starts the server that every proxy forwards to, and returns its address. It runs in
// this process, whose CPU time is not charged to any proxy.
func startUpstream(ctx context.Context) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}

	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go serveConn(conn)
		}
	}()
	return l.Addr().String(), nil
}

// formatResponse returns a complete HTTP response with a body.
func formatResponse(body []byte) []byte {
	const format = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	return fmt.Appendf(nil, format, len(body), body)
}

// serveConn responds to the requests on a connection until it is closed.
func serveConn(conn net.Conn) {
	defer conn.Close()
	r := bufio.NewReaderSize(conn, 16<<10)
	var head []byte
	for {
		head = head[:0]
		for !bytes.HasSuffix(head, []byte("\r\n\r\n")) {
			line, err := r.ReadSlice('\n')
			if err != nil {
				return
			}
			head = append(head, line...)
		}
		if _, err := r.Discard(contentLength(head)); err != nil {
			return
		}
		response := usualResponse
		requestLine, _, _ := bytes.Cut(head, []byte("\r\n"))
		if bytes.Contains(requestLine, []byte(echoPath+" ")) {
			response = formatResponse(head)
		}
		if _, err := conn.Write(response); err != nil {
			return
		}
	}
}

// contentLength returns the size of a request's body, given its request line and headers. The only
// requests with a body are those in which the gateway sends its log lines.
func contentLength(head []byte) int {
	_, rest, found := bytes.Cut(head, []byte("\r\nContent-Length: "))
	if !found {
		return 0
	}
	digits, _, _ := bytes.Cut(rest, []byte("\r\n"))
	length, _ := strconv.Atoi(string(digits))
	return length
}
