//go:build system

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"dongne/internal/etcd"
	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve"
)

// awaited is a log that is kept, and tells the URL at which the service listens.
type awaited struct {
	url chan string

	mu   sync.Mutex // several loggers write
	text bytes.Buffer
}

func (a *awaited) Write(line []byte) (int, error) {
	var said struct{ Msg, URL string }
	if json.Unmarshal(line, &said) == nil && said.Msg == "listening" {
		a.url <- said.URL
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.text.Write(line)
}

// TestEtcdWithUsers: pay runs on an etcd with users and TLS, and tells nobody its password.
func TestEtcdWithUsers(t *testing.T) {
	files := etcdtest.NewCertificates(t)
	cluster := etcdtest.StartWith(t, etcd.Config{TLS: files.Servers(t)})
	etcdtest.Protect(t, cluster, files.Client(t), etcdtest.User{Name: "pay", Password: "hush/hush", Prefix: "dongne/pay/"})
	values := map[string]string{"PORT": "0", "DATA_DIR": t.TempDir(), "STORE": "etcds://pay:hush%2Fhush@" + cluster.Endpoints()[0],
		"STORE_CA": files.CA, "STORE_CERT": files.ClientCert, "STORE_KEY": files.ClientKey}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	log, ended := &awaited{url: make(chan string, 1)}, make(chan error, 1)
	go func() { ended <- run(ctx, serve.Env(vars, func(name string) string { return values[name] }), log) }()
	var told strings.Builder
	select {
	case err := <-ended:
		t.Fatalf("it ended: %v", err)
	case url := <-log.url:
		for _, path := range []string{"/ready", "/metrics", "/health/process"} {
			answer, err := http.Get(url + path)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(&told, answer.Body)
			answer.Body.Close()
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if text := told.String(); !strings.Contains(text, `"etcds://…@`+cluster.Endpoints()[0]) || !strings.Contains(text, `shared_log_slots{log="shard-0"}`) {
		t.Errorf("it tells neither where its store is nor how its logs are:\n%s", text)
	}
	if strings.Contains(strings.ToLower(told.String()+log.text.String()), "hush") {
		t.Errorf("the password is in\n%s\n%s", told.String(), log.text.String())
	}
}
