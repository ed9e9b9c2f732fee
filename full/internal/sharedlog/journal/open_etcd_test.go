package journal_test

import (
	"testing"
	"time"

	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// Services that use the same prefix in an etcd do not read each other's changes.
func TestServicesWithOnePrefixAreSeparate(t *testing.T) {
	etcdtest.RunVirtual(t, testServicesWithOnePrefixAreSeparate)
}

func testServicesWithOnePrefixAreSeparate(t *testing.T, etcd string) {
	where := etcd + "/town"
	for _, service := range []string{"market", "desk"} {
		apply := func(_ time.Time, writer string) bool {
			if writer != service {
				t.Errorf("%s reads a change of %s", service, writer)
			}
			return true
		}
		log, err := journal.Open(t.Context(), newFileEnv(t).with("STORE", where).get, service, apply)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := log.Propose(t.Context(), service); err != nil {
			t.Error(err)
		}
		log.Close()
	}
}
