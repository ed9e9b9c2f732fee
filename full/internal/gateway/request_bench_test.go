package gateway

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// BenchmarkRequest measures an authenticated GET with a 200-byte response, including the time of a
// minimal service.
func BenchmarkRequest(b *testing.B) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(b, err)
	defer l.Close()
	rawResponse := []byte(
		"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 200\r\n\r\n" +
			strings.Repeat("x", 200))
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				buf := make([]byte, 4096)
				for {
					if _, err := c.Read(buf); err != nil {
						return
					}
					c.Write(rawResponse)
				}
			}()
		}
	}()
	w := newWorld(b)
	w.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == w.auth.url.Host {
			return w.network.Dial(ctx, network, addr)
		}
		return net.Dial(network, addr)
	}
	front, err := net.Listen("tcp", "127.0.0.1:0")
	check(b, err)
	g := startGateway(w, gatewaySetup{listener: front, env: stringMap{"LOG_LEVEL": "warn"},
		targets: targets{"chat": {Scheme: "http", Host: l.Addr().String()}},
		routes: `{"defaults":{"rates":[{"by":"address","requests":1000000,"window":"1s"},
			{"by":"subject","requests":1000000,"window":"1s"}]}}`})
	request := requestHead("GET /chat/rooms", "Authorization: "+w.auth.bearer("minji"))
	b.ReportAllocs()
	b.SetParallelism(32)
	b.RunParallel(func(pb *testing.PB) {
		c, err := net.Dial("tcp", g.addr)
		if err != nil {
			b.Error(err)
			return
		}
		defer c.Close()
		r := bufio.NewReader(c)
		for pb.Next() {
			io.WriteString(c, request)
			response, err := http.ReadResponse(r, nil)
			if err != nil || response.StatusCode != 200 {
				b.Errorf("ReadResponse = %v, %v, want status 200", response, err)
				return
			}
			io.Copy(io.Discard, response.Body)
		}
	})
}
