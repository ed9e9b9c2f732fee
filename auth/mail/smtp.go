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

// Server is an SMTP server that takes mail from us.
type Server struct {
	host, port     string
	implicitTLS    bool // from the start; otherwise by STARTTLS
	user, password string
	from           *mail.Address
}

// send hands a mail over. An answer from 500 on is final (RFC 5321, section 4.2.1).
func (s *Server) send(ctx context.Context, id string, m Message, now time.Time, roots *x509.CertPool) error {
	client, err := s.connect(ctx, &tls.Config{ServerName: s.host, RootCAs: roots, MinVersion: tls.VersionTLS12})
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
		return permanentError{fmt.Errorf("the mail server responded with code %d",
			response.Code)} // its text may repeat the address
	}
	if err == nil {
		_ = client.Quit() // the mail is taken, whatever comes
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

// connect logs in, over TLS. Without it a server is only believed on this machine.
func (s *Server) connect(ctx context.Context, config *tls.Config) (*smtp.Client, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(s.host, s.port))
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline) // a connection that has none is closed at once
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

// loginAuth is the mechanism LOGIN, the only one with a password that some servers have (draft-murchison-sasl-login).
type loginAuth struct{ *Server }

// Start implements smtp.Auth.
func (l *loginAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if !server.TLS && !serve.IsLoopback(server.Name) {
		return "", nil, errors.New("the connection to the mail server is not encrypted")
	}
	return "LOGIN", nil, nil
}

// Next implements smtp.Auth: first the user is asked for, then the password.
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

// compose writes a mail as RFC 5322 has it. Programs do not answer it by themselves (RFC 3834).
func (s *Server) compose(id string, m Message, now time.Time) []byte {
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", s.from.String()}, {"To", (&mail.Address{Address: m.To}).String()}, {"Subject", mime.BEncoding.Encode("utf-8", m.Subject)},
		{"Date", now.Format(time.RFC1123Z)}, {"Message-ID", "<" + id + "@" + s.domain() + ">"}, {"Auto-Submitted", "auto-generated"},
		{"MIME-Version", "1.0"}, {"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", h[0], h[1])
	}
	b.WriteString("\r\n")
	body := quotedprintable.NewWriter(&b)
	_, _ = body.Write([]byte(m.Text)) // a buffer takes everything
	_ = body.Close()
	return b.Bytes()
}
