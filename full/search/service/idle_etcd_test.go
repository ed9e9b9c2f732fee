package service

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testnet"
	"dongne/full/search/node"
)

// startVirtual starts a search node that holds all shards, inside a synctest bubble.
func startVirtual(t *testing.T, etcd *etcdtest.Virtual) servetest.Client {
	t.Helper()
	settings := map[string]string{"DATA_DIR": t.TempDir(), "STORE": etcd.Store}
	getenv := servetest.Env(Vars, func(name string) string { return settings[name] })
	config, _, err := ReadConfig(getenv, io.Discard)
	testcheck.NoError(t, err)
	n, err := node.Open(t.Context(), config)
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, n.Close()) })
	handler, err := serve.New(t.Context(), getenv, io.Discard, Describe(nil, n, nil, ""))
	testcheck.NoError(t, err)
	return testhttp.ServeOn(t, &testnet.Network{}, handler).As("admin")
}

func TestIdleRate(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		startVirtual(t, etcd)
		// The limit is in requests to etcd per second.
		etcd.WantIdleRate(t, 0.7)
	})
}

// A write is searchable on another node within 100 ms, whether or not that node was idle.
func TestVisibilityOnAnotherNode(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		writer, reader := startVirtual(t, etcd), startVirtual(t, etcd)
		time.Sleep(10*time.Second + time.Millisecond) // until just after a poll
		for _, word := range []string{"bicycle", "piano"} {
			listing := `{"title":"` + word + `","region":"a"}`
			writer.Put("/documents/"+word, listing, "Content-Type", "application/json").
				Want(http.StatusOK)
			time.Sleep(100 * time.Millisecond)
			reader.Get("/search?q=" + word).Want(http.StatusOK).WantText(`"id":"` + word + `"`)
		}
	})
}
