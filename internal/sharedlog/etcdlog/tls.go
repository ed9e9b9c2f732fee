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

// isHandshakeError says whether one side did not take the other for whom it was to be, or did not speak TLS: then no request was read.
func isHandshakeError(err error) bool {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok || errors.Is(err, http.ErrSchemeMismatch) {
		return true
	}
	// An alert by which a server refuses a client (RFC 8446, 6.2); with TLS 1.3 it may come after the request was sent.
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && alert.Op == "remote error" && slices.ContainsFunc([]string{"certificate", "handshake failure", "protocol version"},
		func(text string) bool { return strings.Contains(alert.Err.Error(), text) })
}

// dialTLS returns a function that makes alertConns.
func dialTLS(dialer *tls.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return alertConn{conn}, nil
	}
}

// alertConn leaves it to Read to say why a TLS connection is broken. A server that refuses a client sends an alert and hangs up
// while the request is being written. net/http reports the error that it sees first (persistConn.roundTrip), and that of the
// write names no cause. A read that follows a failed write fails, too, or ends with the time of the request.
type alertConn struct{ net.Conn }

func (c alertConn) Write(p []byte) (int, error) {
	c.Conn.Write(p)
	return len(p), nil
}
