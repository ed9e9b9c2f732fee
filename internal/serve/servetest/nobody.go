package servetest

import (
	"net"
	"testing"
)

// Nobody returns a loopback address that refuses connections. Its port is the local port of an open
// client socket, so the system cannot assign the port to a listener before the test ends.
func Nobody(t testing.TB) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client.LocalAddr().String()
}
