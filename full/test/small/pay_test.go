//go:build system

package small

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func payBody(from, to string, amount int64) string {
	const format = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	return fmt.Sprintf(format, from, to, amount)
}

func payKey(c servetest.Client, key any) servetest.Client {
	return c.With("Content-Type", "application/json", "Idempotency-Key", fmt.Sprint(key))
}

func TestPayMatchesFullService(t *testing.T) {
	const wallet = "acct_minji:KRW"
	auth := servetest.NewAuth(t) // Without it, the full service gives every user all scopes.
	scenario := func(c servetest.Client) {
		admin := c.As("admin").Bearer(auth.Token("admin", "pay:write"))
		minji := c.As("minji").Bearer(auth.Token("minji"))

		payKey(admin, "cash").Post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
		payKey(admin, "shop").Post("/accounts", `{"id":"shop","currency":"KRW"}`)
		payKey(admin, "shop").Post("/accounts", `{"currency":"KRW","id":"shop","kind":"liability"}`)
		payKey(admin, "hana").Post("/accounts", `{"user":"hana","currency":"KRW"}`)
		for i, body := range []string{
			`{"user":"minji","currency":"KRW"}`,
			`{"user":"minji","currency":"KRW"}`,
			`{"id":"dollars","currency":"USD"}`,
			`{"user":"junho","currency":"KRW"}`,
			`{"id":"acct_junho:KRW","currency":"KRW"}`,
			`{"id":"x","currency":"KRW","kind":"asset"}`,
			`{"id":"x","currency":"KRW","kind":"other"}`,
			`{"id":"x","user":"minji","currency":"KRW"}`,
			`{"id":"..","currency":"KRW"}`,
			`{"id":"x"}`, `{"id":1}`, `{"color":1}`, `{`,
		} {
			payKey(minji, fmt.Sprint("open", i)).Post("/accounts", body)
		}
		minji.Get("/accounts/" + wallet + "/entries")

		for _, want := range []string{"", "true"} {
			for _, reply := range []*servetest.Reply{
				payKey(minji, "early").Post("/transfers", payBody(wallet, "shop", 1)),
				payKey(admin, "deposit").Post("/transfers", payBody("cash", wallet, 100)),
			} {
				if got := reply.Header.Get("Idempotency-Replayed"); got != want {
					t.Errorf("Idempotency-Replayed = %q, want %q: %v", got, want, reply)
				}
			}
		}
		payKey(minji, "open0").Post("/accounts", `{"user":"minji","currency":"KRW"}`)
		for i, body := range []string{
			payBody(wallet, "shop", 30), payBody(wallet, "shop", 71), payBody(wallet, "shop", 0),
			payBody(wallet, "shop", -1), payBody(wallet, wallet, 1), payBody(wallet, "", 1),
			payBody(wallet, "missing", 1000), payBody(wallet, "dollars", 1),
			payBody("cash", wallet, 1), payBody("shop", wallet, 1000),
		} {
			payKey(minji, i).Post("/transfers", body)
		}
		for _, key := range []string{"0", "1", "2", "open0", "a b", strings.Repeat("k", 256)} {
			payKey(minji, key).Post("/transfers", payBody(wallet, "shop", 2))
		}
		minji.Post("/transfers", payBody(wallet, "shop", 1))
		payKey(admin, "payout").Post("/transfers", payBody(wallet, "cash", 10))
		payKey(admin, "fill").Post("/transfers", payBody("cash", "shop", 1<<62-1-90))
		payKey(admin, "overflow").Post("/transfers", payBody("cash", "shop", 1))

		for _, user := range []servetest.Client{admin, minji, c} {
			for _, id := range []string{wallet, "cash", "shop", "missing"} {
				user.Get("/accounts/" + id)
				user.Get("/accounts/" + id + "/entries")
			}
		}
		const entries = "/accounts/" + wallet + "/entries?"
		next := servetest.Decode[struct{ Next string }](minji.Get(entries + "limit=2")).Next
		minji.Get(entries + "limit=2&cursor=" + url.QueryEscape(next))
		for _, query := range []string{"limit=0", "limit=501", "cursor=x", "color=1"} {
			minji.Get(entries + query)
		}
	}
	compare(t, startSmall(t, "pay"), startFull(t, "pay", "DEMO=false", "AUTH_URL="+auth.URL), scenario,
		"id", "transfer", "created_at", "time", "next")
}
