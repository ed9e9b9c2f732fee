//go:build system

package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"
	"dongne/internal/token"
)

// These tests wait for tokens to expire in real time.

// TestStreamEndsWithItsToken: a stream ends with a last event when its token ends or is revoked,
// other streams go on, and with another token the client resumes behind what it has seen.
func TestStreamEndsWithItsToken(t *testing.T) {
	c := withAuth(t).start("a")
	minji, ana := c.as("minji", "a"), c.as("ana", "a")
	id := minji.create("group", "ana")
	short := ana
	var brief *http.Response
	for life := time.Second; brief == nil || brief.StatusCode != 200; life *= 2 { // however busy the machine is
		short.Client = ana.Bearer(c.auth.Sign(token.Claims{
			Subject: "ana", Session: "s_short", Expires: time.Now().Add(life),
		}))
		brief = short.Open("GET", "/stream", nil)
	}
	long, other := ana.stream(""), minji.stream("")
	minji.post(id, "one")
	for _, s := range []*feed{long, other} {
		s.message("one")
	}
	if all, err := io.ReadAll(brief.Body); !strings.HasSuffix(string(all), "event: bye\ndata: {}\n\n") {
		t.Errorf("until its token expires, the stream has %q, %v", all, err)
	}
	short.Get("/rooms").WantProblem(401, "token-invalid")

	c.auth.Revoke(servetest.SessionOf("ana"))
	long.next("bye")
	long.wantEnd()
	minji.post(id, "two")
	other.message("two")
	again := ana
	again.Get("/stream").WantProblem(401, "token-invalid")
	again.Client = again.Bearer(c.auth.Sign(token.Claims{Subject: "ana", Session: "s_new"}))
	if m := again.stream(long.id).message("two"); m.From != "minji" {
		t.Errorf("behind what was seen comes %+v", m)
	}
	testwait.Eventually(t, "two streams wait for the end of their tokens, minji's and the new one of ana", func() bool {
		return minji.metric("token_watches") == "2"
	})
}

// TestTicketEndsWithItsToken: a stream by ticket ends when the token ends by which the ticket was
// got, and a ticket is void when that is revoked.
func TestTicketEndsWithItsToken(t *testing.T) {
	c := withAuth(t).start("a")
	ana := c.as("ana", "a")
	long, void := ana.follow("?ticket="+ana.ticket()), ana.ticket()
	// Double the lifetime until it is enough to get a ticket and use it on a busy machine.
	for life := time.Second; ; life *= 2 {
		short := ana
		short.Client = short.Bearer(c.auth.Sign(token.Claims{
			Subject: "ana", Session: "s_short", Expires: time.Now().Add(life),
		}))
		asked := short.Post("/stream/tickets", nil)
		if asked.Status != 201 {
			continue
		}
		ends := ana.follow("?ticket="+servetest.Decode[ticketJSON](asked).Ticket).next("bye", "ticket")
		if ends.Name == "bye" {
			break
		}
	}
	c.auth.Revoke(servetest.SessionOf("ana"))
	long.next("bye")
	long.wantEnd()
	ana.follow("?ticket=" + void).next("ticket")
}
