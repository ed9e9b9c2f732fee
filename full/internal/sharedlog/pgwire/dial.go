package pgwire

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
)

const (
	sslRequest      = "\x00\x00\x00\x08\x04\xd2\x16\x2f" // the length 8 and the code 80877103
	protocolVersion = "\x00\x03\x00\x00"
)

// A rejection is the error when the client itself declines to use a server, for example because of
// its certificate. Retrying does not help.
type rejection struct{ error }

func rejectf(format string, args ...any) error { return rejection{fmt.Errorf(format, args...)} }

// poolerRejection matches the messages of PgBouncer's permanent login errors. The message is needed
// because PgBouncer uses the same code, 08P01, for temporary errors.
var poolerRejection = regexp.MustCompile(
	`authentication failed|no such (database|user)|does not exist|SSL required|login rejected|` +
		`unsupported startup parameter`)

// rejectionCodes matches the SQLSTATEs of login errors that a retry cannot fix:
//
//   - class 28: invalid authorization
//   - 3D000: the database does not exist
//   - class 42: the CONNECT privilege is missing, or a setting in options is unknown
//   - class 22: a setting in options has an invalid value
//   - 55P02: a setting in options cannot be changed
var rejectionCodes = regexp.MustCompile(`^(28|3D000|42|22|55P02)`)

// isRejection reports whether a failed connection attempt would fail again in the same way.
func isRejection(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return rejectionCodes.MatchString(e.Code) ||
			e.Code == "08P01" && poolerRejection.MatchString(e.Message)
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" {
		return true // a TLS alert, such as for a bad client certificate
	}
	return errors.As(err, &rejection{})
}

// dial opens a connection and logs in.
func dial(ctx context.Context, config *Config, h host) (*conn, error) {
	network := "tcp"
	if h.isSocket() {
		network = "unix"
	}
	socket, err := new(net.Dialer).DialContext(ctx, network, h.address())
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	c := newConn(h.address(), socket)
	c.timeout = config.connectTimeout
	a := &authenticator{config: config, trusted: h.isSocket()}
	if mode := config.sslModeFor(h.name); !h.isSocket() && mode != "disable" {
		err = c.startTLS(config.tlsFor(h.name), mode, a)
	}
	if err == nil {
		err = c.logIn(a)
	}
	if !stop() {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	return c, nil
}

// startTLS encrypts the connection, and records the server's certificate in the authenticator; see
// "SSL Session Encryption" in PostgreSQL's manual. With sslmode allow or prefer, the connection
// continues in plain text if the server has no TLS. If the handshake fails, libpq would try again
// without TLS, but this client does not.
func (c *conn) startTLS(config *tls.Config, mode string, a *authenticator) error {
	if err := c.send([]byte(sslRequest)); err != nil {
		return err
	}
	// Read the reply without the buffer. Otherwise, unencrypted bytes after it could be buffered
	// and later be taken for part of the TLS session.
	var reply [1]byte
	if _, err := io.ReadFull(c, reply[:]); err != nil {
		return fmt.Errorf("connection lost: %w", err)
	}
	switch reply[0] {
	case 'S': // the server supports TLS
	case 'N':
		if mode == "allow" || mode == "prefer" {
			return nil
		}
		return rejectf("the server does not support TLS; enable it there, " +
			"or set sslmode=disable if you trust the network")
	default:
		return errProtocol
	}
	secure := tls.Client(c.socket, config)
	err := secure.Handshake()
	// Package tls has no error type for a certificate that it cannot parse, such as one with a
	// negative serial number. Use the prefix of the message to tell its errors from network errors.
	if err != nil && strings.HasPrefix(err.Error(), "tls: ") {
		return rejectf("%w; replace the server's certificate, or correct its TLS settings", err)
	}
	if err != nil {
		return fmt.Errorf("TLS handshake failed: %w", err)
	}
	c.socket = secure
	a.certificate = secure.ConnectionState().PeerCertificates[0]
	a.trusted = config.VerifyConnection != nil
	return nil
}

// tlsFor returns the TLS settings for a host, following the section "SSL Support" of libpq's
// documentation. If a root certificate is set, every mode verifies the certificate chain. Only
// verify-full verifies the host name.
func (c *Config) tlsFor(name string) *tls.Config {
	// Go's built-in verification is turned off, because VerifyConnection applies libpq's rules
	// instead.
	config := &tls.Config{MinVersion: c.minTLSVersion, InsecureSkipVerify: true}
	if !c.omitsServerName {
		config.ServerName = name
	}
	if c.certFile != "" {
		config.GetClientCertificate = c.loadCertificate
	}
	verifiesName := c.sslModeFor(name) == "verify-full"
	if c.roots == nil && !verifiesName {
		return config
	}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		options := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool()}
		for _, certificate := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(certificate)
		}
		// Unlike Go, libpq accepts the common name of a certificate without alternative names.
		matchesCommonName := len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 &&
			strings.EqualFold(leaf.Subject.CommonName, name)
		if verifiesName && !matchesCommonName {
			options.DNSName = name
		}
		if _, err := leaf.Verify(options); err != nil {
			return rejectf("%w; check the host name and the CA certificate", err)
		}
		return nil
	}
	return config
}

// loadCertificate reads the client certificate. It is called for each connection, so that a renewed
// certificate takes effect without a restart.
func (c *Config) loadCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(c.certFile, c.keyFile)
	if err != nil {
		return nil, fmt.Errorf("client certificate: %w", err)
	}
	return &pair, nil
}

// logIn starts a session; see "Start-up" in PostgreSQL's manual.
func (c *conn) logIn(a *authenticator) error {
	fields := []string{
		"user", a.config.user,
		"database", a.config.Database,
		"application_name", a.config.ApplicationName,
		"client_encoding", "UTF8",
	}
	if a.config.options != "" { // PgBouncer may reject even an empty value
		fields = append(fields, "options", a.config.options)
	}
	startup := protocolVersion + strings.Join(fields, "\x00") + "\x00\x00"
	length := binary.BigEndian.AppendUint32(nil, uint32(4+len(startup)))
	if err := c.send(append(length, startup...)); err != nil {
		return err
	}
	for {
		kind, body, err := c.receive()
		switch {
		case err != nil:
			return err
		case kind == 'E': // ErrorResponse
			return a.explainLoginError(parseError(body))
		case kind == 'R' && len(body) >= 4 && !a.accepted: // an authentication request
			reply, err := a.respond(binary.BigEndian.Uint32(body), body[4:])
			if err == nil && reply != nil {
				err = c.send(appendMessage(nil, 'p', reply))
			}
			if err != nil {
				return err
			}
		case kind == 'Z' && a.accepted: // ReadyForQuery
			return nil
		case kind != 'S' && kind != 'K' && kind != 'N': // ParameterStatus, BackendKeyData, a notice
			return errProtocol
		}
	}
}
