package api

import (
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"

	"github.com/google/go-cmp/cmp"
)

var start = time.Date(2026, 12, 22, 15, 0, 0, 0, time.UTC)

// A fakeClock returns the time that a test has set.
type fakeClock struct{ time.Time }

func (c *fakeClock) now() time.Time { return c.Time }

const sharedSecret = "one that the nodes share"

func TestTicketRedeem(t *testing.T) {
	clock := &fakeClock{start}
	a, b := NewTickets([]byte(sharedSecret), clock.now), NewTickets([]byte(sharedSecret), clock.now)
	others := map[string]*Tickets{
		"another secret": NewTickets([]byte("one that others have"), clock.now),
		"no secret":      NewTickets(nil, clock.now),
		"a short secret": NewTickets([]byte("short"), clock.now),
	}
	claims := &token.Claims{Subject: "minji", ID: "t1", Session: "s1", Expires: start.Add(time.Minute)}
	for _, caller := range []serve.Identity{{User: "minji"}, {User: "minji", Claims: claims}} {
		text, until := a.issue(caller)
		const base64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
		if !until.Equal(start.Add(ticketLifetime)) || strings.Trim(text, base64URL) != "" {
			t.Errorf("issue = %q, %v; want base64url text that expires after ticketLifetime", text, until)
		}
		for name, other := range others {
			if _, err := other.redeem(text); err != errInvalidTicket {
				t.Errorf("redeem on a node with %s = %v, want errInvalidTicket", name, err)
			}
		}
		got, err := b.redeem(text)
		if diff := cmp.Diff(caller, got); diff != "" || err != nil {
			t.Errorf("redeem: %v, mismatch (-want +got):\n%s", err, diff)
		}
		if _, err := b.redeem(text); err != errInvalidTicket {
			t.Errorf("the second redeem = %v, want errInvalidTicket", err)
		}
	}
	for _, text := range []string{"", "x", "é", strings.Repeat("A", 100)} {
		if _, err := a.redeem(text); err != errInvalidTicket {
			t.Errorf("redeem(%q) = %v, want errInvalidTicket", text, err)
		}
	}
	for _, other := range others {
		text, _ := other.issue(serve.Identity{User: "minji"})
		if _, err := other.redeem(text); err != nil {
			t.Errorf("redeem of a node's own ticket = %v, want success", err)
		}
	}
}

// A ticket is accepted exactly once, no matter when it is presented again, and even if the issuer's
// clock is skewed.
func TestTicketIsAcceptedOnlyOnce(t *testing.T) {
	for _, skew := range []time.Duration{0, maxClockSkew, -ticketLifetime / 2} {
		clock := &fakeClock{start}
		issuerClock := &fakeClock{start.Add(skew)}
		redeemer := NewTickets([]byte(sharedSecret), clock.now)
		issuer := NewTickets([]byte(sharedSecret), issuerClock.now)
		// Vary the time of issue, so that the tickets fall at different points of a replay window.
		for wait := time.Duration(0); wait < 3*replayWindow; wait += 7 * time.Second {
			clock.Time, issuerClock.Time = clock.Add(wait), issuerClock.Add(wait)
			text, _ := issuer.issue(serve.Identity{User: "minji"})
			accepted := 0
			for elapsed := time.Duration(0); elapsed <= 3*replayWindow; elapsed += time.Second {
				if _, err := redeemer.redeem(text); err == nil {
					accepted++
				}
				clock.Time, issuerClock.Time = clock.Add(time.Second), issuerClock.Add(time.Second)
			}
			if accepted != 1 {
				t.Errorf("with the issuer's clock %v ahead, after waiting %v: "+
					"the ticket was accepted %d times, want 1", skew, wait, accepted)
			}
		}
	}
}

// A ticket is rejected once it has expired. It is also rejected if its expiry time is so far in the
// future that the issuer's clock must be ahead by more than maxClockSkew.
func TestExpiredAndFutureTicketsAreRejected(t *testing.T) {
	clock, futureClock := &fakeClock{start}, &fakeClock{start.Add(maxClockSkew + time.Second)}
	tickets := NewTickets([]byte(sharedSecret), clock.now)
	text, until := tickets.issue(serve.Identity{User: "minji"})
	clock.Time = until
	if _, err := tickets.redeem(text); err != errInvalidTicket {
		t.Errorf("redeem at the expiry time = %v, want errInvalidTicket", err)
	}
	clock.Time = start
	text, _ = NewTickets([]byte(sharedSecret), futureClock.now).issue(serve.Identity{User: "minji"})
	if _, err := tickets.redeem(text); err != errInvalidTicket {
		t.Errorf("redeem of a ticket from a clock that is too far ahead = %v, want errInvalidTicket", err)
	}
}

// Once maxUsedTickets tickets have been used, further tickets are rejected until the next
// replayWindow starts.
func TestUsedTicketsAreBounded(t *testing.T) {
	clock := &fakeClock{start}
	tickets := NewTickets(nil, clock.now)
	// Fill the set of used tickets with distinct nonces.
	for n := range maxUsedTickets {
		tickets.used[nonce{byte(n), byte(n >> 8), byte(n >> 16)}] = struct{}{}
	}
	// The first ticket is redeemed in the full window, and the second in the next window.
	for _, want := range []error{errInvalidTicket, nil} {
		text, _ := tickets.issue(serve.Identity{User: "minji"})
		if _, err := tickets.redeem(text); err != want {
			t.Errorf("redeem with %d used tickets = %v, want %v", len(tickets.used), err, want)
		}
		clock.Time = clock.Add(replayWindow)
	}
}
