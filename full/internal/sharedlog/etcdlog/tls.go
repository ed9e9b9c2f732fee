package etcdlog

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
)

// isHandshakeError reports whether one side rejected the other's certificate or does not use TLS.
// In that case, the server has not read the request.
func isHandshakeError(err error) bool {
	_, badCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	if badCertificate || errors.Is(err, http.ErrSchemeMismatch) {
		return true
	}
	// Look for an alert with which a server rejects a client (RFC 8446, 6.2). With TLS 1.3, it may
	// arrive after the request was sent.
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && alert.Op == "remote error" &&
		slices.ContainsFunc([]string{"certificate", "handshake failure", "protocol version"},
			func(text string) bool { return strings.Contains(alert.Err.Error(), text) })
}

// dialTLS returns a dial function that wraps each connection in an alertConn.
func dialTLS(dialer *tls.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return alertConn{conn}, nil
	}
}

// alertConn ignores write errors, so that Read reports why a TLS connection failed. A server that
// rejects a client sends a TLS alert and closes the connection while the request is being written.
// net/http reports the first error that it sees (persistConn.roundTrip), and a write error would
// not include the alert. Ignoring it is safe, because after a failed write the read also fails or
// times out.
type alertConn struct{ net.Conn }

func (c alertConn) Write(p []byte) (int, error) {
	c.Conn.Write(p)
	return len(p), nil
}
