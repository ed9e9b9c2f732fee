package edge

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/disk"
	"dongne/full/internal/testutil/testnet"
)

// newCertificatePEM returns a certificate for localhost and its key, both in PEM format. The
// certificate has the given serial number.
func newCertificatePEM(t *testing.T, serial int64) (certPEM, keyPEM []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial),
		Subject:      pkix.Name{CommonName: "localhost"},
		DNSNames:     []string{"localhost"},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
}

// startTLS starts a server behind a TLSListener, and returns it with a client configuration.
func startTLS(t *testing.T) (*testServer, *tls.Config) {
	certPEM, keyPEM := newCertificatePEM(t, 1)
	certificate, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2", "http/1.1"}}
	srv := newTestServer().start(t, func(inner net.Listener) net.Listener { return TLSListener(inner, config) })
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certPEM)
	return srv, &tls.Config{RootCAs: roots, ServerName: "localhost"}
}

func TestHTTP1OverTLSIsScanned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // lets the server close its connections
		srv, config := startTLS(t)
		for _, protos := range [][]string{nil, {"http/1.1"}} {
			config.NextProtos = protos
			conn := tls.Client(srv.dial(t, ""), config)
			io.WriteString(conn, firstRequest+"GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n"+lastRequest)
			codes, _, body := readResponses(t, conn)
			if diff := cmp.Diff([]int{200, 400}, codes); diff != "" || body != "duplicate-host\n" {
				t.Errorf("ALPN %v: last body %q, statuses mismatch (-want +got):\n%s", protos, body, diff)
			}
		}
	})
}

// A client that does not finish its handshake is disconnected. Such slow clients delay other
// clients only if they occupy all maxHandshakes slots.
func TestSlowHandshakesTimeOut(t *testing.T) {
	for slowClients, wantDelay := range map[int]time.Duration{1: 0, maxHandshakes: handshakeTimeout} {
		synctest.Test(t, func(t *testing.T) {
			srv, config := startTLS(t)
			startTime := time.Now()
			var lastSlowConn net.Conn
			for range slowClients {
				lastSlowConn = srv.dial(t, "\x16\x03\x01") // only the start of a TLS record
			}
			synctest.Wait()
			conn := tls.Client(srv.dial(t, ""), config)
			io.WriteString(conn, lastRequest)
			codes, _, _ := readResponses(t, conn)
			if len(codes) != 1 || time.Since(startTime) != wantDelay {
				t.Errorf("with %d slow handshakes: statuses %v after %v, want one response after %v",
					slowClients, codes, time.Since(startTime), wantDelay)
			}
			readAll(t, lastSlowConn) // fails unless the server closes the connection
		})
	}
}

func TestPlainHTTPOnTLSPortGets400(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // lets the server close its connections
		srv, _ := startTLS(t)
		response := readAll(t, srv.dial(t, lastRequest))
		if !strings.HasPrefix(response, "HTTP/1.0 400 ") || !strings.Contains(response, "only HTTPS") {
			t.Errorf("response = %q, want a 400 that mentions HTTPS", response)
		}
	})
}

// errListener is a listener whose Accept fails.
type errListener struct {
	net.Listener
	errs chan error
}

func (l errListener) Accept() (net.Conn, error) { return nil, <-l.errs }

func TestTLSListenerPassesErrorsOn(t *testing.T) {
	errs := make(chan error, 2)
	listener := TLSListener(errListener{new(testnet.Network).Listen(), errs}, &tls.Config{})
	for _, want := range []error{errors.New("one"), errors.New("two")} {
		errs <- want
		if _, err := listener.Accept(); err != want {
			t.Errorf("Accept = %v, want %v", err, want)
		}
	}
	errs <- net.ErrClosed // unblocks acceptLoop
	listener.Close()
	if _, err := listener.Accept(); err != nil && !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept on a closed listener = %v, want net.ErrClosed", err)
	}
}

func TestCertificateReload(t *testing.T) { synctest.Test(t, testCertificateReload) }

func testCertificateReload(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	replace := func(name string, content []byte) {
		t.Helper()
		if err := disk.WriteFile(name, content, disk.Options{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := LoadCertificate(certFile, keyFile); err == nil || !strings.Contains(err.Error(), certFile) {
		t.Fatalf("LoadCertificate of a missing file = %v, want an error that names the file", err)
	}
	cert1, key1 := newCertificatePEM(t, 1)
	cert2, key2 := newCertificatePEM(t, 2)
	replace(certFile, cert1)
	replace(keyFile, key1)
	c, err := LoadCertificate(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	var reports []error
	config := c.Config(func(err error) { reports = append(reports, err) })
	// check verifies the serial number of the certificate in use, and the total number of errors
	// that were reported so far.
	check := func(when string, wantSerial int64, wantReports int) {
		t.Helper()
		got, err := config.GetCertificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		if got.Leaf.SerialNumber.Int64() != wantSerial || len(reports) != wantReports {
			t.Errorf("%s: the serial number is %v, and %d errors were reported (%v); want %d and %d",
				when, got.Leaf.SerialNumber, len(reports), reports, wantSerial, wantReports)
		}
	}
	check("at first", 1, 0)
	replace(certFile, cert2)
	check("within reloadInterval", 1, 0)
	time.Sleep(reloadInterval)
	check("with the new certificate and the old key", 1, 1)
	time.Sleep(reloadInterval)
	check("no further change", 1, 1)
	replace(keyFile, key2)
	time.Sleep(reloadInterval)
	check("with both new", 2, 1)
	replace(certFile, []byte("broken"))
	time.Sleep(reloadInterval)
	check("broken", 2, 2)
	if err := os.Remove(certFile); err != nil {
		t.Fatal(err)
	}
	time.Sleep(reloadInterval)
	check("certificate removed", 2, 3)
	replace(certFile, cert1)
	replace(keyFile, key1)
	time.Sleep(reloadInterval)
	check("first pair restored", 1, 3)
}
