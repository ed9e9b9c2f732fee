package subprocess

import "net"

// FreeAddrs returns n different loopback addresses whose ports were free a moment ago. It is for
// programs that cannot choose a port themselves. Another program may take a port first, so be
// prepared to try again.
func FreeAddrs(n int) (addrs []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // keep it open until the end, so that no port is chosen twice
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}
