package subprocess

import "net"

// ReserveAddrs returns n different loopback addresses, for programs that cannot choose a port
// themselves. The system gives these ports to no other socket for about a minute. A program can
// still listen on them if it sets SO_REUSEADDR, as Go, Node.js and PostgreSQL do.
func ReserveAddrs(n int) ([]string, error) {
	var addrs []string
	for range n {
		addr, err := reserveAddr()
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}

// reserveAddr leaves a free port in the state TIME-WAIT, which the end that closes a connection
// first enters (RFC 9293, section 3.6). The technique is from Yelp's ephemeral-port-reserve.
func reserveAddr() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	addr := listener.Addr().String()
	client, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		return "", err
	}
	return addr, server.Close()
}
