package stream

import "testing"

// TestNothingPerStream: a TCP stream is only a descriptor, without goroutines. The client sees its
// end only if both that descriptor and the one of net/http were closed.
func TestNothingPerStream(t *testing.T) {
	r := newRig(t, Config{})
	c, client := r.start("a")
	if _, ok := c.sock.(*fdSock); !ok {
		t.Errorf("the socket is a %T", c.sock)
	}
	c.End(nil)
	client.wantsEnd()
	r.wantClosed(c)
}
