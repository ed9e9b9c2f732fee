package servetest

import (
	"net"
	"testing"
)

// Nobody returns a loopback address that refuses connections. The address is the local end of a
// client connection that stays open until the test ends. Nothing listens on that port, and the
// system cannot assign it to a listener in the meantime.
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
