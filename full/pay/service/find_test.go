package service

import (
	"encoding/csv"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

// findMemos reads all pages of a transfer search, and returns the memos separated by spaces.
func (a userClient) findMemos(query string, limit int) (memos string) {
	a.T.Helper()
	for _, t := range list[transferJSON](a, fmt.Sprintf("/transfers?limit=%d&%s", limit, query)) {
		memos += t.Memo + " "
	}
	return strings.Join(strings.Fields(memos), " ")
}

// TestFindTransfers checks each filter, the order (newest first) and pagination. Users must find
// only the transfers that they may see.
func TestFindTransfers(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p := startWithAuth(t, "SHARDS", shards)
		// Transfers that are created in the same millisecond are ordered by shard instead of by
		// age. To avoid that, this clock gains a millisecond each time it is read.
		var ahead atomic.Int64
		p.restart(func() time.Time {
			return time.Now().Add(time.Duration(ahead.Add(1)) * time.Millisecond)
		})
		p.client.AwaitReady()
		ana, bo, eve, auditor := p.as("ana"), p.as("bo"), p.as("eve"), p.as("audit", "pay:read")
		p.fund(ana, "ana", 1000)
		p.fund(ana, "ana-2", 1000)
		p.fund(bo, "bo", 1000)
		p.fund(bo, "bo-2", 0)
		p.fund(eve, "eve", 1000)
		// Each transfer has a one-letter memo, which identifies it in the results.
		ana.transfer(transferBody("ana", "bo", 10, "memo", "a"))
		bo.transfer(transferBody("bo", "ana-2", 10, "memo", "b", "reference", "bicycle"))
		held := ana.transfer(transferBody("ana", "bo-2", 10, "memo", "c", "hold", true, "reference", "bicycle")).ID
		ana.transfer(transferBody("ana-2", "eve", 10, "memo", "d", "hold", true))
		ana.Post("/transfers", claimableBody("ana", "bo", 10, "memo", "e")).Want(201)
		eve.transfer(transferBody("eve", "ana", 10, "memo", "f", "reference", "bicycle"))
		bo.Post("/transfers/"+held+"/capture", legsBody("bo-2", 9, "eve", 1)).Want(201)
		for _, limit := range []int{1, 2, 50} {
			// In each case, want lists the memos of the expected transfers, newest first.
			for _, test := range []struct {
				caller      userClient
				query, want string
			}{
				{bo, "", "e c b a"},
				{bo, "account=bo", "b a"},
				{bo, "account=bo&counterparty=ana-2", "b"},
				{bo, "reference=bicycle", "c b"},
				{bo, "status=claimable", "e"},
				{bo, "status=captured&account=bo-2", "c"},
				{ana, "", "f e d c b a"},
				{ana, "status=held", "d"},
				{ana, "counterparty=eve", "f d"},
				{eve, "reference=bicycle", "f"},
				{auditor, "reference=bicycle", "f c b"},
				{auditor, "account=ana&reference=bicycle", "f c"},
				{auditor, "reference=car", ""},
				{ana, "from=2100-01-01T00:00:00Z", ""},
				{ana, "to=2100-01-01T00:00:00Z&status=posted", "f b a"},
			} {
				if got := test.caller.findMemos(test.query, limit); got != test.want {
					t.Errorf("%s shards: the memos that %s finds for %q with limit %d are %q, want %q",
						shards, test.caller.user, test.query, limit, got, test.want)
				}
			}
		}
		page := get[pageOf[transferJSON]](eve, "/transfers?account=eve&limit=1&cursor="+held)
		if len(page.Items) != 1 {
			t.Errorf("eve's page after the hold is %+v, want one transfer", page)
		}
		got := get[pageOf[transferJSON]](eve, "/transfers?account=eve").Items
		if len(got) != 4 || got[0].Kind != "capture" || got[0].Parent != held {
			t.Errorf("eve's transfers are %+v, want 4, starting with the capture that paid eve a share", got)
		}
		first := get[pageOf[transferJSON]](ana, "/transfers?limit=2")
		ana.transfer(transferBody("ana", "bo", 10, "memo", "g")) // This arrives between the two pages.
		got = get[pageOf[transferJSON]](ana, "/transfers?limit=2&cursor="+first.Next).Items
		if got[0].Memo != "d" || got[1].Memo != "c" {
			t.Errorf("the second page after a new transfer is %+v, want the memos d and c", got)
		}
		eve.Get("/transfers?account=ana").WantProblem(404, "account-unknown")
		eve.Get("/transfers?status=gone").WantProblem(400, "query-invalid")
		eve.Get("/transfers?cursor=7").WantProblem(400, "cursor-invalid")
		eve.Get("/balances").WantProblem(403, "scope-missing")
	}
}

// TestTransferCursorKeepsFilters checks that a cursor is valid only with the filters that it was
// issued for.
func TestTransferCursorKeepsFilters(t *testing.T) {
	_, ana := startFunded(t)
	for _, reference := range []string{"a", "b", "a", "a"} {
		ana.transfer(transferBody("ana", "bo", 1, "reference", reference))
	}
	for _, filter := range []string{
		"reference=a", "account=bo", "counterparty=bo", "status=posted", "from=2020-01-01", "to=2200-01-01",
	} {
		first := get[pageOf[transferJSON]](ana, "/transfers?limit=1&"+filter)
		next := "/transfers?cursor=" + first.Next
		ana.Get(next + "&" + filter).Want(200)
		ana.Get(next).WantProblem(400, "cursor-invalid")
		ana.Get(next+"&reference=b").WantProblem(400, "cursor-invalid")
		// On a shared store, a process of release 0.16.0 issues the transfer's ID as the cursor.
		ana.Get("/transfers?cursor=" + first.Items[0].ID + "&" + filter).Want(200)
	}
	first := get[pageOf[transferJSON]](ana, "/transfers?limit=1&from=2020-01-01")
	// The parameter "from" is allowed to change between pages, as it does if a client always asks
	// for the last 30 days.
	ana.Get("/transfers?from=2020-01-02&cursor=" + first.Next).Want(200)
}

// TestEventsInheritReference checks that the event for a capture, void, refund or expiry has the
// reference of its hold, unless the request had its own reference.
func TestEventsInheritReference(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p, ana := startFunded(t, "SHARDS", shards)
		hold := func() string {
			expiry := time.Now().Add(20 * time.Minute).Format(time.RFC3339)
			body := transferBody("ana", "bo", 9, "hold", true, "reference", "order", "expires_at", expiry)
			return "/transfers/" + ana.transfer(body).ID
		}
		path := hold()
		ana.Post(path+"/capture", object{"amount": won(5)}).Want(201)
		ana.Post(path+"/void", object{}).Want(201)
		ana.Post(path+"/refund", object{"amount": won(1)}).Want(201)
		ana.Post(path+"/refund", object{"reference": "own"}).Want(201)
		hold()
		p.restart(func() time.Time { return time.Now().Add(30 * time.Minute) })
		p.client.AwaitReady()
		// Each string is an event type followed by the event's reference.
		want := []string{"captured order", "expired order", "held order", "held order",
			"refunded order", "refunded own", "voided order"}
		var got []string
		testwait.Eventually(t, "the hold expires", func() bool {
			got = nil
			type event struct {
				Type string
				Data transferJSON
			}
			for _, e := range get[pageOf[event]](ana, "/events?limit=100").Items {
				name, ok := strings.CutPrefix(e.Type, "dongne.pay.transfer.")
				if ok && name != "posted" && name != "settling" {
					got = append(got, name+" "+e.Data.Reference)
				}
			}
			return len(got) == len(want)
		})
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s shards: the events and their references are %q, want %q", shards, got, want)
		}
	}
}

// TestCaribbeanGuilder checks that pay supports XCG, a recent addition to ISO 4217.
func TestCaribbeanGuilder(t *testing.T) {
	ana := start(t).as("ana")
	ana.Post("/accounts", object{"user": "ana", "currency": "XCG"}).Want(201)
	if got := ana.Get("/users/ana").Want(200).Body; !strings.Contains(got, "acct_ana:XCG") {
		t.Errorf("GET /users/ana = %s, want the wallet in XCG", got)
	}
}

// TestStatementLines checks the counterparties, memos and references of entries, in JSON and in
// CSV.
func TestStatementLines(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		_, ana := startFunded(t, "SHARDS", shards)
		ana.openAccount("chae", 0)
		hold := ana.transfer(transferBody("ana", "bo", 100, "hold", true, "memo", "자전거", "reference", "b-1")).ID
		ana.Post("/transfers/"+hold+"/capture", object{}).Want(201)
		ana.Post("/transfers/"+hold+"/refund", object{"amount": won(30)}).Want(201)
		claimable := ana.transfer(claimableBody("ana", "chae", 5, "memo", "=1+1")).ID
		ana.Post("/transfers/"+claimable+"/claim", object{"account": "chae"}).Want(201)
		// A line is the part of a statement entry that this test compares.
		type line struct{ Kind, Amount, Memo, Reference, Counterparty string }
		lines := func(account string) (all []line) {
			for _, e := range list[entryJSON](ana, "/accounts/"+account+"/entries?order=newest&limit=2") {
				all = append(all, line{
					strings.Replace(e.Kind, "commit", "transfer", 1), e.Amount, e.Memo, e.Reference,
					strings.Join(e.Counterparties, " ") + e.Recipient,
				})
			}
			return all
		}
		if shards == "1" {
			want := []line{
				{"claimable", "-5", "=1+1", "", "chae"},
				{"refund", "30", "자전거", "b-1", "bo"},
				{"capture", "-100", "자전거", "b-1", "bo"},
				{"transfer", "1000", "", "", "bank"},
			}
			if diff := cmp.Diff(want, lines("ana")); diff != "" {
				t.Errorf("entries of ana (-want +got):\n%s", diff)
			}
		}
		for i, l := range lines("bo") {
			if want := (line{l.Kind, []string{"-30", "100"}[i], "자전거", "b-1", "ana"}); l != want {
				t.Errorf("entry %d of bo is %+v, want %+v", i, l, want)
			}
		}
		if l := lines("chae"); len(l) != 1 || l[0].Counterparty != "ana" || l[0].Memo != "=1+1" {
			t.Errorf("the entries of chae are %+v, want one from ana with the memo =1+1", l)
		}

		// The CSV statement has a header, the opening balance, four entries and the closing
		// balance. Its times are in the account's zone, which is the process's by default.
		ana.Patch("/accounts/ana", `{"utc_offset":"+00:00"}`).Want(200)
		statement := ana.Get("/accounts/ana/entries?from=2020-01-01T00:00:00%2B09:00",
			"Accept", "text/csv").Want(200)
		rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(statement.Body, "\uFEFF"))).ReadAll()
		if err != nil || !strings.HasPrefix(statement.Body, "\uFEFFtime,") || len(rows) != 7 {
			t.Fatalf("reading the CSV statement: %v, %d rows; want a byte order mark and 7 rows:\n%s",
				err, len(rows), statement.Body)
		}
		if got, want := strings.Join(rows[1], "|"), "2019-12-31 15:00:00|||opening||0|KRW|||"; got != want {
			t.Errorf("the opening row is %s, want %s", got, want)
		}
		if got, want := strings.Join(rows[5][4:], "|"), "-5|925|KRW|chae|'=1+1|"; got != want {
			t.Errorf("the claimable's row is %s, want %s", got, want)
		}
		if got, want := strings.Join(rows[6][3:], "|"), "closing||925|KRW|||"; got != want {
			t.Errorf("the closing row is %s, want %s", got, want)
		}
		table := ana.Get("/accounts/bo/entries?format=csv").Want(200).Body
		if !strings.Contains(table, ",capture,100,100,KRW,ana,") ||
			!strings.Contains(table, ",refund,-30,70,KRW,ana,") {
			t.Errorf("%s shards: bo's CSV statement lacks the capture or the refund:\n%s", shards, table)
		}
		ana.Get("/accounts/ana/entries?format=csv&limit=5").WantProblem(400, "query-invalid")
		got := ana.Get("/accounts/ana/entries?format=csv&order=newest").Want(200)
		got.WantHeader("Cache-Control", "no-store")
		if !strings.Contains(strings.Split(got.Body, "\r\n")[1], "closing,,925") {
			t.Errorf("the newest-first CSV statement does not start with the closing balance:\n%s", got.Body)
		}
	}
}

func TestTrialBalanceSumsToZeroAtAnyTime(t *testing.T) {
	p := start(t, "SHARDS", "3")
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	ana.openAccount("bo", 500)
	between := time.Now().Format(time.RFC3339Nano)
	ana.transfer(claimableBody("ana", "chae", 200))
	ana.openAccount("dan", 1)
	// Each expected string lists the kinds of account with their total balances.
	for query, want := range map[string]string{
		"":                                "asset -1501, claims 200, liability 1301",
		"?at=" + url.QueryEscape(between): "asset -1500, claims 0, liability 1500",
		"?at=2020-01-01T00:00:00Z":        "asset 0, claims 0, liability 0",
		"?at=2199-01-01T00:00:00Z":        "asset -1501, claims 200, liability 1301",
	} {
		var got []string
		for _, line := range get[pageOf[struct{ Currency, Kind, Balance string }]](ana, "/balances"+query).Items {
			if line.Kind != "transit" {
				got = append(got, line.Kind+" "+line.Balance)
			} else if line.Balance != "0" {
				t.Errorf("GET /balances with %q has %+v, want nothing in transit", query, line)
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("GET /balances%s = %v, want %s", query, got, want)
		}
	}
}

func TestTransfersByID(t *testing.T) {
	p := startWithAuth(t, "SHARDS", "4")
	ana, bo := p.as("ana"), p.as("bo")
	p.fund(ana, "ana", 1000)
	p.fund(bo, "bo", 1000)
	paid := ana.transfer(transferBody("ana", "bo", 1)).ID
	held := bo.transfer(transferBody("bo", "ana", 2, "hold", true)).ID
	private := bo.transfer(claimableBody("bo", "eve", 3)).ID
	ana.Post("/transfers/"+held+"/void", object{}).Want(201)

	// Ana cannot see the private transfer. It must be omitted, like the invalid ID and the
	// duplicate.
	ids := strings.Join([]string{held, private, "nonsense", paid, held}, ",")
	var got []string
	for _, transfer := range get[pageOf[transferJSON]](ana, "/transfers?ids="+ids).Items {
		got = append(got, transfer.ID, transfer.Status)
	}
	if diff := cmp.Diff([]string{held, "voided", paid, "posted"}, got); diff != "" {
		t.Errorf("transfers mismatch (-want +got):\n%s", diff)
	}
	// The limit is 100 IDs.
	ana.Get("/transfers?ids=" + strings.Repeat("x,", 99) + "x").Want(200)
	for _, query := range []string{"", paid + ",", paid + "&limit=1", strings.Repeat("x,", 100) + "x"} {
		ana.Get("/transfers?ids="+query).WantProblem(400, "query-invalid")
	}
}
