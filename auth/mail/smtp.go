package mail

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"strings"
	"time"

	"dongne/internal/serve"
)

// A Server holds the address and credentials of an SMTP submission server.
type Server struct {
	host, port     string
	implicitTLS    bool // if false, the connection is upgraded with STARTTLS
	user, password string
	from           *mail.Address
}

// send submits one e-mail. A reply code of 500 or more is a permanent error (RFC 5321, section
// 4.2.1).
func (s *Server) send(ctx context.Context, id string, m Message, now time.Time, roots *x509.CertPool) error {
	client, err := s.connect(ctx, &tls.Config{
		ServerName: s.host,
		RootCAs:    roots,
		MinVersion: tls.VersionTLS12,
	})
	if err != nil {
		return err
	}
	defer client.Close()
	if err = client.Mail(s.from.Address); err == nil {
		err = client.Rcpt(m.To)
	}
	if err == nil {
		err = writeData(client, s.compose(id, m, now))
	}
	var response *textproto.Error
	if errors.As(err, &response) && response.Code >= 500 {
		// Omit the reply's text, which may contain the recipient's address and would be logged.
		return permanentError{fmt.Errorf("the mail server responded with code %d", response.Code)}
	}
	if err == nil {
		_ = client.Quit() // the server has accepted the mail, so an error does not matter
	}
	return err
}

func writeData(client *smtp.Client, text []byte) error {
	w, err := client.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(text); err != nil {
		return err
	}
	return w.Close()
}

// connect opens an authenticated SMTP session. It requires TLS unless the server has a loopback
// address.
func (s *Server) connect(ctx context.Context, config *tls.Config) (*smtp.Client, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(s.host, s.port))
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline) // fails only if the connection is closed
	}
	if s.implicitTLS {
		conn = tls.Client(conn, config)
	}
	client, err := smtp.NewClient(conn, s.host)
	if err != nil {
		conn.Close()
		return nil, err
	}
	if err := s.handshake(client, config); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

func (s *Server) handshake(client *smtp.Client, config *tls.Config) error {
	if err := client.Hello(s.domain()); err != nil {
		return err
	}
	if offered, _ := client.Extension("STARTTLS"); offered && !s.implicitTLS {
		if err := client.StartTLS(config); err != nil {
			return err
		}
	} else if !s.implicitTLS && !serve.IsLoopback(s.host) {
		return errors.New("the mail server does not support STARTTLS")
	}
	if s.user == "" || s.password == "" {
		return nil
	}
	var auth smtp.Auth = &loginAuth{s}
	if _, mechanisms := client.Extension("AUTH"); strings.Contains(" "+mechanisms+" ", " PLAIN ") {
		auth = smtp.PlainAuth("", s.user, s.password, s.host)
	}
	if err := client.Auth(auth); err != nil {
		return errors.New("the mail server rejected the username and password in MAIL")
	}
	return nil
}

// loginAuth implements the SASL mechanism LOGIN (draft-murchison-sasl-login). Some servers support
// no other password mechanism.
type loginAuth struct{ *Server }

// Start implements smtp.Auth.
func (l *loginAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if !server.TLS && !serve.IsLoopback(server.Name) {
		return "", nil, errors.New("the connection to the mail server is not encrypted")
	}
	return "LOGIN", nil, nil
}

// Next implements smtp.Auth. The server asks for the username first, and then for the password.
func (l *loginAuth) Next(challenge []byte, more bool) ([]byte, error) {
	switch {
	case !more:
		return nil, nil
	case strings.HasPrefix(strings.ToLower(string(challenge)), "user"):
		return []byte(l.user), nil
	}
	return []byte(l.password), nil
}

func (s *Server) domain() string {
	return s.from.Address[strings.LastIndexByte(s.from.Address, '@')+1:]
}

// compose formats an e-mail according to RFC 5322. The Auto-Submitted header prevents automatic
// replies (RFC 3834).
func (s *Server) compose(id string, m Message, now time.Time) []byte {
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", s.from.String()},
		{"To", (&mail.Address{Address: m.To}).String()},
		{"Subject", mime.BEncoding.Encode("utf-8", m.Subject)},
		{"Date", now.Format(time.RFC1123Z)},
		{"Message-ID", "<" + id + "@" + s.domain() + ">"},
		{"Auto-Submitted", "auto-generated"},
		{"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"},
		{"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", h[0], h[1])
	}
	b.WriteString("\r\n")
	body := quotedprintable.NewWriter(&b)
	_, _ = body.Write([]byte(m.Text)) // writing to a bytes.Buffer cannot fail
	_ = body.Close()
	return b.Bytes()
}
