// Package etcdtest provides etcd for tests. [Memory] is a fast in-memory fake that needs no
// installed program, and [Start] runs the real server.
package etcdtest

// Cluster is what tests do with an etcd. Its servers are counted from 0. With the build
// tag system, Start returns an *etcd.Cluster, which can do more.
type Cluster interface {
	Endpoints() []string // host:port of each server
	Kill(node int) error // it refuses connections
}
