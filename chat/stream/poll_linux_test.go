package stream

import "testing"

// TestTCPStreamUsesOnlyADescriptor: a TCP stream is only a descriptor, without goroutines. The client sees its
// end only if both that descriptor and the one of net/http were closed.
func TestTCPStreamUsesOnlyADescriptor(t *testing.T) {
	r := newFixture(t, Config{})
	c, client := r.start("a")
	if _, ok := c.sock.(*fdSock); !ok {
		t.Errorf("the socket is a %T", c.sock)
	}
	c.End(nil)
	client.wantEOF()
	r.wantClosed(c)
}
