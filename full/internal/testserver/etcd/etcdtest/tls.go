package etcdtest

import (
	"testing"

	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testutil/testcert"
)

// Certificates are the TLS files of an etcd cluster and its clients.
type Certificates struct{ testcert.Certificates }

// NewCertificates generates certificates in a temporary directory of the test.
func NewCertificates(t testing.TB) Certificates {
	t.Helper()
	return Certificates{testcert.New(t)}
}

// Servers returns the TLS settings of servers that require client certificates.
func (c Certificates) Servers(t testing.TB) *etcd.TLS {
	t.Helper()
	return &etcd.TLS{Cert: c.ServerCert, Key: c.ServerKey, ClientCA: c.CA, Client: c.Client(t)}
}
