package etcdlog_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
)

func TestGatewayDisabled(t *testing.T) {
	server := httptest.NewServer(http.NewServeMux()) // responds like etcd without its gateway
	defer server.Close()
	disabled := server.Listener.Addr().String()
	for _, user := range []string{"", "pay"} {
		cluster := connect(t, etcdlog.Config{Endpoints: []string{disabled}, User: user})
		wantRefused(t, logOf(t, cluster, "pay"), "enable-grpc-gateway")
	}

	// One endpoint with a gateway is enough.
	cluster := connect(t, etcdlog.Config{Endpoints: []string{disabled, newFake().serve(t)}})
	enginetest.MustCreate(t, logOf(t, cluster, "pay"), 1, []byte("1"))
}
