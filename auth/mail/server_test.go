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

// mailServer is a small SMTP server (RFC 5321, 3207, 4954) for one mail.
type mailServer struct {
	tls, bare  bool // TLS from the start; none at all
	mechanisms string
	busy       int    // connections that are told to come later
	unknown    bool   // no mailbox is known
	password   string // "": s3cret
	roots      *x509.CertPool

	config    *tls.Config
	recipient string
	mails     chan string
}

// start returns its URL. It ends with the test.
func (s *mailServer) start(t *testing.T) string {
	t.Helper()
	certified := httptest.NewTLSServer(nil)
	s.config = &tls.Config{Certificates: certified.TLS.Certificates}
	s.roots = x509.NewCertPool()
	s.roots.AddCert(certified.Certificate())
	certified.Close()
	s.mails = make(chan string, 1)
	if s.password == "" {
		s.password = "s3cret"
	}
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	ended := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-ended })
	go func() {
		defer close(ended)
		for n := 0; ; n++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.serve(conn, n)
		}
	}()
	scheme := map[bool]string{true: "smtps"}[s.tls]
	if scheme == "" {
		scheme = "smtp"
	}
	return fmt.Sprintf("%s://me%%40example.com:s3cret@%s/", scheme, l.Addr())
}

func (s *mailServer) taken() string { return <-s.mails }

func (s *mailServer) serve(conn net.Conn, n int) {
	secure := s.tls
	if s.tls {
		conn = tls.Server(conn, s.config)
	}
	defer func() { conn.Close() }()
	say := func(line string) { fmt.Fprintf(conn, "%s\r\n", line) }
	in := textproto.NewReader(bufio.NewReader(conn))
	if n < s.busy {
		say("421 come later")
		return
	}
	say("220 here")
	for {
		line, err := in.ReadLine()
		if err != nil {
			return
		}
		command, rest, _ := strings.Cut(line, " ")
		switch strings.ToUpper(command) {
		case "EHLO":
			say("250-here")
			if !secure && !s.bare {
				say("250-STARTTLS")
			}
			say("250 AUTH " + s.mechanisms)
		case "STARTTLS":
			say("220 go on")
			conn, secure = tls.Server(conn, s.config), true
			in = textproto.NewReader(bufio.NewReader(conn))
		case "AUTH":
			if (secure || s.bare) && s.admits(rest, in, say) {
				say("235 welcome")
			} else {
				say("535 no")
			}
		case "RCPT":
			s.recipient = strings.TrimSuffix(strings.TrimPrefix(rest, "TO:<"), ">")
			if s.unknown {
				say("550 <" + s.recipient + "> is not known")
				continue
			}
			say("250 yes")
		case "DATA":
			say("354 go on")
			text, err := io.ReadAll(in.DotReader())
			if err != nil {
				return
			}
			s.mails <- string(text)
			say("250 taken")
		case "QUIT":
			say("221 bye")
			return
		default:
			say("250 yes")
		}
	}
}

func (s *mailServer) admits(how string, in *textproto.Reader, say func(string)) bool {
	decode := func(text string) string { b, _ := base64.StdEncoding.DecodeString(text); return string(b) }
	if plain, ok := strings.CutPrefix(how, "PLAIN "); ok {
		return strings.Contains(s.mechanisms, "PLAIN") && decode(plain) == "\x00me@example.com\x00"+s.password
	}
	answers := ""
	for _, question := range []string{"Username:", "Password:"} {
		say("334 " + base64.StdEncoding.EncodeToString([]byte(question)))
		line, _ := in.ReadLine()
		answers += decode(line) + " "
	}
	return how == "LOGIN" && answers == "me@example.com "+s.password+" "
}

// text is what people read of a mail.
func (s *mailServer) text(t *testing.T, m *mail.Message) string {
	t.Helper()
	if subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject")); err != nil || subject != message.Subject {
		t.Errorf("subject %q, %v", subject, err)
	}
	text, err := io.ReadAll(quotedprintable.NewReader(m.Body))
	if err != nil {
		t.Error(err)
	}
	return string(text)
}
