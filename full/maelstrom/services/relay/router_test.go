package relay

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"testing"
)

// The chosen relay must forward the connection from its first byte. Cutting one relay must not
// affect the other.
func TestRouterChoosesRelayByHead(t *testing.T) {
	var stats Stats
	relays := map[string]*Relay{}
	servers := map[string]chan net.Conn{}
	for _, name := range []string{"one", "two"} {
		servers[name] = make(chan net.Conn, 8)
		relays[name] = New(func(context.Context) (net.Conn, error) {
			relayEnd, serverEnd := net.Pipe()
			servers[name] <- serverEnd
			return relayEnd, nil
		}, &stats)
	}
	router, err := NewRouter(func(head []byte) *Relay {
		name, _, _ := strings.Cut(string(bytes.TrimPrefix(head, []byte("to "))), "\r\n")
		return relays[name]
	})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t}
	dialAndWrite := func(parts ...string) net.Conn {
		t.Helper()
		client, err := net.Dial("tcp", router.Addr())
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			f.write(client, part)
		}
		return client
	}
	// The head of the first connection arrives in three pieces.
	one, two := dialAndWrite("to o", "ne\r\n\r", "\nbody"), dialAndWrite("to two\r\n\r\n")
	f.wantRead(<-servers["one"], "to one\r\n\r\nbody")
	server := <-servers["two"]
	f.wantRead(server, "to two\r\n\r\n")
	relays["one"].SetMode(Cut)
	f.wantClosed(one)
	f.wantClosed(dialAndWrite("to one\r\n\r\n"))
	go io.WriteString(server, "still here") // a pipe has no buffer, so the write blocks
	f.wantRead(two, "still here")
	f.wantClosed(dialAndWrite("to nobody\r\n\r\n"))
	incomplete := dialAndWrite("to on") // its head never ends
	router.Close()
	f.wantClosed(incomplete)
	f.wantClosed(two)
}

func TestReadHeadStopsAtLimit(t *testing.T) {
	routerEnd, clientEnd := net.Pipe()
	go func() { io.WriteString(clientEnd, strings.Repeat("x", 2*maxHeadBytes)) }()
	if head := readHead(routerEnd); len(head) != maxHeadBytes {
		t.Errorf("readHead(endless head) returned %d bytes, want %d", len(head), maxHeadBytes)
	}
	routerEnd.Close()
	clientEnd.Close()
}
