//go:build system

package service

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// TestEtcdWithUsers runs pay on an etcd that requires a password and TLS, and checks that pay never
// reveals the password.
func TestEtcdWithUsers(t *testing.T) {
	files := etcdtest.NewCertificates(t)
	cluster := etcdtest.StartWith(t, etcd.Config{TLS: files.Servers(t)})
	etcdtest.Protect(t, cluster, files.Client(t), etcdtest.User{
		Name: "pay", Password: "hush/hush", Prefix: "dongne/pay/",
	})
	p := servetest.Process{Binary: servetest.Program(t, ".."), Env: []string{
		"DEMO=true", "DATA_DIR=" + t.TempDir(), "STORE=etcds://pay:hush%2Fhush@" + cluster.Endpoints()[0],
		"STORE_CA=" + files.CA, "STORE_CERT=" + files.ClientCert, "STORE_KEY=" + files.ClientKey,
	}}
	p.Start(t)
	var output string
	for _, path := range []string{"/ready", "/metrics", "/health/process"} {
		output += p.Client(t).Get(path).Body
	}
	p.End(t)
	// The output must show the store's address, with the credentials replaced by "…".
	if !strings.Contains(output, `"etcds://…@`+cluster.Endpoints()[0]) ||
		!strings.Contains(output, "history_checkpoint_failing 0") ||
		!strings.Contains(output, `shared_log_slots{log="shard-0"}`) {
		t.Errorf("the store's address or the log metrics are missing:\n%s", output)
	}
	output += p.Stdout() + p.Stderr()
	if strings.Contains(strings.ToLower(output), "hush") {
		t.Errorf("the process revealed its password:\n%s", output)
	}
}
