package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

// A step is a request and the expected response. It is a POST if it has a body.
type step struct {
	user, key, path, body string
	status                int
	contains              string
}

const wallet = "acct_minji:KRW"

var setup = []step{
	{"admin", "a", "/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`, 201, "asset"},
	{"minji", "a", "/accounts", `{"user":"minji","currency":"KRW"}`, 201, wallet},
	{"junho", "a", "/accounts", `{"id":"shop","currency":"KRW"}`, 201, `"owner":"junho"`},
	{"minji", "b", "/transfers", pay(wallet, "shop", 30), 409, "insufficient-funds"},
	{"admin", "b", "/transfers", pay("cash", wallet, 100), 201, `"amount":"100"`},
}

func pay(from, to string, amount int64) string {
	const format = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	return fmt.Sprintf(format, from, to, amount)
}

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

func TestAPI(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.check(t, []step{
		{"junho", "", "/accounts/shop/entries", "", 200, `{"items":[]}`},
		{"minji", "", "/transfers", pay(wallet, "shop", 30), 400, "idempotency-key-missing"},
		{"minji", "c", "/transfers", pay(wallet, "shop", -1), 400, "request-invalid"},
		{"minji", "c", "/transfers", pay(wallet, wallet, 30), 400, "legs-invalid"},
		{"minji", "c", "/transfers", `{"hold":true}`, 400, "json-unknown-field"},
		{"minji", "c", "/transfers", `{"amount":{"amount":"x"}}`, 400, "json-type"},
	})
	body, _ := s.send(t, step{"minji", "c", "/transfers", pay(wallet, "shop", 30), 201, `"amount":"30"`})
	var paid struct{ ID string }
	must(t, json.Unmarshal([]byte(body), &paid))
	if paid.ID == "" {
		t.Errorf("the transfer %s has no ID", body)
	}
	s.check(t, []step{
		{"minji", "c", "/transfers", pay(wallet, "shop", 31), 422, "idempotency-key-reused"},
		{"minji", "d", "/transfers", pay("shop", wallet, 1), 403, "forbidden"},
		{"minji", "e", "/transfers", pay(wallet, "cash", 1), 403, "forbidden"},
		{"minji", "f", "/accounts", `{"id":"x","currency":"KRW","kind":"asset"}`, 403, "forbidden"},
		{"admin", "c", "/transfers", pay("cash", wallet, maxAmount), 409, "balance-overflow"},
		{"admin", "d", "/transfers", pay("cash", wallet, maxAmount+1), 400, "request-invalid"},
		{"junho", "", "/accounts/shop", "", 200, `"amount":"30"`},
		{"minji", "", "/accounts/shop", "", 404, "account-unknown"},
		{"minji", "", "/accounts/" + wallet + "/entries?limit=1", "", 200, `"next":"1"`},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=1", "", 200, `"balance":"70"`},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=3", "", 400, "cursor-invalid"},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=-1", "", 400, "cursor-invalid"},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=x", "", 400, "cursor-invalid"},
		{"minji", "", "/accounts/shop/entries", "", 404, "account-unknown"},
		{"admin", "", "/accounts/shop/entries", "", 200, `"transfer":"` + paid.ID + `"`},
		{"minji", "g", "/transfers", pay(wallet, "missing", 1), 404, "account-unknown"},
		{"minji", "h", "/transfers", pay(wallet, "shop", 71), 409, "insufficient-funds"},
		{"minji", "i", "/transfers", pay(wallet, "shop", 70), 201, `"amount":"-70"`},
		{"minji", "i", "/transfers", pay(wallet, "cash", 70), 422, "idempotency-key-reused"},
		{"minji", "i", "/transfers", pay("cash", "shop", 70), 422, "idempotency-key-reused"},
		{"minji", "i", "/accounts", `{"id":"x","currency":"KRW"}`, 422, "idempotency-key-reused"},
		{"junho", "i", "/transfers", pay(wallet, "shop", 70), 403, "forbidden"}, // Keys are per user.
		{"admin", "e", "/transfers", pay("shop", "cash", 100), 201, ""},         // a payout
		{"admin", "", "/accounts/cash", "", 200, `"amount":"0"`},
		{"admin", "f", "/transfers", pay("cash", wallet, maxAmount), 201, ""},
		{"", "a", "/accounts", `{"id":"x","currency":"KRW"}`, 401, "unauthenticated"},
		{"", "", "/accounts/shop", "", 401, "unauthenticated"},
	})
}

func TestAccountRules(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	long := strings.Repeat("a", 64)
	s.check(t, []step{
		{"minji", "c", "/accounts", `{"id":"shop","currency":"KRW"}`, 409, "account-exists"},
		{"minji", "i", "/accounts", `{"id":"shop","currency":"USD"}`, 409, "account-exists"},
		{"minji", "j", "/transfers", pay("shop", wallet, 1), 403, "forbidden"}, // It is also empty.
		{"minji", "b", "/transfers", pay(wallet, "shop", 1), 422, "idempotency-key-reused"},
		{"admin", "e", "/transfers", pay("cash", "shop", maxAmount), 409, "balance-overflow"},
		{"minji", "d", "/accounts", `{"id":"acct_bo:KRW","currency":"KRW"}`, 400, "request-invalid"},
		{"minji", "e", "/accounts", `{"id":"dollars","currency":"USD"}`, 201, ""},
		{"minji", "f", "/transfers", pay(wallet, "dollars", 1), 400, "currency-mismatch"},
		{"admin", "c", "/accounts", `{"id":"bank","currency":"KRW","kind":"asset"}`, 201, ""},
		{"admin", "d", "/transfers", pay(wallet, "bank", 1), 409, "insufficient-funds"},
		{"minji", "g", "/accounts", `{"id":"` + long + `","currency":"KRW"}`, 201, ""},
		{"minji", "h", "/transfers", pay(wallet, long, 1), 201, ""},
		{"minji", "h", "/transfers", pay(wallet, long, 2), 422, "idempotency-key-reused"},
		{"minji", "H", "/transfers", pay(wallet, long, 2), 201, ""},
		{"minji", "", "/accounts/" + wallet + "/entries?limit=1&cursor=1", "", 200, `"next":"2"`},
		{"minji", "k", "/accounts", `{"user":"bo","currency":"KRW"}`, 403, "forbidden"},
		{"admin", "k", "/accounts", `{"user":"bo","currency":"KRW"}`, 201, `"owner":"bo"`},
		{"bo", "k", "/accounts", `{"user":"bo","currency":"USD"}`, 201, "acct_bo:USD"},
		{"b", "ok", "/accounts", `{"user":"bo","currency":"USD"}`, 409, "account-exists"},
		{long, "k", "/accounts", `{"user":"` + long + `","currency":"KRW"}`, 201, ""},
		{"minji", "l", "/transfers", pay(wallet, "acct_"+long+":KRW", 1), 201, ""},
		{"minji", "m", "/transfers", pay("dollars", wallet, 1), 400, "currency-mismatch"},
		{"Minji", "", "/accounts/" + wallet, "", 404, "account-unknown"},
		{"min", "", "/accounts/" + wallet, "", 404, "account-unknown"},
		{"Admin", "", "/accounts/" + wallet, "", 404, "account-unknown"},
	})
}

func TestMalformedRequestsDoNotUseUpTheKey(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	valid := pay(wallet, "shop", 1)
	for _, c := range []struct{ path, body string }{
		{"/accounts", `{"id":"x","currency":"KRW","kind":"unknown"}`},
		{"/accounts", `{"id":"x","currency":"XXX"}`},
		{"/accounts", `{"id":"a/b","currency":"KRW"}`},
		{"/accounts", `{"id":"` + strings.Repeat("a", 65) + `","currency":"KRW"}`},
		{"/accounts", `{"currency":"KRW"}`},
		{"/accounts", `{"user":"a b","currency":"KRW"}`},
		{"/accounts", `{"user":"minji","id":"acct_bo:KRW","currency":"KRW"}`},
		{"/accounts", `{"user":"minji","kind":"asset","currency":"USD"}`},
		{"/transfers", pay("", "shop", 1)},
		{"/transfers", pay(wallet, "a b", 1)},
		{"/transfers", pay(wallet, "shop", 0)},
		{"/transfers", strings.Replace(valid, `"KRW"`, `"XXX"`, 1)},
	} {
		s.check(t, []step{{"minji", "c", c.path, c.body, 400, "request-invalid"}})
	}
	s.check(t, []step{
		{"minji", "c", "/transfers", valid + "{}", 400, "json-syntax"},
		{"minji", "c", "/transfers", `{"amount":{"amount":1}}`, 400, "digits in quotes"},
		{"minji", "c", "/transfers", strings.Replace(valid, `"1"`, `"+5"`, 1), 400, "json-type"},
		{"minji", "c", "/transfers", strings.Replace(valid, `"1"`, `"010"`, 1), 400, "json-type"},
		{"minji", "c", "/transfers", strings.Replace(valid, `"1"`, `"1","AMOUNT":"9"`, 1), 400, "duplicate"},
		{"minji", "c", "/transfers", "\"\xff\"", 400, "json-encoding"},
		{"minji", "c", "/transfers", strings.Repeat(" ", maxBodyBytes+1), 413, "body-too-large"},
		{"minji", "c", "/transfers?dry_run=1", valid, 400, "query-invalid"},
		{"minji", "c d", "/transfers", valid, 400, "idempotency-key-invalid"},
		{"minji", strings.Repeat("c", 256), "/transfers", valid, 400, "idempotency-key-invalid"},
		{"minji", strings.Repeat("c", 255), "/transfers", pay(wallet, "shop", 2), 201, ""},
		{"minji", strings.Repeat("c", 254), "/transfers", pay(wallet, "shop", 3), 201, ""},
	})
	for _, c := range []struct {
		header, value string
		status        int
		code          string
	}{
		{"Idempotency-Key", "second", 400, "idempotency-key-invalid"},
		{"X-User", "admin", 400, "user-invalid"},
		{"Content-Type", "text/plain", 415, "content-type"},
	} {
		s.with(c.header, c.value).send(t, step{"minji", "c", "/transfers", valid, c.status, c.code})
	}
	s.with("Content-Type", "Application/JSON").
		send(t, step{"minji", "c", "/transfers", pay(wallet, "shop", 95), 201, ""})
}

func TestProxysUsersHaveWallets(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	for i, user := range []string{"anna@corp.example", "auth0|64f1c2", "a:KRW", "a/b?%", strings.Repeat("a", 255)} {
		own := "acct_" + user + ":KRW"
		s.check(t, []step{
			{user, "a", "/accounts", `{"user":"` + user + `","currency":"KRW"}`, 201, own},
			{"admin", fmt.Sprint(i), "/transfers", pay("cash", own, 5), 201, ""},
			{user, "b", "/transfers", pay(own, "shop", 2), 201, ""},
			{user, "", "/accounts/" + url.PathEscape(own), "", 200, `"amount":"3"`},
			{"a", "", "/accounts/" + url.PathEscape(own), "", 404, "account-unknown"},
		})
	}
}

func TestStrangerLearnsNoBalance(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.check(t, []step{
		{"admin", "c", "/transfers", pay("cash", wallet, 7777777777_000), 201, ""},
		{"admin", "d", "/transfers", pay("cash", "shop", 1), 201, ""},
		{"minji", "", "/accounts/" + wallet, "", 200, "7777777777"}, // A cache would now be filled.
		{"minji", "", "/accounts/" + wallet + "/entries", "", 200, "7777777777"},
	})
	for _, request := range []step{
		{"junho", "", "/accounts/" + wallet, "", 404, ""},
		{"junho", "", "/accounts/" + wallet + "/entries", "", 404, ""},
		{"junho", "b", "/accounts", `{"user":"minji","currency":"KRW"}`, 409, ""},
		{"junho", "c", "/transfers", pay(wallet, "shop", 1), 403, ""},
		{"junho", "d", "/transfers", pay(wallet, "shop", maxAmount), 403, ""},
		{"junho", "e", "/transfers", pay("shop", wallet, 2), 409, ""},
		{"junho", "f", "/transfers", pay("shop", wallet, 1), 201, ""},
		{"junho", "", "/accounts/shop/entries", "", 200, ""},
	} {
		body, header := s.send(t, request)
		if strings.Contains(fmt.Sprint(body, header), "7777777777") {
			t.Errorf("%+v got %s %v, which has minji's balance", request, body, header)
		}
	}
}

func TestStatementOptions(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	const path = "/accounts/cash/entries"
	for _, accept := range []string{"*/*", "application/json, text/csv", "text/csv"} {
		s.with("Accept", accept).send(t, step{"admin", "", path, "", 200, `"amount":"100"`})
	}
	for _, query := range []string{"limit=0", "limit=501", "limit=x", "limit=1&limit=2", "%zz"} {
		s.send(t, step{"admin", "", path + "?" + query, "", 400, "query-invalid"})
	}
}

func TestRetryGetsTheSameResponse(t *testing.T) {
	t.Chdir(t.TempDir())
	first := map[step]string{}
	for range 2 {
		s := start(t, "admin")
		for _, request := range slices.Repeat(setup, 2) {
			body, header := s.send(t, request)
			want, isRetry := first[request]
			if got := header.Get("Idempotency-Replayed"); (got == "true") != isRetry {
				t.Errorf("%+v: Idempotency-Replayed = %q, want true only for a retry", request, got)
			}
			if !isRetry {
				first[request] = body
			} else if body != want {
				t.Errorf("the retry of %+v got %s, want %s", request, body, want)
			}
		}
		s.send(t, step{"admin", "b", "/transfers", pay("cash", wallet, 1), 422, "key-reused"})
		s.stop()
	}
}

// An earlier version wrote this journal for the requests in setup. If this test fails, your stored
// data no longer opens, or a retry across the upgrade is rejected. See the comment on command.
func TestOldJournal(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("data", 0o700))
	must(t, os.WriteFile("data/journal", []byte(oldJournal), 0o600))
	s := start(t, "admin")
	balance := step{"minji", "", "/accounts/" + wallet, "", 200, `"amount":"100"`}
	s.send(t, balance)
	s.check(t, setup)
	s.send(t, balance)
}

func TestLegsOfOneAccountAddUp(t *testing.T) {
	for _, c := range []struct {
		price, fee, shopBalance int64 // The buyer has 100.
		want                    string
	}{
		{90, 10, 0, ""},
		{90, 11, 0, "insufficient-funds"},
		{90, 10, maxAmount - 100, ""},
		{90, 10, maxAmount - 99, "balance-overflow"},
	} {
		l := newLedger(&memoryLog{}, "admin")
		for id, balance := range map[string]int64{"buyer": 100, "shop": c.shopBalance} {
			l.apply(&record{Account: &account{ID: id, Currency: "KRW", Posted: money{balance, "KRW"}}})
		}
		rec := l.checkLegs("admin", []leg{
			{"buyer", money{-c.price, "KRW"}}, {"shop", money{c.price, "KRW"}},
			{"buyer", money{-c.fee, "KRW"}}, {"shop", money{c.fee, "KRW"}},
		})
		got := ""
		if rec != nil {
			got = rec.Rejection.Code
		}
		if got != c.want {
			t.Errorf("%+v: the rejection is %q", c, got)
		}
	}
}

// No key and no entry is ever forgotten. The ledger starts in memory, which saves the syncs.
func TestLargeLedger(t *testing.T) {
	const deposits = 12_000
	log := &memoryLog{}
	l := newLedger(log, "admin")
	server := httptest.NewServer(serve.Handler(openapi, maxBodyBytes, api{behindProxy, l}.routes()))
	defer server.Close()
	s := testServer{url: server.URL}
	s.check(t, setup)
	deposit := &moveMoney{From: "cash", To: "shop", Amount: money{1, "KRW"}}
	synctest.Test(t, func(t *testing.T) { // This clock starts in 2000, so the deposits are also old.
		for i := range deposits {
			_, _, err := l.commit(requestID{"admin", fmt.Sprint(i)}, deposit)
			must(t, err)
			time.Sleep(time.Hour)
		}
	})
	checkDeposits(t, s, deposits)

	var lines []byte
	must(t, log.read(0, func(rec *record) error {
		data, err := json.Marshal(rec)
		lines = append(lines, journal.Line(data)...)
		return err
	}))
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("data", 0o700))
	must(t, os.WriteFile("data/journal", lines, 0o600))
	s = start(t, "admin")
	s.send(t, step{"admin", "new", "/transfers", pay("cash", "shop", 1), 201, ""})
	checkDeposits(t, s, deposits+1)
}

// checkDeposits repeats old requests, and checks that the shop got each deposit of 1 KRW once.
func checkDeposits(t *testing.T, s testServer, want int) {
	t.Helper()
	s.check(t, setup)
	for i := 0; i < want; i += 997 {
		s.send(t, step{"admin", fmt.Sprint(i), "/transfers", pay("cash", "shop", 1), 201, ""})
	}
	s.send(t, step{"junho", "", "/accounts/shop", "", 200, fmt.Sprintf(`"amount":"%d"`, want)})
	s.send(t, step{"junho", "", "/accounts/shop/entries", "", 200, `"next":"50"`})

	transfers := map[string]bool{}
	for cursor := "0"; cursor != ""; {
		path := "/accounts/shop/entries?limit=500&cursor=" + cursor
		body, _ := s.send(t, step{"junho", "", path, "", 200, `"transfer"`})
		var page struct {
			Items []entry
			Next  string
		}
		must(t, json.Unmarshal([]byte(body), &page))
		for _, e := range page.Items {
			if transfers[e.Transfer] || e.Amount != 1 || e.Balance != int64(len(transfers)+1) {
				t.Fatalf("entry %d is %+v, want a new transfer that adds 1", len(transfers), e)
			}
			transfers[e.Transfer] = true
		}
		if t.Failed() {
			return
		}
		cursor = page.Next
	}
	if len(transfers) != want {
		t.Errorf("the statement has %d entries, want %d", len(transfers), want)
	}
}

func TestUserHeader(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin", "USER_HEADER=X-Proxy-User").with("Host", "shop.example")
	s.send(t, step{"admin", "a", "/accounts", setup[0].body, 401, "unauthenticated"})
	s.send(t, step{"admin", "", "/accounts/cash", "", 401, "unauthenticated"})
	s = s.with("X-Proxy-User", "minji")
	s.send(t, step{"admin", "a", "/accounts", setup[0].body, 403, "forbidden"})
}

func TestRestartWithAnotherAdmin(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.stop()

	s = start(t, "hana")
	s.check(t, setup) // Retries get their stored outcomes, although today's would differ.
	s.check(t, []step{
		{"admin", "", "/accounts/cash", "", 404, "account-unknown"},
		{"admin", "c", "/transfers", pay("cash", wallet, 1), 403, "forbidden"},
		{"hana", "c", "/transfers", pay("cash", wallet, 1), 201, ""},
		{"hana", "", "/accounts/cash", "", 200, `"amount":"101"`},
	})
}

func TestKeysHoldAcrossAdmins(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.check(t, []step{
		{"minji", "own", "/transfers", pay(wallet, "shop", 30), 201, "tr_5"},
		{"admin", "refund", "/transfers", pay("shop", wallet, 10), 201, "tr_6"},
		{"admin", "payout", "/transfers", pay(wallet, "cash", 20), 201, "tr_7"},
		{"junho", "next", "/transfers", pay("cash", wallet, 1), 403, "forbidden"},
	})
	s.stop()

	start(t, "hana").check(t, []step{
		{"hana", "b", "/transfers", pay("cash", wallet, 100), 201, "tr_4"},
		{"hana", "refund", "/transfers", pay("shop", wallet, 10), 201, "tr_6"},
		{"hana", "payout", "/transfers", pay(wallet, "cash", 20), 201, "tr_7"},
		{"hana", "b", "/transfers", pay("cash", wallet, 101), 422, "idempotency-key-reused"},
		{"hana", "", "/accounts/" + wallet, "", 200, `"amount":"60"`},

		// A user can neither block an admin's key, nor learn its outcome.
		{"hana", "own", "/transfers", pay("cash", wallet, 1), 201, "tr_9"},
		{"hana", "next", "/transfers", pay("cash", wallet, 1), 201, "tr_10"},
		{"junho", "b", "/transfers", pay("cash", wallet, 100), 403, "forbidden"},
	})
}

func TestDepositKeysThatDifferOnlyInCase(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	deposit := pay("cash", wallet, 5)
	s.check(t, []step{
		{"admin", "R-1", "/transfers", deposit, 201, "tr_5"},
		{"admin", "r-1", "/transfers", deposit, 422, "letter case"},
		{"admin", "r-1", "/transfers", pay("cash", "shop", 6), 422, "letter case"},
		{"admin", "R-1", "/transfers", deposit, 201, "tr_5"},
		{"junho", "r-1", "/transfers", deposit, 403, "forbidden"}, // A user learns no receipt.

		// The rule covers only a deposit after a deposit.
		{"minji", "r-1", "/transfers", pay(wallet, "shop", 1), 201, "tr_7"},
		{"minji", "R-1", "/transfers", pay(wallet, "shop", 1), 201, "tr_8"},
		{"admin", "r-1", "/transfers", pay(wallet, "cash", 1), 201, "tr_9"},
		{"admin", "W-1", "/transfers", pay(wallet, "cash", 1), 201, "tr_10"},
		{"admin", "w-1", "/transfers", deposit, 201, "tr_11"},
		{"admin", "X-1", "/transfers", pay("cash", "missing", 5), 404, "account-unknown"},
		{"admin", "x-1", "/transfers", deposit, 201, "tr_13"},
	})
	s.stop()

	start(t, "hana").check(t, []step{
		{"hana", "X-1", "/transfers", deposit, 422, "letter case"},
		{"hana", "", "/accounts/cash", "", 200, `"amount":"113"`},
	})
}

// An older release has accepted both keys.
func TestStoredDepositsWhoseKeysDifferOnlyInCase(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	deposit := pay("cash", wallet, 5)
	s.send(t, step{"admin", "R-1", "/transfers", deposit, 201, "tr_5"})
	s.stop()
	dir, err := journal.LockDir("data", "journal", slog.New(slog.DiscardHandler))
	must(t, err)
	slots, err := openFileLog(dir)
	must(t, err)
	second := *slots.records[5]
	second.Slot, second.ID.Key = 6, "r-1"
	second.Transfer = &transfer{"tr_6", second.Transfer.Legs, second.Transfer.CreatedAt}
	must(t, slots.journal.Append(&second))
	dir.Close()

	start(t, "admin").check(t, []step{
		{"admin", "R-1", "/transfers", deposit, 201, "tr_5"},
		{"admin", "r-1", "/transfers", deposit, 201, "tr_6"},
		{"admin", "", "/accounts/cash", "", 200, `"amount":"110"`},
	})
}

func TestDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.stop()

	data, err := os.ReadFile("data/journal")
	must(t, err)
	write := func(text string) {
		must(t, os.WriteFile("data/journal", []byte(text), 0o600))
	}
	_, withoutFirst, _ := strings.Cut(string(data), "\n")
	write(withoutFirst)
	checkStartFails(t, "slot 0 holds record 1")

	write(string(data) + withoutFirst)
	checkStartFails(t, "slot 5 holds record 1")

	write(string(data[:len(data)-5])) // The deposit is torn, so it never happened.
	s = start(t, "admin")
	s.check(t, []step{{"admin", "", "/accounts/cash", "", 200, `"amount":"0"`}})
	s.check(t, setup)
	s.stop()
	start(t, "admin").check(t, []step{{"admin", "", "/accounts/cash", "", 200, `"amount":"100"`}})
}

// The harness replaces the journal, so only these tests cover it. The file after a
// response has what a crash at that moment would leave.
func TestOutcomesAreStoredBeforeTheResponse(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	for i, request := range setup {
		s.check(t, []step{request, request}) // The retry must store nothing.
		data, err := os.ReadFile("data/journal")
		must(t, err)
		var stored []record
		_, err = journal.Read("data/journal", math.MaxInt64, func(rec record) {
			stored = append(stored, rec)
		})
		must(t, err)
		if len(stored) != i+1 || stored[i].ID != (requestID{request.user, request.key}) {
			t.Fatalf("after %+v, the journal is\n%swant that request in line %d", request, data, i+1)
		}
	}
}

func TestFailedWriteIsInvisible(t *testing.T) {
	dir := openDir(t, t.TempDir())
	slots, err := openFileLog(dir)
	must(t, err)
	must(t, slots.journal.Close())
	routes := api{behindProxy, newLedger(slots, "admin")}.routes()
	server := httptest.NewServer(serve.Wrap(testLog(t), dir, serve.Handler(openapi, maxBodyBytes, routes)))
	defer server.Close()
	write := step{"admin", "a", "/accounts", setup[0].body, 503, "outcome-unknown"}
	read := step{"admin", "", "/accounts/cash", "", 503, "outcome-unknown"}
	testServer{url: server.URL}.check(t, []step{write, read, write})
}

// memoryLog never fails. Like a disk, it lets other goroutines run during a write.
type memoryLog struct{ slots sync.Map }

func (m *memoryLog) read(slot int, visit func(*record) error) error {
	for ; ; slot++ {
		value, found := m.slots.Load(slot)
		if !found {
			return nil
		}
		if err := visit(value.(*record)); err != nil {
			return err
		}
	}
}

func (m *memoryLog) create(slot int, rec *record) (bool, error) {
	_, taken := m.slots.LoadOrStore(slot, rec)
	runtime.Gosched()
	return !taken, nil
}

func TestConcurrentSpending(t *testing.T) {
	log := &memoryLog{}
	writer, reader := newLedger(log, "admin"), newLedger(log, "admin")
	commit := func(key string, cmd command) {
		if _, _, err := writer.commit(requestID{"admin", key}, cmd); err != nil {
			t.Error(err)
		}
	}
	commit("a", &openAccount{ID: "cash", Currency: "KRW", Kind: "asset"})
	commit("b", &openAccount{ID: "buyer", Currency: "KRW", Kind: "liability"})
	commit("c", &openAccount{ID: "shop", Currency: "KRW", Kind: "liability"})
	commit("d", &moveMoney{From: "cash", To: "buyer", Amount: money{1000, "KRW"}})
	reader.account("admin", "shop") // The reader must not keep this balance.

	purchase := &moveMoney{From: "buyer", To: "shop", Amount: money{3, "KRW"}}
	var clients sync.WaitGroup
	for i := range 500 {
		clients.Go(func() { commit(fmt.Sprint(i), purchase) })
		clients.Go(func() { writer.account("admin", "shop") })
	}
	clients.Wait()

	for name, l := range map[string]*ledger{"writer": writer, "reader": reader} {
		for id, want := range map[string]int64{"buyer": 1, "shop": 999} {
			got, err := l.account("admin", id)
			if err != nil || got.Posted.Amount != want {
				t.Errorf("%s.account(%q) = %v, %v, want %d", name, id, got.Posted, err, want)
			}
		}
	}
	if !reflect.DeepEqual(reader.accounts, writer.accounts) {
		t.Error("the reader and the writer have different accounts or entries")
	}
}

func TestConcurrentRetriesPayOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	var clients sync.WaitGroup
	for i := range 40 {
		request := step{"minji", fmt.Sprint(i / 8), "/transfers", pay(wallet, "shop", 1), 201, ""}
		clients.Go(func() { s.send(t, request) })
	}
	clients.Wait()
	s.send(t, step{"junho", "", "/accounts/shop", "", 200, `"amount":"5"`})
}

func TestStaleLedgerDoesNotReopenAnAccount(t *testing.T) {
	log := &memoryLog{}
	for _, user := range []string{"minji", "junho"} {
		rec, _, err := newLedger(log, "admin").commit(requestID{user, "a"}, &openAccount{ID: "shop"})
		if err != nil || (rec.Account != nil) != (user == "minji") {
			t.Errorf("%s got %+v, %v, want only the first user to get the account", user, rec, err)
		}
	}
}

// flakyLog has stale reads, and loses requests and their replies. Each call uses up one fault.
type flakyLog struct {
	faults []string
	slots  map[int]*record
}

var anyFault = rapid.SampledFrom([]string{"none", "stale read", "request lost", "reply lost"})

func (f *flakyLog) nextFault() (fault string) {
	if len(f.faults) > 0 {
		fault, f.faults = f.faults[0], f.faults[1:]
	}
	return fault
}

func (f *flakyLog) read(slot int, visit func(*record) error) error {
	for ; ; slot++ {
		fault := f.nextFault()
		if strings.HasSuffix(fault, "lost") {
			return errors.New(fault)
		}
		if fault == "stale read" || f.slots[slot] == nil {
			return nil
		}
		if err := visit(f.slots[slot]); err != nil {
			return err
		}
	}
}

func (f *flakyLog) create(slot int, rec *record) (bool, error) {
	fault := f.nextFault()
	isCreated := f.slots[slot] == nil && fault != "request lost"
	if isCreated {
		f.slots[slot] = rec
	}
	if strings.HasSuffix(fault, "lost") {
		return false, errors.New(fault)
	}
	return isCreated, nil
}

func TestLastingOutage(t *testing.T) {
	log := &flakyLog{slots: map[int]*record{}}
	routes := api{behindProxy, newLedger(log, "admin")}.routes()
	server := httptest.NewServer(serve.Handler(openapi, maxBodyBytes, routes))
	defer server.Close()
	s := testServer{url: server.URL}
	s.check(t, setup)

	log.faults = slices.Repeat([]string{"request lost"}, 40)
	write := step{"minji", "c", "/transfers", pay(wallet, "shop", 30), 503, "outcome-unknown"}
	s.check(t, slices.Repeat([]step{write}, 20))
	s.check(t, slices.Repeat([]step{{"junho", "", "/accounts/shop", "", 503, "unavailable"}}, 20))
	s.check(t, []step{
		{"minji", "c", "/transfers", pay(wallet, "shop", 30), 201, `"id":"tr_5"`},
		{"junho", "", "/accounts/shop", "", 200, `"amount":"30"`},
	})
}

// Two ledgers share a log. After any faults and retries, they must have the balances of a map that
// applies each transfer once, so the wallets always hold exactly the cash.
func TestMoneyIsConservedAndARetryPaysOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := &flakyLog{slots: map[int]*record{}}
		ledgers := []*ledger{newLedger(log, "admin"), newLedger(log, "admin")}
		commit := func(t *rapid.T, key int, cmd command) (*ledger, *record) {
			log.faults = rapid.SliceOfN(anyFault, 0, 6).Draw(t, "faults")
			for {
				l := ledgers[rapid.IntRange(0, 1).Draw(t, "ledger")]
				if rec, _, err := l.commit(requestID{"admin", fmt.Sprint(key)}, cmd); err == nil {
					return l, rec
				}
			}
		}
		ids := []string{"cash", "a", "b"}
		for i, kind := range []string{"asset", "liability", "liability"} {
			commit(t, -1-i, &openAccount{ID: ids[i], Currency: "KRW", Kind: kind})
		}

		want := map[string]int64{"cash": 0, "a": 0, "b": 0}
		var sent []*moveMoney
		var outcomes []*record
		t.Repeat(map[string]func(*rapid.T){
			"transfer": func(t *rapid.T) {
				order := rapid.Permutation(ids).Draw(t, "accounts")
				from, to, amount := order[0], order[1], rapid.Int64Range(1, 9).Draw(t, "amount")
				if from == "cash" || want[from] >= amount {
					want[from] -= amount
					want[to] += amount
				}
				want["cash"] = want["a"] + want["b"]

				cmd := &moveMoney{From: from, To: to, Amount: money{amount, "KRW"}}
				l, rec := commit(t, len(sent), cmd)
				sent, outcomes = append(sent, cmd), append(outcomes, rec)
				got := map[string]int64{}
				for id, a := range l.accounts {
					got[id] = a.Posted.Amount
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Fatalf("the balances (-want +got):\n%s", diff)
				}
			},
			"retry": func(t *rapid.T) {
				if len(sent) == 0 {
					t.Skip("there is nothing to repeat")
				}
				key := rapid.IntRange(0, len(sent)-1).Draw(t, "key")
				if _, got := commit(t, key, sent[key]); got != outcomes[key] {
					t.Fatalf("the retry got %+v, want the first outcome %+v", got, outcomes[key])
				}
			},
		})
	})
}

// The system tests run pay on a real etcd. These need none.

func TestEtcdSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("text", []byte("no certificate"), 0o600))
	const etcd = "ETCD=https://127.0.0.1:0"
	for want, env := range map[string][]string{
		`ETCD: "localhost:2379" must have the form`: {"ETCD=localhost:2379"},
		"set ETCD to the URLs":                      {"ETCD=,"},
		"ETCD_CA: open missing":                     {etcd, "ETCD_CA=missing"},
		"ETCD_CA: text has no certificate":          {etcd, "ETCD_CA=text"},
		`cannot use ETCD_CERT="" with ETCD_KEY`:     {etcd, "ETCD_KEY=text"},
	} {
		checkStartFails(t, want, env...)
	}
}

func TestEtcdDoesNotHideAJournal(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.send(t, step{"minji", `"moved_to_etcd":true`, "/transfers", pay(wallet, "shop", 1), 201, ""})
	s.stop()
	checkStartFails(t, `has its own ledger; run "pay init"`, "ETCD=http://127.0.0.1:0")
}

// silentEtcd lets each request time out.
type silentEtcd struct{}

func (silentEtcd) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestOnlyOneRequestWaitsForEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		etcd, err := newEtcdClient(settings("admin", "ETCD=http://a, http://b/ http://c,"))
		must(t, err)
		etcd.http.Transport = silentEtcd{}
		l := newLedger(&etcdLog{etcd: etcd, last: ledgerMark}, "admin")
		begin := time.Now()
		for i := range 1000 { // The ledger's lock would also make concurrent requests take turns.
			_, _, writeErr := l.commit(requestID{"admin", fmt.Sprint(i)}, &openAccount{ID: "shop"})
			_, readErr := l.account("admin", "shop")
			if writeErr == nil || !strings.Contains(readErr.Error(), "503 unavailable") {
				t.Fatalf("the errors are %v and %v, want two for the outage", writeErr, readErr)
			}
		}
		if elapsed := time.Since(begin); elapsed > 4*time.Second {
			t.Errorf("the requests took %v, want at most 4s", elapsed)
		}
	})
}

type testServer struct {
	url   string
	stop  func()
	extra [][2]string // headers for each request
}

func (s testServer) with(header, value string) testServer {
	s.extra = append(slices.Clone(s.extra), [2]string{header, value})
	return s
}

func settings(admin string, others ...string) func(string) string {
	env := map[string]string{"PORT": "0", "DATA_DIR": "data", "ADMIN": admin, "USER_HEADER": "X-User"}
	for _, setting := range others {
		name, value, _ := strings.Cut(setting, "=")
		env[name] = value
	}
	return func(name string) string { return env[name] }
}

// start runs the service until stop is called or the test ends.
func start(t *testing.T, admin string, others ...string) testServer {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	logs, output := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() {
		log := slog.New(slog.NewJSONHandler(io.MultiWriter(t.Output(), output), nil))
		output.CloseWithError(run(ctx, settings(admin, others...), log))
	})
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)

	defer logs.Close()
	var line struct{ Addr string }
	for decoder := json.NewDecoder(logs); line.Addr == ""; {
		must(t, decoder.Decode(&line))
	}
	if !strings.HasPrefix(line.Addr, "127.0.0.1:") {
		t.Fatalf("the default address is %s, want loopback", line.Addr)
	}
	return testServer{url: "http://" + line.Addr, stop: stop}
}

func checkStartFails(t *testing.T, want string, others ...string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, settings("admin", others...), testLog(t))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

func (s testServer) check(t *testing.T, steps []step) {
	t.Helper()
	for _, step := range steps {
		s.send(t, step)
	}
}

// send checks the response to a step, and returns its body and header.
func (s testServer) send(t *testing.T, step step) (string, http.Header) {
	t.Helper()
	method := "GET"
	if step.body != "" {
		method = "POST"
	}
	request, err := http.NewRequest(method, s.url+step.path, strings.NewReader(step.body))
	must(t, err)
	request.Close = true
	request.Header.Set("X-User", step.user)
	if step.key != "" {
		request.Header.Set("Idempotency-Key", step.key)
	}
	for _, header := range s.extra {
		request.Header.Add(header[0], header[1])
	}
	if request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	request.Host = request.Header.Get("Host")

	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	if response.StatusCode != step.status || !strings.Contains(string(body), step.contains) {
		t.Errorf("got %d %.300s, want %+v", response.StatusCode, body, step)
	}
	return string(body), response.Header
}

var behindProxy = serve.Access{UserHeader: "X-User"}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

// openDir takes no lock, so a test can open the directory again, as after a crash.
func openDir(t *testing.T, path string) *journal.Dir {
	dir := journal.NewDir(path, testLog(t))
	t.Cleanup(dir.Close)
	return dir
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const oldJournal = `8ed54039 {"slot":0,"id":{"user":"admin","key":"a"},"fingerprint":"bb703b8bc7a373802f2e81c66b9188c027233f868f122c01170773bb33775be4","account":{"id":"cash","currency":"KRW","kind":"asset","owner":"admin","posted":{"amount":"0","currency":"KRW"}}}
85a983f0 {"slot":1,"id":{"user":"minji","key":"a"},"fingerprint":"34fe68331312e33287c8669f8afc8db7bcb0714316b027f4bf59066f6e20c6c2","account":{"id":"acct_minji:KRW","currency":"KRW","kind":"liability","owner":"minji","posted":{"amount":"0","currency":"KRW"}}}
cb2035d1 {"slot":2,"id":{"user":"junho","key":"a"},"fingerprint":"3edcc81078ca355bb99ee5060325c109f2c8b1e5d430cd965e4a77769a645893","account":{"id":"shop","currency":"KRW","kind":"liability","owner":"junho","posted":{"amount":"0","currency":"KRW"}}}
10d366be {"slot":3,"id":{"user":"minji","key":"b"},"fingerprint":"c3ea2e8bfc3c8c0904b499f8d6972991e0d8bc0c3e8d247d7098b36855238b7a","rejection":{"status":409,"code":"insufficient-funds","detail":"acct_minji:KRW has insufficient funds"}}
ba8fcff9 {"slot":4,"id":{"user":"admin","key":"b"},"fingerprint":"6d1ddddf3f0e3418c94ef7ad2ca8729fec48547d9118df972883b17181fa09d2","transfer":{"id":"tr_4","legs":[{"account":"cash","amount":{"amount":"-100","currency":"KRW"}},{"account":"acct_minji:KRW","amount":{"amount":"100","currency":"KRW"}}],"created_at":"2027-01-02T01:17:20.132031665Z"}}
`
