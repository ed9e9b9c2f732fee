//go:build system

package subprocess

// These tests depend on real time, because a reservation lasts only about a minute.

import (
	"net"
	"slices"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// Linux chooses among about 7,000 ports, so these listeners would get about 18 of 64 unreserved ones.
func TestReservedAddrsGoToNoOtherListener(t *testing.T) {
	addrs, err := ReserveAddrs(64)
	testcheck.NoError(t, err)
	for range 2000 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		testcheck.NoError(t, err)
		l.Close()
		if slices.Contains(addrs, l.Addr().String()) {
			t.Fatalf("a listener on port 0 got the reserved address %s", l.Addr())
		}
	}
}

// With this many, a system without TIME-WAIT would repeat a port whose listener was already closed.
func TestReservedAddrsCanAllBeUsed(t *testing.T) {
	addrs, err := ReserveAddrs(400)
	if len(addrs) != 400 || err != nil {
		t.Fatalf("ReserveAddrs(400) = %v, %v, want 400 addresses", addrs, err)
	}
	for _, addr := range addrs {
		l, err := net.Listen("tcp", addr)
		testcheck.NoError(t, err)
		defer l.Close()
	}
}
