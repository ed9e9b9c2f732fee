package node

import (
	"log/slog"
	"regexp"
	"testing"

	"dongne/auth/mail"
	"dongne/internal/testsize"
)

// logged are the codes that nodes write to their log, as nothing sends them.
type logged chan string

func (l logged) Write(line []byte) (int, error) {
	l <- regexp.MustCompile(`code=(\d+)`).FindStringSubmatch(string(line))[1]
	return len(line), nil
}

func (l logged) sendTo(c *Config) {
	c.Sender = mail.New(mail.Config{Log: true, Logger: slog.New(slog.NewTextHandler(l, nil)), Now: c.Now})
}

// TestSharedCodes: a code that one process sent is good at another, once.
func TestSharedCodes(t *testing.T) {
	codes := make(logged, 10)
	n := three(t, codes.sendTo)
	first := ""
	for i := range testsize.Fewer(6) {
		a, b, c := n[i%3], n[(i+1)%3], n[(i+2)%3]
		asked := must(a.SendCode(t.Context(), "minji@example.com", "", "", at(1)))
		proof := ByCode{Challenge: asked.Secret, Code: <-codes}
		p := must(b.LogInByCode(t.Context(), proof, at(1)))
		if first == "" {
			first = p.User
		}
		if p.User != first {
			t.Errorf("log-in %d is that of %s, the first that of %s", i, p.User, first)
		}
		_, err := c.LogInByCode(t.Context(), proof, at(1))
		wantError(t, "log in again with the same code", err, ErrCode)
	}
}

// TestCodesRace: of many who use one code at once, one comes in.
func TestCodesRace(t *testing.T) {
	codes := make(logged, 1)
	s := open(t, codes.sendTo)
	asked := must(s.SendCode(t.Context(), "+82 10-1234-5678", ana, "", at(1)))
	proof := ByCode{Challenge: asked.Secret, Code: <-codes}
	wantOne(t, "one code", 8, ErrCode, func(i int) error {
		_, err := s.LogInByCode(t.Context(), proof, at(i))
		return err
	})
}
