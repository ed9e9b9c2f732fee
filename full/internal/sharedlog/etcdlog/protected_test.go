//go:build system

package etcdlog_test

import (
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

func TestUsersOnEtcd(t *testing.T) {
	files := etcdtest.NewCertificates(t)
	cluster := etcdtest.StartWith(t, etcd.Config{TLS: files.Servers(t)})
	config := etcdlog.Config{
		Endpoints: cluster.Endpoints(), TLS: files.Client(t), User: "pay", Password: userPassword,
	}
	log := logOf(t, connect(t, config), "pay/log")
	enginetest.MustCreate(t, log, 1, []byte("1"))
	root := etcdtest.Protect(t, cluster, files.Client(t),
		etcdtest.User{Name: "pay", Password: userPassword, Prefix: "pay/"})
	for slot := uint64(2); slot < 5; slot++ {
		enginetest.MustCreate(t, log, slot, []byte{byte(slot)})
		root.SetPassword("pay", userPassword) // invalidates the token
	}
	if err := log.Trim(t.Context(), 4); err != nil {
		t.Error(err)
	}
	client := connect(t, config)
	revision, err := client.Revision(t.Context(), "pay")
	must(t, err)
	if err := client.Compact(t.Context(), revision); err != nil {
		t.Errorf("Compact(%d) = %v, want nil", revision, err)
	}
	wantRefused(t, logOf(t, connect(t, config), "payments"), "permission denied")
	testCertificates(t, files, cluster.Endpoints(), config)
	config.Password = "other"
	wantRefused(t, logOf(t, connect(t, config), "pay/log"), "authentication failed")
	config.User = ""
	wantRefused(t, logOf(t, connect(t, config), "pay/log"), "rejected by the store")
}
