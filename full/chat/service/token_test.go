//go:build system

package service

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"
)

// These tests wait for tokens to expire in real time.

// A stream ends with a bye event when its token expires or is revoked. Other streams continue, and
// the client can resume with a new token.
func TestStreamEndsWithItsToken(t *testing.T) {
	c := withAuth(t).start("a")
	minji, ana := c.as("minji", "a"), c.as("ana", "a")
	id := minji.createRoom("group", "ana")
	shortLivedUser := ana
	var expiring *http.Response
	// Double the lifetime until it is enough to open the stream on a busy machine.
	for lifetime := time.Second; expiring == nil || expiring.StatusCode != 200; lifetime *= 2 {
		shortLivedUser.Client = ana.Bearer(c.auth.Sign(token.Claims{
			Subject: "ana", Session: "s_short", Expires: time.Now().Add(lifetime),
		}))
		expiring = shortLivedUser.Open("GET", "/stream", nil)
	}
	longLived, other := ana.stream(fromNow), minji.stream(fromNow)
	minji.post(id, "one")
	for _, s := range []*eventStream{longLived, other} {
		s.awaitMessage("one")
	}
	if all, err := io.ReadAll(expiring.Body); !strings.HasSuffix(string(all), "event: bye\ndata: {}\n\n") {
		t.Errorf("the stream with the expiring token has %q, %v; want it to end with a bye event", all, err)
	}
	shortLivedUser.Get("/rooms").WantProblem(401, "token-invalid")

	c.auth.Revoke(servetest.SessionOf("ana"))
	longLived.next("bye")
	longLived.wantEnd()
	minji.post(id, "two")
	other.awaitMessage("two")
	renewed := ana
	renewed.Get("/stream").WantProblem(401, "token-invalid")
	renewed.Client = renewed.Bearer(c.auth.Sign(token.Claims{Subject: "ana", Session: "s_new"}))
	if m := renewed.stream(longLived.lastID).awaitMessage("two"); m.From != "minji" {
		t.Errorf("the resumed stream has %+v, want minji's message", m)
	}
	testwait.Eventually(t, "only the tokens of the two open streams are watched", func() bool {
		return c.asAdmin("a").metric("token_watches") == "2"
	})
}

// A stream that was opened with a ticket ends when the token that requested the ticket expires or
// is revoked. Revoking the token also invalidates unused tickets.
func TestTicketEndsWithItsToken(t *testing.T) {
	c := withAuth(t).start("a")
	ana := c.as("ana", "a")
	longLived, unusedTicket := ana.streamWithoutHeaders("?ticket="+ana.ticket()), ana.ticket()
	// Double the lifetime until it is enough to get a ticket and use it on a busy machine.
	for lifetime := time.Second; ; lifetime *= 2 {
		shortLivedUser := ana
		shortLivedUser.Client = shortLivedUser.Bearer(c.auth.Sign(token.Claims{
			Subject: "ana", Session: "s_short", Expires: time.Now().Add(lifetime),
		}))
		reply := shortLivedUser.Post("/stream/tickets", nil)
		if reply.Status != 201 {
			continue
		}
		lastEvent := ana.streamWithoutHeaders("?ticket="+servetest.Decode[ticketJSON](reply).Ticket).
			next("bye", "ticket")
		if lastEvent.Name == "bye" {
			break
		}
	}
	c.auth.Revoke(servetest.SessionOf("ana"))
	longLived.next("bye")
	longLived.wantEnd()
	ana.streamWithoutHeaders("?ticket=" + unusedTicket).next("ticket")
}

// asAdmin returns an administrator's client for a node of a cluster that has auth.
func (c *cluster) asAdmin(name string) userClient {
	return userClient{c.nodes[name].client.Bearer(c.auth.Token("root", serve.AdminScope))}
}
