// Package etcdtest provides etcd for tests. [Memory] is a fast in-memory fake that needs no
// installed program, and [Start] runs the real server.
package etcdtest

// Cluster is the part of an etcd cluster that all tests can use. Its servers are numbered from 0.
// With the build tag system, Start returns an *etcd.Cluster, which has more methods.
type Cluster interface {
	Endpoints() []string // host:port of each server
	Kill(node int) error // afterwards, the server refuses connections
}
