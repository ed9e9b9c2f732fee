package node_test

import (
	"testing"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

func startEtcd(t *testing.T) (store string) { return "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] }
