//go:build !unix

package upstream

import "net"

// isOpenAndIdle returns true, because this platform has no such check. A closed connection is
// noticed only when it is used.
func isOpenAndIdle(net.Conn) bool { return true }
