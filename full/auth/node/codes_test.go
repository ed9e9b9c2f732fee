package node

import (
	"log/slog"
	"regexp"
	"testing"

	"dongne/full/auth/mail"
	"dongne/full/internal/testsize"
)

// loggedCodes is a log writer that extracts the codes that a node logs when it has no way to send
// them.
type loggedCodes chan string

func (l loggedCodes) Write(line []byte) (int, error) {
	l <- regexp.MustCompile(`code=(\d+)`).FindStringSubmatch(string(line))[1]
	return len(line), nil
}

func (l loggedCodes) configure(c *Config) {
	c.Sender = mail.New(mail.Config{Log: true, Logger: slog.New(slog.NewTextHandler(l, nil)), Now: c.Now})
}

func TestLoginCodeWorksOnceAtAnyProcess(t *testing.T) {
	codes := make(loggedCodes, 10)
	n := openThreeNodes(t, codes.configure)
	firstUser := ""
	for i := range testsize.Fewer(6) {
		a, b, c := n[i%3], n[(i+1)%3], n[(i+2)%3]
		const noUser, noInvitation = "", ""
		challenge := must(a.SendCode(t.Context(), "minji@example.com", noUser, noInvitation, fromIP(1)))
		proof := CodeLogin{Challenge: challenge.Secret, Code: <-codes}
		p := must(b.LogInByCode(t.Context(), proof, fromIP(1)))
		if firstUser == "" {
			firstUser = p.User
		}
		if p.User != firstUser {
			t.Errorf("login %d has user %s, want %s as in the first login", i, p.User, firstUser)
		}
		_, err := c.LogInByCode(t.Context(), proof, fromIP(1))
		wantError(t, "log in again with the same code", err, ErrCode)
	}
}

func TestConcurrentLoginsWithOneCode(t *testing.T) {
	codes := make(loggedCodes, 1)
	s := openTestNode(t, codes.configure)
	challenge := must(s.SendCode(t.Context(), "+82 10-1234-5678", ana, "", fromIP(1)))
	proof := CodeLogin{Challenge: challenge.Secret, Code: <-codes}
	wantOneSuccess(t, "one code", 8, ErrCode, func(i int) error {
		_, err := s.LogInByCode(t.Context(), proof, fromIP(i))
		return err
	})
}
