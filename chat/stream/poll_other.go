//go:build !linux

package stream

import (
	"net"
	"os"
)

type poller struct{}

func (*poller) stop() {}

func (h *Hub) attach(c *Conn, nc net.Conn) error {
	attachNet(c, nc)
	return nil
}

// newMemoryFile returns nil, because only the sockets of the Linux poller can send a file.
func newMemoryFile([]byte) *os.File { return nil }
