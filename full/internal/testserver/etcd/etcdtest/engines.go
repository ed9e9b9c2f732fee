//go:build system

package etcdtest

import (
	"context"
	"net/http"
	"net/http/httputil"
	"net/url"
	"testing"

	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// Start starts a cluster of 1 or 3 real servers that stops when the test ends.
func Start(t testing.TB, nodes int) *etcd.Cluster {
	t.Helper()
	return StartWith(t, etcd.Config{Nodes: nodes})
}

// StartWith starts real servers. config.Dir defaults to a temporary directory of the test.
func StartWith(t testing.TB, config etcd.Config) *etcd.Cluster {
	t.Helper()
	if config.Dir == "" {
		config.Dir = t.TempDir()
	}
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	cluster, err := etcd.Start(ctx, config)
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Fatal(err)
		}
	})
	return cluster
}

// newHandler starts a real server, and returns a proxy for its API.
func newHandler(t testing.TB) http.Handler {
	target := &url.URL{Scheme: "http", Host: Start(t, 1).Endpoints()[0]}
	return httputil.NewSingleHostReverseProxy(target)
}
