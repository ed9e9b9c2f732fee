package mail

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestLogHasServersReasonWithoutSecrets(t *testing.T) {
	for _, c := range []struct {
		command, reply, want string
		attempts             uint64
	}{
		{"AUTH", "454 Try later", "454 Try later", 3},
		{"AUTH", "534-5.7.9 Use an\r\n534 5.7.9 app password", `534 5.7.9 Use an\n5.7.9 app password`, 1},
		{"AUTH", "535 s3cret, czNjcmV0, AG1lQGV4YW1wbGUuY29tAHMzY3JldA==", "535 …, …, …", 1},
		{"AUTH", "s3cret?", "…?", 3},
		{"RCPT", "450 <Minji@EXAMPLE.com> is greylisted", "450 <…> is greylisted", 3},
		{"RCPT", "550 No user minji", "550 No user …", 1},
		{"DATA", "554 Not verified: me@example.com", "554 Not verified: me@example.com", 1},
		{"DATA", "554 Spam: 042137 https://a.example/#reset", "554 Spam: … …", 1},
		{"DATA", "554 " + strings.Repeat("x", 5000), "554 xxx", 1},
	} {
		var log bytes.Buffer
		server := mailServer{mechanisms: "PLAIN", replies: map[string]string{c.command: c.reply}}
		smtpServer := must(ParseServer(server.start(t)))
		s := newTestSender(Config{
			SMTP: smtpServer, Roots: server.roots, Logger: slog.New(slog.NewJSONHandler(&log, nil)),
		})
		m := message
		m.Link = "https://a.example/#reset"
		s.Send(m)
		s.wantCounts(t, c.want, 0, c.attempts, 1)
		s.Close()
		if !strings.Contains(log.String(), c.want) || log.Len() > 1000 {
			t.Errorf("%s: log = %s, want a short line with %s", c.command, &log, c.want)
		}
	}
}
