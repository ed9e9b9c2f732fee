package service

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/pay/node"
)

func (a userClient) postBatch(key string, items []object) *servetest.Reply {
	return a.Post("/transfers:batch", object{"items": items}, "Idempotency-Key", key)
}

func TestWriteLimit(t *testing.T) {
	p := startWithAuth(t, "WRITES_PER_HOUR", "2", "DEMO", "true") // a burst of 4
	ana, bo := p.as("ana", "pay:read"), p.as("bo")
	p.fund(ana, "ana", 100)
	p.fund(bo, "bo", 100)
	payment, tooMuch := transferBody("ana", "bo", 1), transferBody("ana", "bo", 999)
	var path string
	for range 5 { // only the first attempts count
		path = "/transfers/" + ana.transfer(payment, "Idempotency-Key", "paid").ID
		ana.Post("/transfers", tooMuch, "Idempotency-Key", "failed").Want(409)
	}
	ana.transfer(payment)

	for path, body := range map[string]object{
		"/accounts": {"currency": "KRW"}, "/play-money": {"amount": won(1)},
		"/transfers": payment, "/transfers:batch": {"items": []object{payment}},
		path + "/capture": {}, path + "/void": {}, path + "/refund": {},
		path + "/claim": {"account": "ana"},
	} {
		reply := ana.Post(path, body, "Idempotency-Key", "later").WantProblem(429, "rate-limited")
		reply.WantText(`"retryable":true`, `"outcome":"not_applied"`)
		if seconds, _ := strconv.Atoi(reply.Header.Get("Retry-After")); seconds < 1000 {
			t.Errorf("POST %s: Retry-After = %d, want about 1800", path, seconds)
		}
	}
	ana.Do("PATCH", "/accounts/ana", `{"closed":false}`).WantProblem(429, "rate-limited")
	ana.transfer(payment, "Idempotency-Key", "paid")
	ana.Post("/transfers", tooMuch, "Idempotency-Key", "failed").WantProblem(409, "insufficient-funds")
	ana.wantPostedHeldAvailable("ana", "98 0 98")

	bo.transfer(transferBody("bo", "ana", 1))
	p.as("ana", "pay:write").transfer(payment, "Idempotency-Key", "later") // the key is still unused
}

func TestLargestBatchFitsDefaultLimit(t *testing.T) {
	p := startWithAuth(t)
	ana := p.as("ana")
	p.fund(ana, "ana", 1001)
	payment := transferBody("ana", "vault", 1)
	for range 3 {
		ana.postBatch("batch", slices.Repeat([]object{payment}, 1000)).Want(200)
	}
	ana.transfer(payment)
	ana.wantPostedHeldAvailable("ana", "0 0 0")
}

// TestBatchesOverLimitStoreNothing includes a chain that spans shards, whose rejections are not
// stored in its home shard.
func TestBatchesOverLimitStoreNothing(t *testing.T) {
	var items []object
	for i := range 8 {
		items = append(items, transferBody("ana", fmt.Sprint("shop", i), 1, "linked", i < 7))
	}
	// slotsAfter returns the number of slots in each shard after a batch and further attempts.
	slotsAfter := func(shards string, attempts int) (slots []string) {
		p := startWithAuth(t, "WRITES_PER_HOUR", "2", "SHARDS", shards)
		ana := p.as("ana")
		p.fund(ana, "ana", 0)
		first := ana.postBatch("first", items).Want(200).Body
		want := strings.ReplaceAll(first, `"replayed":false`, `"replayed":true`)
		for range attempts {
			ana.postBatch("second", items).WantProblem(429, "rate-limited")
			ana.postBatch("first", items).Want(200).WantText(want)
			ana.postBatch("first", append(items, items[7])).Want(200).
				WantText(`"linked-failed"`, `"key":"first/8","status":429`)
		}
		p.stop()
		for line := range strings.Lines(commandOutput(t, node.Verify, p.env)) {
			count, _, _ := strings.Cut(line, ",")
			slots = append(slots, count)
		}
		return slots
	}
	for _, shards := range []string{"1", "4"} {
		if got, want := slotsAfter(shards, 2), slotsAfter(shards, 0); !slices.Equal(got, want) {
			t.Errorf("after batches over the limit, the logs have %q, want %q", got, want)
		}
	}
}

// exceedLimit uses up the user's writes for hours, given WRITES_PER_HOUR=2.
func (a userClient) exceedLimit() {
	a.postBatch("many", slices.Repeat([]object{transferBody("none", "vault", 1)}, 20))
	a.Post("/accounts", object{"currency": "KRW"}).WantProblem(429, "rate-limited")
}

func TestSettleOverLimit(t *testing.T) {
	payment := transferBody("ana", "bo", 10)
	hold := transferBody("ana", "bo", 10, "hold", true)
	escrow := transferBody("ana", "bo", 10, "escrow", true)
	claimable := claimableBody("ana", "bo", 10)
	for _, shards := range []string{"1", "5"} {
		p := startWithAuth(t, "WRITES_PER_HOUR", "2", "SHARDS", shards)
		bank := p.as("bank", "pay:write")
		users := map[string]userClient{"ana": p.as("ana"), "bo": p.as("bo"), "eve": p.as("eve")}
		for name, user := range users {
			p.fund(user, name, 1000)
			user.exceedLimit()
		}
		for _, test := range []struct {
			transfer     object
			user, action string
			body         object
			earlier      int // the amount that has already been captured or refunded
		}{
			{hold, "bo", "/void", object{}, 0},
			{hold, "bo", "/capture", object{}, 0},
			{hold, "bo", "/capture", object{"amount": won(7)}, 3},
			{hold, "bo", "/capture", legsBody("eve", 10), 0},
			{hold, "bo", "/capture", object{"amount": won(4), "final": true}, 0},
			{escrow, "ana", "/capture", object{"amount": won(10)}, 0},
			{escrow, "bo", "/void", object{}, 0},
			{claimable, "bo", "/claim", object{"account": "bo"}, 0},
			{claimable, "ana", "/void", object{}, 0},
			{payment, "bo", "/refund", object{}, 0},
			{payment, "bo", "/refund", object{"amount": won(7)}, 3},
		} {
			path := "/transfers/" + bank.transfer(test.transfer).ID + test.action
			user := users[test.user]
			if test.earlier > 0 {
				part := object{"amount": won(test.earlier)}
				user.Post(path, part).WantProblem(429, "rate-limited")
				bank.Post(path, part).Want(201)
			}
			for name, other := range users {
				if name != test.user {
					other.Post(path, test.body).WantProblem(429, "rate-limited")
				}
			}
			first := user.Post(path, test.body, "Idempotency-Key", path).Want(201)
			user.Post(path, test.body, "Idempotency-Key", path).Want(201).WantText(first.Body)
			user.Post(path, test.body).WantProblem(429, "rate-limited")
		}
		path := "/transfers/" + bank.transfer(escrow).ID
		users["ana"].Post(path+"/capture", object{}).Want(201)
		users["bo"].Post(path+"/refund", object{}).Want(201)
	}
}

func TestRepeatedSettlingIsLimited(t *testing.T) {
	p := startWithAuth(t, "WRITES_PER_HOUR", "2", "SHARDS", "5")
	bank, bo := p.as("bank", "pay:write"), p.as("bo")
	p.fund(p.as("ana"), "ana", 1000)
	p.fund(bo, "bo", 0)
	bo.exceedLimit()
	// admitted sends 20 concurrent requests, and counts the ones that pass the limit.
	admitted := func(path string, body object, headers ...string) int64 {
		var count atomic.Int64
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				if bo.Post(path, body, headers...).Status != 429 {
					count.Add(1)
				}
			})
		}
		wg.Wait()
		return count.Load()
	}
	hold := func() string {
		return "/transfers/" + bank.transfer(transferBody("ana", "bo", 100, "hold", true)).ID
	}
	if got := admitted(hold()+"/capture", object{"amount": won(1), "final": true}); got != 1 {
		t.Errorf("%d final captures were admitted, want 1", got)
	}
	if got := admitted(hold()+"/void", object{}, "Idempotency-Key", "same"); got != 20 {
		t.Errorf("%d voids with one key were admitted, want all 20", got)
	}
	if got := admitted(hold()+"/capture", legsBody("none", 100)); got != 4 {
		t.Errorf("%d captures for an unknown account were admitted, want a burst of 4", got)
	}
}
