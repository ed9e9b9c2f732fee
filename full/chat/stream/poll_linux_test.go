package stream

import "testing"

// A TCP stream needs no goroutines. The client sees EOF only if both the duplicated descriptor and
// the one from net/http were closed.
func TestTCPStreamUsesOnlyADescriptor(t *testing.T) {
	fx := newFixture(t, Config{})
	c, client := fx.start("a")
	if _, ok := c.sock.(*fdSock); !ok {
		t.Errorf("c.sock is a %T, want *fdSock", c.sock)
	}
	c.End(nil)
	client.wantEOF()
	fx.wantClosed(c)
}
