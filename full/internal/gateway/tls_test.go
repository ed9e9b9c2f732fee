package gateway

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"dongne/full/internal/disk"
)

// writeKeyPair atomically writes a self-signed certificate for 127.0.0.1 and its key, and adds the
// certificate to roots.
func writeKeyPair(t testing.TB, dir string, serial int64, roots *x509.CertPool) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(serial),
		Subject:               pkix.Name{CommonName: "gateway"},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	check(t, err)
	parsed, err := x509.ParseCertificate(der)
	check(t, err)
	roots.AddCert(parsed)
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	write := func(name, kind string, bytes []byte) string {
		path := filepath.Join(dir, name)
		check(t, disk.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes}), disk.Options{}))
		return path
	}
	return write("cert.pem", "CERTIFICATE", der), write("key.pem", "PRIVATE KEY", secret)
}

// With TLS, the gateway serves HTTP/2 and HTTP/1.1, sets secure cookies, and reloads its
// certificate without a restart.
func TestTLS(t *testing.T) {
	simulate(t, func(t *testWorld) {
		dir, roots := t.TempDir(), x509.NewCertPool()
		cert, key := writeKeyPair(t, dir, 1, roots)
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": headerEchoService(t)}, env: stringMap{"TLS_CERT": cert, "TLS_KEY": key},
		})
		// The first round uses the certificate with serial number 1, and then replaces it with
		// number 2 for the second round.
		for i, proto := range []string{"HTTP/2.0", "HTTP/1.1"} {
			g.HTTP.Transport = &http.Transport{DialContext: t.dial,
				TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: i == 0}
			response := g.Open("GET", "/health", nil)
			serial := response.TLS.PeerCertificates[0].SerialNumber.Int64()
			if response.Proto != proto || serial != int64(1+i) {
				t.Errorf("%s with certificate %d, want %s with %d", response.Proto, serial, proto, 1+i)
			}
			g.Get("/chat/", "X-User", "root", "X-Forwarded-Proto", "http").
				WantBody("X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: https")
			g.Get("/chat/a%2Fb").WantProblem(400, "path-encoded-slash")
			reply := g.form().Post("/login", rightPassword, "Origin", g.URL)
			wantSessionCookies(reply, "__Host-", "")
			wantMinji(g.Get("/chat/", "Cookie", cookiesOf(reply)+"; a=b")).WantText("Cookie: a=b\r\n")
			writeKeyPair(t, dir, 2, roots)
			advanceTime(time.Second)
		}
		g.sendRaw(requestHead("GET /chat/")).wantResponse(400) // without TLS
	})
}
