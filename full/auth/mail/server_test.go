package mail

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"strings"
	"testing"
)

// mailServer is a small SMTP server (RFC 5321) with STARTTLS (RFC 3207) and AUTH (RFC 4954). It can
// receive one mail.
type mailServer struct {
	implicitTLS     bool
	plaintext       bool              // offer no TLS at all
	mechanisms      string            // the AUTH mechanisms to offer, separated by spaces
	busyConnections int               // number of initial connections that get a 421 reply
	replies         map[string]string // replaces the replies to some commands
	roots           *x509.CertPool

	config    *tls.Config
	recipient string
	mails     chan string
}

// start runs the server until the test ends, and returns its URL.
func (s *mailServer) start(t *testing.T) string {
	t.Helper()
	certSource := httptest.NewTLSServer(nil)
	s.config = &tls.Config{Certificates: certSource.TLS.Certificates}
	s.roots = x509.NewCertPool()
	s.roots.AddCert(certSource.Certificate())
	certSource.Close()
	s.mails = make(chan string, 1)
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for n := 0; ; n++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.serve(conn, n)
		}
	}()
	scheme := "smtp"
	if s.implicitTLS {
		scheme = "smtps"
	}
	return fmt.Sprintf("%s://me%%40example.com:s3cret@%s/", scheme, l.Addr())
}

func (s *mailServer) receivedMail() string { return <-s.mails }

func (s *mailServer) serve(conn net.Conn, connIndex int) {
	secure := s.implicitTLS
	if s.implicitTLS {
		conn = tls.Server(conn, s.config)
	}
	defer func() { conn.Close() }()
	reply := func(line string) { fmt.Fprintf(conn, "%s\r\n", line) }
	in := textproto.NewReader(bufio.NewReader(conn))
	if connIndex < s.busyConnections {
		reply("421 come later")
		return
	}
	reply("220 here")
	for {
		line, err := in.ReadLine()
		if err != nil {
			return
		}
		command, rest, _ := strings.Cut(line, " ")
		if text, ok := s.replies[command]; ok {
			reply(text)
			continue
		}
		switch strings.ToUpper(command) {
		case "EHLO":
			reply("250-here")
			if !secure && !s.plaintext {
				reply("250-STARTTLS")
			}
			reply("250 AUTH " + s.mechanisms)
		case "STARTTLS":
			reply("220 go on")
			conn, secure = tls.Server(conn, s.config), true
			in = textproto.NewReader(bufio.NewReader(conn))
		case "AUTH":
			if (secure || s.plaintext) && s.authenticate(rest, in, reply) {
				reply("235 welcome")
			} else {
				reply("535 no")
			}
		case "RCPT":
			s.recipient = strings.TrimSuffix(strings.TrimPrefix(rest, "TO:<"), ">")
			reply("250 yes")
		case "DATA":
			reply("354 go on")
			text, err := io.ReadAll(in.DotReader())
			if err != nil {
				return
			}
			s.mails <- string(text)
			reply("250 taken")
		case "QUIT":
			reply("221 bye")
			return
		default:
			reply("250 yes")
		}
	}
}

func (s *mailServer) authenticate(authArgs string, in *textproto.Reader, reply func(string)) bool {
	decode := func(text string) string { b, _ := base64.StdEncoding.DecodeString(text); return string(b) }
	if plain, ok := strings.CutPrefix(authArgs, "PLAIN "); ok {
		// PLAIN sends an empty authorization identity, the user and the password, separated by NUL
		// bytes.
		return strings.Contains(s.mechanisms, "PLAIN") && decode(plain) == "\x00me@example.com\x00s3cret"
	}
	credentials := ""
	for _, challenge := range []string{"Username:", "Password:"} {
		reply("334 " + base64.StdEncoding.EncodeToString([]byte(challenge)))
		line, _ := in.ReadLine()
		credentials += decode(line) + " "
	}
	return authArgs == "LOGIN" && credentials == "me@example.com s3cret "
}

// decodeBody checks the subject of m and returns its decoded body.
func (s *mailServer) decodeBody(t *testing.T, m *mail.Message) string {
	t.Helper()
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	if err != nil || subject != message.Subject {
		t.Errorf("decoded subject = %q, %v; want %q", subject, err, message.Subject)
	}
	text, err := io.ReadAll(quotedprintable.NewReader(m.Body))
	if err != nil {
		t.Error(err)
	}
	return string(text)
}
