//go:build maelstrom

// This file runs the ledger as a node of Maelstrom's g-counter and bank workloads. All nodes share
// one log in seq-kv. The counter is an account's balance, and an add is a deposit. README.md has
// the commands.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"regexp"
	"strconv"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// storeTimeout is long, so that a busy machine does not look like a partition.
const storeTimeout = time.Second

// The bank's account 7 has the ID harness-7, which keeps it apart from the ledger's own accounts.
const (
	idPrefix  = "harness-"
	counterID = idPrefix + "counter"
)

var bankID = regexp.MustCompile(`^` + idPrefix + `(\d+)$`)

// kvLog is a slotLog with one key per slot.
type kvLog struct{ kv *maelstrom.KV }

func (k kvLog) read(slot int) (*record, error) {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	var rec record
	err := k.kv.ReadInto(ctx, strconv.Itoa(slot), &rec)
	if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
		return nil, nil
	}
	return &rec, err
}

func (k kvLog) create(slot int, rec *record) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	// No slot holds "absent", so the swap succeeds only by creating the key.
	err := k.kv.CompareAndSwap(ctx, strconv.Itoa(slot), "absent", rec, true)
	if maelstrom.ErrorCode(err) == maelstrom.PreconditionFailed {
		return false, nil
	}
	return err == nil, err
}

// An adapter turns the harness's requests into commands for the ledger.
type adapter struct {
	harness *maelstrom.Node
	ledger  *ledger
}

// init runs the node and exits, so main never starts.
func init() {
	harness := maelstrom.NewNode()
	a := adapter{harness, newLedger(kvLog{maelstrom.NewSeqKV(harness)}, "admin")}
	// The workloads expect no fees, and no limits on transfers, so turn yours off here.

	harness.Handle("init", a.start)
	harness.Handle("add", a.add)
	harness.Handle("open", a.open)
	harness.Handle("transfer", a.transfer)
	harness.Handle("read", a.read)
	for _, name := range []string{"hold", "capture", "void", "refund"} {
		harness.Handle(name, func(maelstrom.Message) error {
			return maelstrom.NewRPCError(maelstrom.NotSupported, "this ledger has no holds")
		})
	}
	if err := harness.Run(); err != nil {
		log.Fatal(err)
	}
	os.Exit(0)
}

// commit repeats a request until its outcome is known, as an HTTP client should. It returns an
// error if the ledger has rejected the request.
func (a adapter) commit(key string, cmd command) error {
	for {
		rec, _, err := a.ledger.commit(requestID{a.ledger.admin, key}, cmd)
		switch {
		case err != nil:
			log.Printf("retrying %s: %v", key, err)
		case rec.Rejection != nil:
			text := fmt.Sprintf("%s: %s", rec.Rejection.Code, rec.Rejection.Detail)
			return maelstrom.NewRPCError(maelstrom.PreconditionFailed, text)
		default:
			return nil
		}
	}
}

// start ignores rejections, because the ledger may already have a cash account. If an account is
// missing, the deposits report that.
func (a adapter) start(maelstrom.Message) error {
	a.commit("open-cash", &openAccount{ID: "cash", Currency: "KRW", Kind: "asset"})
	a.commit("open-counter", &openAccount{ID: counterID, Currency: "KRW", Kind: "liability"})
	return nil
}

func (a adapter) add(msg maelstrom.Message) error {
	var body struct{ Delta int64 }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	deposit := &moveMoney{From: "cash", To: counterID, Amount: money{body.Delta, "KRW"}}
	if err := a.commit(rand.Text(), deposit); err != nil {
		return err
	}
	return a.harness.Reply(msg, map[string]any{"type": "add_ok"})
}

// open creates the bank's accounts. All nodes use the same keys, so each is funded only once.
func (a adapter) open(msg maelstrom.Message) error {
	var body struct{ Accounts map[string]int64 }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	for name, amount := range body.Accounts {
		opening := &openAccount{ID: idPrefix + name, Currency: "KRW", Kind: "liability"}
		if err := a.commit("open-"+name, opening); err != nil {
			return err
		}
		deposit := &moveMoney{From: "cash", To: opening.ID, Amount: money{amount, "KRW"}}
		if err := a.commit("fund-"+name, deposit); err != nil {
			return err
		}
	}
	return a.harness.Reply(msg, map[string]any{"type": "open_ok"})
}

// transfer uses the request's ID as the idempotency key, because the bank repeats some requests.
func (a adapter) transfer(msg maelstrom.Message) error {
	var body struct {
		ID, From, To string
		Amount       int64
	}
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	amount := money{body.Amount, "KRW"}
	cmd := &moveMoney{From: idPrefix + body.From, To: idPrefix + body.To, Amount: amount}
	if err := a.commit(body.ID, cmd); err != nil {
		return err
	}
	return a.harness.Reply(msg, map[string]any{"type": "transfer_ok"})
}

// read replies with the bank's balances, or with the counter if no bank was opened.
func (a adapter) read(msg maelstrom.Message) error {
	// Reads of seq-kv may be stale, but a node that creates a slot has seen all earlier ones.
	// This request is rejected, so it takes a slot without changing an account.
	a.commit(rand.Text(), &openAccount{ID: "cash", Currency: "KRW", Kind: "asset"})
	a.ledger.mu.Lock()
	accounts := maps.Clone(a.ledger.accounts)
	a.ledger.mu.Unlock()

	balances := map[string]any{}
	for id, account := range accounts {
		if match := bankID.FindStringSubmatch(id); match != nil {
			balances[match[1]] = map[string]int64{"posted": account.Posted.Amount, "held": 0}
		}
	}
	if len(balances) > 0 {
		return a.harness.Reply(msg, map[string]any{"type": "read_ok", "balances": balances})
	}
	sum := accounts[counterID].Posted.Amount
	return a.harness.Reply(msg, map[string]any{"type": "read_ok", "value": sum})
}
