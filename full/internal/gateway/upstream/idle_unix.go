//go:build unix

package upstream

import (
	"net"
	"syscall"
)

// isOpenAndIdle reports whether an idle connection can be reused. It cannot if the service has
// closed it or has sent unexpected data.
func isOpenAndIdle(c net.Conn) bool {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return false
	}
	// Peek without blocking. Only "no data yet" shows that the connection is open and idle.
	var one [1]byte
	var peekErr error
	err = raw.Read(func(fd uintptr) bool {
		_, _, peekErr = syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		return true
	})
	return err == nil && (peekErr == syscall.EAGAIN || peekErr == syscall.EWOULDBLOCK)
}
