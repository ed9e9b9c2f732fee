// Package etcdtest gives tests an etcd: one in memory, which needs no program and little time, or the real one.
package etcdtest

// Cluster is what tests do with an etcd. Its servers are counted from 0. With the build
// tag system, Start returns an *etcd.Cluster, which can do more.
type Cluster interface {
	Endpoints() []string // host:port of each server
	Kill(node int) error // it refuses connections
}
