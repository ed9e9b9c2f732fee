//go:build unix

package test

// This file runs real members of etcd. Each listens on Unix sockets, behind a network that a test
// can cut.

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// A network holds back all bytes from and to the ends that are cut off. As in TCP, they arrive late
// once the cut has ended.
type network struct {
	t   testing.TB
	cut sync.Map // by end
}

// link returns an address that leads to a Unix socket. ends names the ends of a connection, and gets
// its first bytes.
func (n *network) link(socket string, ends func(first []byte) []string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(n.t, err)
	n.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go n.connect(client, socket, ends)
		}
	}()
	return listener.Addr().String()
}

func (n *network) connect(client net.Conn, socket string, ends func([]byte) []string) {
	defer client.Close()
	server, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	first := make([]byte, 4096)
	size, _ := client.Read(first)
	names := ends(first[:size])
	go n.forward(client, server, nil, names)
	n.forward(server, client, first[:size], names)
}

// forward writes data and then everything that it reads, until a connection fails.
func (n *network) forward(to, from net.Conn, data []byte, ends []string) {
	defer to.Close()
	buffer := make([]byte, 64<<10)
	for {
		for n.isCut(ends) && n.t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		if _, err := to.Write(data); err != nil {
			return
		}
		size, err := from.Read(buffer)
		if err != nil {
			return
		}
		data = buffer[:size]
	}
}

func (n *network) isCut(ends []string) bool {
	for _, end := range ends {
		if _, isCut := n.cut.Load(end); isCut {
			return true
		}
	}
	return false
}

// A cluster is etcd's members. To cut a member off from the others, store its peer URL in cut. Its
// clients still reach it then.
type cluster struct {
	network
	members  []*Process
	peerURLs []string
	scheme   string // for clients
}

// startCluster starts the etcd in PATH. It uses TLS if the flags have --cert-file.
func startCluster(t testing.TB, size int, flags ...string) *cluster {
	c := &cluster{t: t, scheme: "http"}
	clientURL := "unix://client:0" // etcd requires a port, and makes it part of the socket's name.
	if strings.Contains(fmt.Sprint(flags), "--cert-file") {
		c.scheme, clientURL = "https", "unixs://client:0"
	}
	var initial []string
	for i := range size {
		dir, err := os.MkdirTemp("", "etcd") // t.TempDir can be too long for a socket.
		must(t, err)
		t.Cleanup(func() { os.RemoveAll(dir) })
		peerURL := "http://" + c.link(dir+"/peer:0", func(first []byte) []string {
			return []string{c.peerURLs[i], senderOf(first)}
		})
		c.peerURLs = append(c.peerURLs, peerURL)
		c.members = append(c.members, &Process{Binary: "etcd", Dir: dir})
		initial = append(initial, fmt.Sprintf("m%d=%s", i, peerURL))
	}
	for i, member := range c.members {
		member.Args = append([]string{
			fmt.Sprint("--name=m", i), "--data-dir=data",
			"--initial-cluster=" + strings.Join(initial, ","),
			"--listen-peer-urls=unix://peer:0", "--initial-advertise-peer-urls=" + c.peerURLs[i],
			"--listen-client-urls=" + clientURL, "--advertise-client-urls=" + clientURL,
		}, flags...)
	}
	c.start(c.members...)
	return c
}

// start starts members, and waits until they are part of a quorum.
func (c *cluster) start(members ...*Process) {
	for _, member := range members {
		os.Remove(member.Dir + "/client:0") // A killed member leaves its sockets behind.
		os.Remove(member.Dir + "/peer:0")
		member.Launch(c.t)
	}
	for _, member := range members {
		member.AwaitLine(c.t, "ready to serve client requests")
	}
}

// senderOf returns the peer URL in the header of a member's request.
func senderOf(request []byte) string {
	_, rest, _ := bytes.Cut(request, []byte("X-Peerurls: "))
	url, _, _ := bytes.Cut(rest, []byte("\r\n"))
	return string(url)
}

// url returns a new URL of a member. To cut its user off, store that name in cut.
func (c *cluster) url(member int, user string) string {
	socket := c.members[member].Dir + "/client:0"
	return c.scheme + "://" + c.link(socket, func([]byte) []string { return []string{user} })
}

// newPay returns a process that has not started, and has its own directory. Its name for cut is
// "pay" and its number, and it first uses the member with that number.
func (c *cluster) newPay(number int, env ...string) *Process {
	var urls []string
	for i := range c.members {
		urls = append(urls, c.url((number+i)%len(c.members), fmt.Sprint("pay", number)))
	}
	env = append([]string{"DATA_DIR=data", "ETCD=" + strings.Join(urls, ",")}, env...)
	return &Process{Binary: program(c.t, "pay"), Dir: c.t.TempDir(), Env: env}
}

// etcdctl runs a command at the first member, and returns its output.
func (c *cluster) etcdctl(args ...string) string {
	c.t.Helper()
	args = append([]string{"--endpoints", c.url(0, ""), "--command-timeout", timeout.String()}, args...)
	return (&Process{Binary: "etcdctl"}).MustRun(c.t, args...)
}
