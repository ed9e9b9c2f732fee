package e2e

import (
	"io"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/emersion/go-smtp"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// A mailServer is an SMTP server that collects the text of each message by recipient.
type mailServer struct {
	t       *testing.T
	setting string // the environment variable that makes auth use this server

	mu     sync.Mutex
	unread map[string][]string
}

func startMailServer(t *testing.T) *mailServer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.NoError(t, err)
	m := &mailServer{t: t, unread: map[string][]string{},
		setting: "MAIL=smtp://" + listener.Addr().String() + "/?from=no-reply@dongne.test"}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return &mailSession{server: m}, nil
	}))
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return m
}

// read waits until the recipient has an unread message that matches a pattern, and marks the
// message as read. It returns the text of the pattern's last capture group, or the entire match if
// the pattern has no groups.
func (m *mailServer) read(to, pattern string) (found string) {
	m.t.Helper()
	wanted := regexp.MustCompile(pattern)
	testwait.Eventually(m.t, to+" receives "+pattern, func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		i := slices.IndexFunc(m.unread[to], wanted.MatchString)
		if i < 0 {
			return false
		}
		found = wanted.FindStringSubmatch(m.unread[to][i])[wanted.NumSubexp()]
		m.unread[to] = slices.Delete(m.unread[to], i, i+1)
		return true
	})
	return found
}

type mailSession struct {
	server *mailServer
	to     string
}

func (*mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (*mailSession) Reset()                               {}
func (*mailSession) Logout() error                        { return nil }

func (s *mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.to = to
	return nil
}

func (s *mailSession) Data(r io.Reader) error {
	message, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(quotedprintable.NewReader(message.Body))
	if err != nil {
		return err
	}
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	s.server.unread[s.to] = append(s.server.unread[s.to], string(text))
	return nil
}
