package service

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

// batchSummary formats the status and problem code of each item of a batch, as in "201, 409
// insufficient-funds". It adds the word "again" to an item that was replayed.
func batchSummary(items []batchJSON) string {
	var all []string
	for _, r := range items {
		text := strconv.Itoa(r.Status)
		if r.Problem != nil {
			text += " " + r.Problem.Code
		}
		if r.Replayed {
			text += " again"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (a userClient) batch(items []object, headers ...string) []batchJSON {
	a.T.Helper()
	reply := a.Post("/transfers:batch", object{"items": items}, headers...).Want(200)
	results := servetest.Decode[pageOf[batchJSON]](reply).Items
	allReplayed := !slices.ContainsFunc(results, func(r batchJSON) bool { return !r.Replayed })
	if isReplay(reply) != allReplayed {
		a.T.Errorf("%v: Idempotency-Replayed must be set if, and only if, every item is replayed", reply)
	}
	return results
}

// TestBatchItemsAndChains checks that each item has its own key and result, and that linked items succeed or fail
// together.
func TestBatchItemsAndChains(t *testing.T) {
	_, ana := startFunded(t)
	items := []object{
		transferBody("ana", "bo", 100),
		transferBody("ana", "bo", 5000),
		// The first chain fails at its second item.
		transferBody("ana", "bo", 10, "linked", true),
		transferBody("ana", "nobody", 1, "linked", true),
		transferBody("ana", "bo", 20),
		// The second chain succeeds.
		transferBody("ana", "bo", 30, "linked", true, "key", "mine"),
		transferBody("bo", "ana", 130),
		// The remaining items are independent. The last one reuses the key "mine".
		transferBody("ana", "bo", 40, "hold", true),
		claimableBody("ana", "chae", 5),
		legsBody("ana", -7, "bo", 7),
		transferBody("ana", "bo", 30, "key", "mine"),
	}
	results := ana.batch(items, "Idempotency-Key", "b")
	want := "201, 409 insufficient-funds, " +
		"409 linked-failed, 404 account-unknown, 409 linked-failed, " + // the first chain
		"201, 201, " + // the second chain
		"201, 201, 201, 422 idempotency-key-reused"
	if got := batchSummary(results); got != want {
		t.Errorf("batch = %s\n  want %s", got, want)
	}
	if results[0].Key != "b/0" || results[5].Key != "mine" || results[7].Transfer.Status != "held" ||
		results[1].Problem.Outcome != "not_applied" {
		t.Errorf("results = %+v, want the keys b/0 (item 0) and mine (5), the outcome not_applied (1) and a hold (7)", results)
	}
	ana.wantPostedHeldAvailable("ana", "988 40 948", "bo", "7 0 7")

	// Retry all items except the last, whose rejection is not stored.
	retried := ana.batch(items[:10], "Idempotency-Key", "b")
	for i := range retried {
		if !retried[i].Replayed {
			t.Errorf("item %d is not replayed", i)
		}
		retried[i].Replayed = false
	}
	if diff := cmp.Diff(results[:10], retried); diff != "" {
		t.Errorf("replay mismatch (-first +again):\n%s", diff)
	}
	ana.wantPostedHeldAvailable("ana", "988 40 948", "bo", "7 0 7")

	// Item 0 got the key "b/0". A single request with that key is a retry of the item.
	single := ana.Post("/transfers", items[0], "Idempotency-Key", "b/0").Want(201)
	if !isReplay(single) || servetest.Decode[transferJSON](single).ID != results[0].Transfer.ID {
		t.Errorf("item 0 as a single request returned %v %s, want a replay", single.Header, single.Body)
	}
	ana.Post("/transfers", items[1], "Idempotency-Key", "b/1").WantProblem(409, "insufficient-funds")

	largest := make([]object, ledger.MaxCallRequests)
	for i := range largest {
		largest[i] = transferBody("bank", "bo", 1)
	}
	got := ana.batch(largest)
	if len(got) != len(largest) || strings.Count(batchSummary(got), "201") != len(largest) {
		t.Errorf("a batch of %d = %s, want 201 for all items", len(largest), batchSummary(got))
	}
	ana.wantPostedHeldAvailable("bo", "1007 0 1007")
}

// TestEarlyRejectionFailsLinkedItems sends chains whose last item is rejected before it reaches the
// log. The other items of the chain must fail too, and a retry must get the same rejections.
func TestEarlyRejectionFailsLinkedItems(t *testing.T) {
	p := start(t, "SHARDS", "4")
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	local, remote, unopened := "", "", "" // local is in ana's shard, and the other two are not.
	for i := 0; local == "" || remote == "" || unopened == ""; i++ {
		if id := fmt.Sprint("a", i); ledger.ShardOf(id, 4) == ledger.ShardOf("ana", 4) {
			local = id
		} else if remote == "" {
			remote = id
		} else {
			unopened = id
		}
	}
	ana.openAccount(local, 0)
	ana.openAccount(remote, 100)
	linked := transferBody("ana", local, 5, "linked", true)
	for i := range 8 { // Use enough keys that each shard stores some of them.
		used := fmt.Sprint("used", i)
		ana.transfer(transferBody("ana", local, 1), "Idempotency-Key", used)
		// The last item reuses a key, holds money for an account that does not exist, or is paid
		// from another shard.
		for name, test := range map[string]struct {
			last object
			want string
		}{
			"reused": {transferBody("ana", local, 5, "key", used),
				"409 linked-failed, 409 linked-failed, 422 idempotency-key-reused"},
			"nowhere": {transferBody("ana", unopened, 5, "hold", true),
				"409 linked-failed, 409 linked-failed, 404 account-unknown"},
			"across": {transferBody(remote, local, 5),
				"409 linked-failed, 409 linked-failed, 422 linked-across-shards"},
		} {
			key := fmt.Sprint(name, i)
			for attempt := range 2 {
				results := ana.batch([]object{linked, linked, test.last}, "Idempotency-Key", key)
				got := strings.ReplaceAll(batchSummary(results), " again", "")
				isRetry := attempt == 1
				if got != test.want || results[0].Replayed != isRetry || results[1].Replayed != isRetry ||
					results[0].Problem.Retryable {
					t.Fatalf("%s, attempt %d: %s, replayed %v and %v; want %s, replayed only on the retry",
						key, attempt, got, results[0].Replayed, results[1].Replayed, test.want)
				}
				// A single request with the item's key gets the same rejection.
				if last := results[2].Problem; name != "reused" {
					ana.Post("/transfers", test.last, "Idempotency-Key", key+"/2").
						WantProblem(results[2].Status, last.Code)
				}
			}
		}
	}
	ana.wantPostedHeldAvailable("ana", "992 0 992", local, "8 0 8", remote, "100 0 100")
	ana.openAccount(unopened, 0) // Opening the account does not change the stored results.
	items := []object{linked, linked, transferBody("ana", unopened, 5, "hold", true)}
	got := batchSummary(ana.batch(items, "Idempotency-Key", "nowhere0"))
	want := "409 linked-failed again, 409 linked-failed again, 404 account-unknown again"
	if got != want {
		t.Errorf("the retry after opening the account = %s, want %s", got, want)
	}
}

// TestShardsActAsOneLedger checks that accounts in different shards work together, except in linked
// batches.
func TestShardsActAsOneLedger(t *testing.T) {
	p := start(t, "SHARDS", "3")
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	local, remote := "", ""
	for i := 0; local == "" || remote == ""; i++ {
		id := fmt.Sprintf("a%d", i)
		if same := ledger.ShardOf(id, 3) == ledger.ShardOf("ana", 3); same && local == "" {
			local = id
		} else if !same && remote == "" {
			remote = id
		} else {
			continue
		}
		ana.openAccount(id, 100)
	}
	paid := ana.Post("/transfers", transferBody("ana", remote, 300), "Idempotency-Key", "k").Want(201)
	again := ana.Post("/transfers", transferBody("ana", remote, 300), "Idempotency-Key", "k").Want(201)
	if paid.Body != again.Body || !isReplay(again) {
		t.Errorf("the retry of a cross-shard transfer is not a replay of the first response:\n%s%s",
			paid.Body, again.Body)
	}
	paidID := servetest.Decode[transferJSON](paid).ID
	if current := get[transferJSON](ana, "/transfers/"+paidID); current.Status != "posted" {
		t.Errorf("the transfer is %+v, want it posted", current)
	}
	ana.Post("/transfers", transferBody("ana", remote, 701)).WantProblem(409, "insufficient-funds")
	results := ana.batch([]object{
		transferBody("ana", local, 1, "linked", true), transferBody("ana", remote, 1),
		transferBody("ana", remote, 2),
	})
	if got, want := batchSummary(results), "409 linked-failed, 422 linked-across-shards, 201"; got != want {
		t.Errorf("batch = %s, want %s", got, want)
	}
	ana.wantPostedHeldAvailable("ana", "698 0 698", remote, "402 0 402", local, "100 0 100")

	if all := list[accountJSON](ana, "/accounts?owner=ana&limit=1"); len(all) != 4 {
		t.Errorf("accounts of ana: %v, want 4", all)
	}
}

// TestStatementPagesAddUp checks that entries are numbered, that the balances of each page add up,
// and that the parameters "from" and "to" select entries by time.
func TestStatementPagesAddUp(t *testing.T) {
	_, ana := startFunded(t)
	for i := range 5 {
		ana.transfer(transferBody("ana", "bo", i+1, "memo", fmt.Sprint(i), "reference", "r"))
	}
	full := get[statementJSON](ana, "/accounts/ana/entries")
	if full.Opening != "0" || full.Closing != "985" || full.Currency != "KRW" || full.AsOf == "" ||
		len(full.Items) != 6 || full.Next != "" {
		t.Fatalf("statement = %+v, want one page of 6 entries that goes from 0 to 985 KRW", full)
	}
	var pages []entryJSON
	opening := "0"
	for next, more := "", true; more; more = next != "" {
		page := get[statementJSON](ana, "/accounts/ana/entries?limit=4&cursor="+next)
		if page.Opening != opening {
			t.Errorf("a page's opening balance is %s, want the previous page's closing balance %s", page.Opening, opening)
		}
		sum, _ := strconv.Atoi(page.Opening)
		for _, e := range page.Items {
			n, _ := strconv.Atoi(e.Amount)
			sum += n
			if e.Balance != strconv.Itoa(sum) {
				t.Errorf("the entry is %+v, want the balance %d", e, sum)
			}
		}
		if page.Closing != strconv.Itoa(sum) {
			t.Errorf("the page's closing balance is %s, want %d", page.Closing, sum)
		}
		opening = page.Closing
		pages = append(pages, page.Items...)
		next = page.Next
	}
	for i, e := range pages {
		if e.Entry != i+1 {
			t.Errorf("entry %d has number %d", i+1, e.Entry)
		}
	}
	if diff := cmp.Diff(full.Items, pages); diff != "" {
		t.Errorf("pages mismatch (-whole +pages):\n%s", diff)
	}
	type entryTime struct{ Time string }
	thirdEntryTime := get[pageOf[entryTime]](ana, "/accounts/ana/entries").Items[2].Time
	before := get[statementJSON](ana, "/accounts/ana/entries?to="+thirdEntryTime)
	since := get[statementJSON](ana, "/accounts/ana/entries?from="+thirdEntryTime)
	if len(before.Items) != 2 || len(since.Items) != 4 || before.Closing != since.Opening ||
		since.Closing != full.Closing {
		t.Errorf("want 2 entries before the third and 4 since, with matching balances:\nbefore %+v\nsince %+v", before, since)
	}
}

// TestCursorAfterRestoredBackupIsRejected takes a backup, gets a cursor for a later event, and then
// restores the backup. The cursor must now be invalid, even after a new event has reused the lost
// event's number.
func TestCursorAfterRestoredBackupIsRejected(t *testing.T) {
	p, ana := startFunded(t)
	cursorBeforeBackup := get[pageOf[eventJSON]](ana, "/events").Next
	p.stop()
	backup := filepath.Join(t.TempDir(), "data")
	must(t, os.CopyFS(backup, os.DirFS(p.env["DATA_DIR"])))
	p.open()
	ana.transfer(transferBody("ana", "bo", 1))
	cursorAfterBackup := get[pageOf[eventJSON]](ana, "/events").Next
	p.stop()
	p.env["DATA_DIR"] = backup
	p.open()
	ana.Get("/events?after="+cursorAfterBackup).WantProblem(400, "cursor-invalid")
	ana.transfer(transferBody("ana", "bo", 2))
	ana.transfer(transferBody("ana", "bo", 3))
	ana.Get("/events?after="+cursorAfterBackup).WantProblem(400, "cursor-invalid")
	if e := ana.stream("", "Last-Event-ID", cursorAfterBackup).Next(); e.Name != "reset" {
		t.Errorf("a stream from %s begins with %+v, want a reset", cursorAfterBackup, e)
	}
	// A cursor is an event number, "~" and a checksum. Older releases issued only the number.
	number, _, _ := strings.Cut(cursorBeforeBackup, "~")
	for _, cursor := range []string{cursorBeforeBackup, number} {
		if page := get[pageOf[eventJSON]](ana, "/events?after="+cursor); len(page.Items) != 2 {
			t.Errorf("there are %d events after the pre-backup cursor %s, want 2", len(page.Items), cursor)
		}
	}
}

// TestEventPagesAndStream checks that pages and the stream return the same events in order, and
// that a client can resume the stream.
func TestEventPagesAndStream(t *testing.T) {
	p := start(t)
	ana := p.as("ana")
	live := ana.stream("")
	if e := live.Next(); e.ID == "" || e.Data != "" {
		t.Errorf("the stream starts with %+v, want its position without data", e)
	}
	ana.openAccount("ana", 1000)
	ana.openAccount("bo", 0)
	// This memo imitates the syntax of Server-Sent Events, and must arrive unchanged.
	memo := "<script>alert(1)</script>\n\ndata: {}\r\nevent: reset\u2028"
	ana.transfer(transferBody("ana", "bo", 1, "memo", memo))
	firstPage := get[pageOf[eventJSON]](ana, "/events?after=0&limit=1")
	var all []eventJSON
	after := ""
	for {
		page := get[pageOf[eventJSON]](ana, "/events?limit=2&after="+after)
		if page.Next == "" {
			t.Fatal("a page of events has no next cursor")
		}
		after = page.Next
		if len(page.Items) == 0 {
			break
		}
		all = append(all, page.Items...)
	}
	if diff := cmp.Diff(all[:1], firstPage.Items); diff != "" {
		t.Errorf("first event mismatch (-want +got):\n%s", diff)
	}
	var types []string
	var position string
	for i, want := range all {
		types = append(types, strings.TrimPrefix(want.Type, "dongne.pay."))
		got, id := live.nextEvent()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("streamed event %d mismatch (-page +stream):\n%s", i, diff)
		}
		if got.Sequence != strconv.Itoa(i+1) || got.Source != "/pay/shards/0" || got.ID != "0-"+got.Sequence {
			t.Errorf("event %d = %+v, want consecutive numbers from shard 0", i, got)
		}
		if i == 1 {
			position = id
		}
	}
	wantTypes := "account.opened account.opened transfer.posted account.opened transfer.posted"
	if got := strings.Join(types, " "); got != wantTypes {
		t.Errorf("types = %s, want %s", got, wantTypes)
	}
	if got := all[4].Data["memo"]; got != memo {
		t.Errorf("memo = %q, want %q", got, memo)
	}
	live.Close()
	for _, s := range []eventStream{
		ana.stream("", "Last-Event-ID", position),
		ana.stream("?last_event_id=" + position),
		ana.stream("?after=" + position),
	} {
		if got, _ := s.nextEvent(); got.ID != all[2].ID {
			t.Errorf("the stream resumed after %s with %s, want %s", position, got.ID, all[2].ID)
		}
		s.Close()
	}
	resetStream := ana.stream("", "Last-Event-ID", "nonsense")
	if e := resetStream.Next(); e.Name != "reset" || e.ID != after {
		t.Errorf("a stream from an unknown position starts with %+v, want a reset to the end, %s", e, after)
	}
	ana.transfer(transferBody("ana", "bo", 2))
	if got, _ := resetStream.nextEvent(); got.Sequence != "6" {
		t.Errorf("the event after the reset is %+v, want number 6", got)
	}
	p.stop()
	resetStream.wantBye()
}

// TestWebhookLifecycle checks that a registered URL receives the events that occur afterward.
func TestWebhookLifecycle(t *testing.T) {
	deliveries := make(chan eventJSON, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e eventJSON
		err := json.NewDecoder(r.Body).Decode(&e)
		id, _, _ := strings.Cut(r.Header.Get("webhook-id"), "_")
		if err != nil || id != e.ID || r.Header.Get("webhook-signature") == "" {
			t.Errorf("received %+v with the headers %v, error %v; want a matching webhook-id and a signature", e, r.Header, err)
		}
		deliveries <- e
	}))
	defer receiver.Close()
	p := start(t)
	ana, bo := p.as("ana"), p.as("bo")
	ana.openAccount("ana", 1000)
	body := object{"url": receiver.URL, "types": []string{"dongne.pay.transfer.*"}}
	type hook struct{ ID, URL, Secret, Status string }
	created := ana.Post("/webhooks", body, "Idempotency-Key", "w").Want(201)
	first := servetest.Decode[hook](created)
	if first.Status != "enabled" || first.URL != receiver.URL || !strings.HasPrefix(first.Secret, "whsec_") {
		t.Errorf("webhook = %s, want it enabled, with the URL and a secret", created.Body)
	}
	again := ana.Post("/webhooks", body, "Idempotency-Key", "w").Want(201)
	if again.Body != created.Body || !isReplay(again) {
		t.Errorf("the retry returned %s, want a replay", again.Body)
	}
	ana.Post("/webhooks", object{"url": receiver.URL}, "Idempotency-Key", "w").
		WantProblem(422, "idempotency-key-reused")
	ana.openAccount("bo", 0)
	id := ana.transfer(transferBody("ana", "bo", 5)).ID
	e := testwait.Receive(t, "a delivery", deliveries)
	if e.Subject != id || e.Type != "dongne.pay.transfer.posted" {
		t.Errorf("the webhook received %+v, want the transfer %s", e, id)
	}
	path := "/webhooks/" + first.ID
	rotated := servetest.Decode[hook](ana.Post(path+"/rotate", nil).Want(200))
	if rotated.Secret == first.Secret || rotated.Secret == "" {
		t.Errorf("the webhook after rotation is %+v, want a new secret", rotated)
	}
	ana.Post(path+"/enable", nil).Want(204)
	if list := get[pageOf[hook]](ana, "/webhooks").Items; len(list) != 1 || list[0].Secret != "" {
		t.Errorf("webhooks = %+v, want one, without its secret", list)
	}
	if list := get[pageOf[hook]](bo, "/webhooks").Items; len(list) != 1 {
		t.Errorf("another user's list of webhooks is %+v, want one", list)
	}
	bo.Delete(path).Want(204)
	ana.Delete(path).WantProblem(404, "webhook-unknown")
	p.stop()
	p.env["WEBHOOKS_PRIVATE"] = "false"
	p.open()
	ana.Post("/webhooks", body).WantProblem(400, "request-invalid")
}

// TestWebhookIDAfterRestoreAndUpgrade checks that an event keeps its webhook-id, and that no other
// event gets it.
func TestWebhookIDAfterRestoreAndUpgrade(t *testing.T) {
	ids := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ids <- r.Header.Get("webhook-id")
		w.WriteHeader(http.StatusGone) // prevents retries
	}))
	defer receiver.Close()
	p := start(t)
	ana := p.as("ana")
	ana.openAccount("old", 0)
	created := ana.Post("/webhooks", object{"url": receiver.URL}).Want(201)
	path := "/webhooks/" + servetest.Decode[struct{ ID string }](created).ID
	p.stop()
	// Without this setting, the data is as release 0.4.0 wrote it.
	must(t, os.RemoveAll(filepath.Join(p.env["DATA_DIR"], "settings", "plain-webhook-ids")))
	backup := filepath.Join(t.TempDir(), "data")
	must(t, os.CopyFS(backup, os.DirFS(p.env["DATA_DIR"])))

	p.open()
	ana.openAccount("lost", 0)
	lost := testwait.Receive(t, "a delivery", ids)
	testwait.Eventually(t, "the event can be skipped by its webhook-id", func() bool {
		return ana.Post(path+"/skip", object{"event_id": lost}).Status == 204
	})
	p.stop()
	p.open()
	for event, want := range map[string]string{"0-1": "0-1", "0-2": lost, lost: lost} {
		ana.Post(path+"/resend", object{"event_id": event}).Want(200)
		if got := testwait.Receive(t, "a delivery", ids); got != want {
			t.Errorf("event %s was resent as %s, want %s", event, got, want)
		}
	}

	p.stop()
	p.env["DATA_DIR"] = backup
	p.open()
	ana.openAccount("new", 0)
	if got := testwait.Receive(t, "a delivery", ids); got == lost || got == "0-2" {
		t.Errorf("after the restore, the webhook-id is %s, want a new one", got)
	}
	ana.Post(path+"/resend", object{"event_id": lost}).WantProblem(404, "event-unknown")
}

func TestPlainWebhookIDs(t *testing.T) {
	ids := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ids <- r.Header.Get("webhook-id")
	}))
	defer receiver.Close()
	ana := start(t, "WEBHOOKS_PLAIN_IDS", "true").as("ana")
	ana.Post("/webhooks", object{"url": receiver.URL}).Want(201)
	ana.openAccount("ana", 0)
	ana.Get("/events").WantText(`"id":"` + testwait.Receive(t, "a delivery", ids) + `"`)
}

// TestWebhookSkipAndResend registers a webhook that rejects the event "0-2", which is event 2 of
// shard 0. Another user skips that event, resends it and lists the delivery attempts.
func TestWebhookSkipAndResend(t *testing.T) {
	deliveries := make(chan string, 100)
	receiver := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, _, _ := strings.Cut(r.Header.Get("webhook-id"), "_")
		if id == "0-2" {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
		deliveries <- id
	}))
	receiver.Config.SetKeepAlivesEnabled(false) // an idle connection would stop virtual time
	receiver.Start()
	defer receiver.Close()
	synctest.Test(t, func(t *testing.T) { testSkipAndResend(t, receiver.URL, deliveries) })
}

func testSkipAndResend(t *testing.T, receiverURL string, deliveries <-chan string) {
	wantDelivery := func(want string) {
		t.Helper()
		// The channel is from outside the bubble, so blocking on it would stop virtual time.
		testwait.Eventually(t, "a delivery arrives", func() bool { return len(deliveries) > 0 })
		if id := <-deliveries; id != want {
			t.Errorf("the webhook received %s, want %s", id, want)
		}
	}
	p := start(t)
	p.client.Check = func(r *servetest.Reply) {
		checkProblem(r)
		time.Sleep(time.Millisecond) // attempts are listed by time, so give each a distinct one
	}
	ana, bo := p.as("ana"), p.as("bo")
	type hook struct {
		ID      string
		Failing string `json:"failing_event_id"`
	}
	type attempt struct {
		Event  string `json:"event_id"`
		Status int
		Error  string
	}
	path := "/webhooks/" + servetest.Decode[hook](ana.Post("/webhooks", object{"url": receiverURL}).Want(201)).ID
	for _, id := range []string{"a", "b", "c"} {
		ana.openAccount(id, 0)
	}
	wantDelivery("0-1")
	wantDelivery("0-2")
	failing := object{"event_id": "0-2"}
	testwait.Eventually(t, "the event can be skipped", func() bool {
		return bo.Post(path+"/skip", failing).Status == 204
	})
	wantDelivery("0-3")
	testwait.Eventually(t, "the delivery of 0-3 is recorded", func() bool {
		return get[pageOf[attempt]](bo, path+"/attempts").Items[0].Event == "0-3"
	})
	got := servetest.Decode[attempt](bo.Post(path+"/resend", failing).Want(200))
	if got != (attempt{"0-2", 422, "responded with status 422"}) {
		t.Errorf("resend = %+v, want an attempt of 0-2 with status 422", got)
	}
	wantDelivery("0-2")
	test := servetest.Decode[attempt](bo.Post(path+"/test", nil).Want(200))
	wantDelivery(test.Event)
	list := get[pageOf[attempt]](bo, path+"/attempts").Items
	if len(list) != 5 || list[0] != test || list[4].Event != "0-1" {
		t.Errorf("attempts = %+v, want 5, from the test event back to 0-1", list)
	}
	bo.Post(path+"/skip", failing).WantProblem(409, "event-not-failing")
	for _, id := range []string{"", "0-0", "0-99", "1-1", "00-1", "-1-1", "0.1", "0-1-1", "x"} {
		bo.Post(path+"/resend", object{"event_id": id}).WantProblem(404, "event-unknown")
	}
	bo.Get("/webhooks/x/attempts").WantProblem(404, "webhook-unknown")
}

// TestOfflineCommands checks that verify and export read the logs that a service wrote.
func TestOfflineCommands(t *testing.T) {
	p, ana := startFunded(t)
	ana.transfer(transferBody("ana", "bo", 5))
	events := get[pageOf[json.RawMessage]](ana, "/events?limit=500").Items
	page := ana.Get("/").Want(200)
	if !strings.Contains(page.Header.Get("Content-Security-Policy"), "default-src 'none'") {
		t.Errorf("the page's headers are %v, want a Content-Security-Policy with default-src 'none'", page.Header)
	}
	p.stop()
	if out := commandOutput(t, node.Verify, p.env); !strings.HasSuffix(out, "\nvalid\n") {
		t.Errorf("verify did not report a valid ledger:\n%s", out)
	}
	var want []string
	for _, e := range events {
		want = append(want, string(e))
	}
	exported := strings.Split(strings.TrimSpace(commandOutput(t, node.Export, p.env)), "\n")
	if diff := cmp.Diff(want, exported); diff != "" {
		t.Errorf("exported events mismatch (-events +export):\n%s", diff)
	}
	for _, args := range [][]string{nil, {"serve"}, {"verify", "now"}} {
		if _, handled := RunOfflineCommand(args); handled {
			t.Errorf("RunOfflineCommand(%q) handled the arguments, want them ignored", args)
		}
	}
	t.Setenv("SHARDS", "x")
	if code, handled := RunOfflineCommand([]string{"verify"}); !handled || code != 1 {
		t.Errorf("verify with an invalid SHARDS = %d, %v, want 1, true", code, handled)
	}
}
