package subprocess

import "net"

// ReserveAddrs returns n different loopback addresses, for programs that cannot choose a port
// themselves. The system gives these ports to no other socket for about a minute. A program can
// still listen on them if it sets SO_REUSEADDR, as Go, Node.js and PostgreSQL do.
func ReserveAddrs(n int) ([]string, error) {
	var addrs []string
	for range n {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		// FreeBSD 14 has no TIME-WAIT on loopback (nolocaltimewait in tcp(4)), so only an open
		// listener keeps it from returning a port twice.
		defer listener.Close()
		if err := reservePort(listener); err != nil {
			return nil, err
		}
		addrs = append(addrs, listener.Addr().String())
	}
	return addrs, nil
}

// reservePort leaves a port in the state TIME-WAIT, which the end that closes a connection first
// enters (RFC 9293, section 3.6). The technique is from Yelp's ephemeral-port-reserve.
func reservePort(listener net.Listener) error {
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		return err
	}
	return server.Close()
}
