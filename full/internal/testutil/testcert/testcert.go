// Package testcert generates TLS certificates for the servers and clients that tests start.
package testcert

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// Certificates holds the paths of PEM files: a certificate authority, and the certificates that it
// signed for a server at 127.0.0.1 and for a client.
type Certificates struct {
	CA                    string
	ServerCert, ServerKey string
	ClientCert, ClientKey string
}

// New generates certificates in a temporary directory of the test.
func New(t testing.TB) Certificates {
	t.Helper()
	dir := t.TempDir()
	writePEM := func(name, kind string, der []byte) string {
		path := filepath.Join(dir, name)
		data := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
		testcheck.NoError(t, os.WriteFile(path, data, 0o600))
		return path
	}
	serial := int64(0)
	// sign generates a key and a certificate for it. The certificate is self-signed if issuerKey is
	// nil.
	sign := func(template, issuer *x509.Certificate, issuerKey crypto.Signer) (*ecdsa.PrivateKey, []byte) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		testcheck.NoError(t, err)
		if issuerKey == nil {
			issuerKey = key
		}
		serial++
		template.SerialNumber = big.NewInt(serial)
		template.NotBefore = time.Now().Add(-time.Hour)
		template.NotAfter = time.Now().Add(time.Hour)
		der, err := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), issuerKey)
		testcheck.NoError(t, err)
		return key, der
	}
	ca := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "test authority"},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	caKey, der := sign(ca, ca, nil)
	c := Certificates{CA: writePEM("ca.pem", "CERTIFICATE", der)}
	writeKeyPair := func(name string, subject pkix.Name) (string, string) {
		// Every certificate is valid for both servers and clients, because etcd's JSON gateway
		// connects to its own server and presents the server's certificate.
		template := &x509.Certificate{
			Subject:     subject,
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
			KeyUsage:    x509.KeyUsageDigitalSignature,
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		}
		key, der := sign(template, ca, caKey)
		private, err := x509.MarshalECPrivateKey(key)
		testcheck.NoError(t, err)
		return writePEM(name+".pem", "CERTIFICATE", der), writePEM(name+"-key.pem", "EC PRIVATE KEY", private)
	}
	c.ServerCert, c.ServerKey = writeKeyPair("server", pkix.Name{CommonName: "server"})
	// With authentication on, etcd's JSON gateway rejects a client certificate with a common name.
	c.ClientCert, c.ClientKey = writeKeyPair("client", pkix.Name{})
	return c
}

// Client returns a configuration that trusts the authority and presents the client certificate.
func (c Certificates) Client(t testing.TB) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(c.ClientCert, c.ClientKey)
	testcheck.NoError(t, err)
	ca, err := os.ReadFile(c.CA)
	testcheck.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
}
