package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
)

const (
	answerBytes = 200
	echoPath    = "/echo" // is answered with the request's head
)

var usualAnswer = answerOf(bytes.Repeat([]byte("x"), answerBytes))

// startUpstream starts the service behind every proxy, and returns its address. It is as lean as it
// can be, and runs in this process, whose CPU time is not charged to any proxy.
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
			go serve(conn)
		}
	}()
	return l.Addr().String(), nil
}

func answerOf(body []byte) []byte {
	return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// serve answers the requests of a connection; they have no bodies.
func serve(conn net.Conn) {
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
		answer := usualAnswer
		if target, _, _ := strings.Cut(string(head[bytes.IndexByte(head, ' ')+1:]), " "); strings.HasSuffix(target, echoPath) {
			answer = answerOf(head)
		}
		if _, err := conn.Write(answer); err != nil {
			return
		}
	}
}
