//go:build system

package store_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// The store works on an etcd with authentication and TLS, and picks up renewed certificates. With
// invalid credentials, Await fails immediately.
func TestEtcdWithAuthAndTLS(t *testing.T) {
	const password = "hush/1@2:3?4#5%6 7"
	files := etcdtest.NewCertificates(t)
	cluster := etcdtest.StartWith(t, etcd.Config{TLS: files.Servers(t)})
	etcdtest.Protect(t, cluster, files.Client(t), etcdtest.User{
		Name: "p@y", Password: password, Prefix: "dongne/pay/",
	})
	values := map[string]string{
		"STORE":      "etcds://p%40y:" + url.PathEscape(password) + "@" + cluster.Endpoints()[0],
		"STORE_CA":   files.CA,
		"STORE_CERT": files.ClientCert,
		"STORE_KEY":  files.ClientKey,
	}
	logged := &bytes.Buffer{}
	logger := slog.New(slog.NewTextHandler(logged, nil))
	s := open(t, whereFromEnv(values), t.TempDir())
	must(t, s.Await(t.Context(), logger))
	if v, err := s.Setting(t.Context(), "shards", "3"); v != "3" || err != nil {
		t.Errorf("Setting() = %q, %v; want 3", v, err)
	}
	log, report := openLog(t, s, "log")
	enginetest.MustCreate(t, log, 1, []byte("1"))
	clientFiles := [][]byte{readFile(t, files.ClientCert), readFile(t, files.ClientKey)}
	// Replace the client certificate with the server's, which etcd rejects, and then put it back.
	for _, tt := range []struct {
		renewed [][]byte
		want    error
		message string
	}{
		{
			renewed: [][]byte{readFile(t, files.ServerCert), readFile(t, files.ServerKey)},
			want:    sharedlog.ErrRefused,
			message: "rejects client certificates that have a common name",
		},
		{renewed: clientFiles, want: sharedlog.ErrAbsent}, // the read works, and slot 2 is empty
	} {
		for i, path := range []string{files.ClientCert, files.ClientKey} {
			must(t, os.WriteFile(path, tt.renewed[i], 0o600))
		}
		log.Close() // closes the idle connections, so that Get reads the certificate again
		_, err := log.Get(t.Context(), 2)
		if !errors.Is(err, tt.want) || !strings.Contains(err.Error(), tt.message) {
			t.Errorf("with a renewed certificate: %v, want %v", err, tt.want)
		}
	}
	for name, tt := range map[string]struct{ variable, value, want string }{
		"password":  {"STORE", "etcds://p%40y:other-hush@" + cluster.Endpoints()[0], "authentication failed"},
		"prefix":    {"STORE", values["STORE"] + "/dongne/auth", "permission denied"},
		"authority": {"STORE_CA", "", "certificate signed by unknown authority"},
	} {
		original := values[tt.variable]
		values[tt.variable] = tt.value
		err := open(t, whereFromEnv(values), t.TempDir()).Await(t.Context(), logger)
		if !errors.Is(err, sharedlog.ErrRefused) || !strings.Contains(err.Error(), tt.want) ||
			strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
		values[tt.variable] = original
	}
	if text := logged.String() + report; strings.Contains(text, "hush") {
		t.Errorf("the output contains the password: %s", text)
	}
}
