package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"dongne/bench/proc"
)

const (
	maxEtcdOps      = 100 // operations per transaction; etcd allows at most 128
	etcdDialTimeout = 10 * time.Second
)

// startEtcd starts a single-node etcd in dir. Like any etcd, it syncs before each acknowledgment.
func startEtcd(ctx context.Context, dir string) (*proc.Server, error) {
	addrs, _, err := proc.FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	client, peer := "http://"+addrs[0], "http://"+addrs[1]
	return proc.Serve(ctx, addrs[0], nil, "etcd",
		"--name", "one", "--data-dir", filepath.Join(dir, "etcd"),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", "one="+peer,
		"--quota-backend-bytes", strconv.Itoa(8<<30),
		"--log-level", "error")
}

// A casEngine updates two accounts with a compare-and-swap in one etcd transaction, and retries on
// a conflict. It stores these etcd keys, where KEY is a payment's idempotency key:
//
//   - a/ACCOUNT holds the account's balance.
//   - t/KEY holds the transfer, if it was posted.
//   - k/KEY holds the payment's status and the payment itself.
type casEngine struct{ client *clientv3.Client }

func openCAS(ctx context.Context, c config) (engine, error) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   []string{c.Database},
		DialTimeout: etcdDialTimeout,
	})
	if err != nil {
		return nil, err
	}
	var puts []clientv3.Op
	for i := range c.Accounts + 1 {
		puts = append(puts, clientv3.OpPut("a/"+accountName(i), strconv.FormatInt(c.openingBalance(i), 10)))
		if len(puts) == maxEtcdOps || i == c.Accounts {
			if _, err := client.Txn(ctx).Then(puts...).Commit(); err != nil {
				return nil, errors.Join(err, client.Close())
			}
			puts = puts[:0]
		}
	}
	return &casEngine{client}, nil
}

// pay reads both accounts and the idempotency key, and then tries the compare-and-swap. If another
// payment has changed one of these keys, the transaction returns their current values, and pay
// tries again with those.
func (e *casEngine) pay(ctx context.Context, p payment) (result, error) {
	gets := []clientv3.Op{
		clientv3.OpGet("a/" + p.from), clientv3.OpGet("a/" + p.to), clientv3.OpGet("k/" + p.key),
	}
	body := strings.Join([]string{p.from, p.to, strconv.FormatInt(p.amount, 10)}, " ")
	response, err := e.client.Txn(ctx).Then(gets...).Commit()
	for err == nil {
		from, to, key := casValueAt(response, 0), casValueAt(response, 1), casValueAt(response, 2)
		if key.exists {
			return casStoredResult(p, key.value, body)
		}
		outcome, puts, planErr := casPlanTransfer(p, body, from, to)
		if planErr != nil {
			return result{}, planErr
		}
		response, err = e.client.Txn(ctx).If(
			clientv3.Compare(clientv3.ModRevision("a/"+p.from), "=", from.revision),
			clientv3.Compare(clientv3.ModRevision("a/"+p.to), "=", to.revision),
			clientv3.Compare(clientv3.CreateRevision("k/"+p.key), "=", 0),
		).Then(puts...).Else(gets...).Commit()
		if err == nil && response.Succeeded {
			r := result{status: outcome}
			if outcome == posted {
				r.transfer = p.key
			}
			return r, nil
		}
	}
	return result{}, err
}

// A casValue is the value of an etcd key. Its revision is 0 if the key does not exist.
type casValue struct {
	exists   bool
	value    string
	revision int64
}

func casValueAt(response *clientv3.TxnResponse, i int) casValue {
	kvs := response.Responses[i].GetResponseRange().Kvs
	if len(kvs) == 0 {
		return casValue{}
	}
	return casValue{exists: true, value: string(kvs[0].Value), revision: kvs[0].ModRevision}
}

// casStoredResult returns the result for an idempotency key that was used before. The stored
// argument is the value of k/KEY, which is a status number, a space and the encoded payment. The
// body argument is the encoding of the new payment.
func casStoredResult(p payment, stored, body string) (result, error) {
	statusText, storedBody, _ := strings.Cut(stored, " ")
	number, err := strconv.Atoi(statusText)
	if err != nil {
		return result{}, fmt.Errorf("etcd: key %s: %w", p.key, err)
	}
	if storedBody != body {
		return result{status: keyReused}, nil
	}
	r := result{status: status(number), replayed: true}
	if r.status == posted {
		r.transfer = p.key
	}
	return r, nil
}

// casPlanTransfer returns a payment's status and the writes that record the payment. For a rejected
// payment, only the idempotency key is written.
func casPlanTransfer(p payment, body string, from, to casValue) (status, []clientv3.Op, error) {
	reject := func(s status) (status, []clientv3.Op, error) {
		return s, []clientv3.Op{clientv3.OpPut("k/"+p.key, fmt.Sprintf("%d %s", s, body))}, nil
	}
	if !from.exists || !to.exists {
		return reject(unknownAccount)
	}
	payerBalance, fromErr := strconv.ParseInt(from.value, 10, 64)
	payeeBalance, toErr := strconv.ParseInt(to.value, 10, 64)
	if err := errors.Join(fromErr, toErr); err != nil {
		return 0, nil, fmt.Errorf("etcd: parse a balance: %w", err)
	}
	if payerBalance < p.amount && p.from != accountName(bank) {
		return reject(insufficientFunds)
	}
	return posted, []clientv3.Op{
		clientv3.OpPut("a/"+p.from, strconv.FormatInt(payerBalance-p.amount, 10)),
		clientv3.OpPut("a/"+p.to, strconv.FormatInt(payeeBalance+p.amount, 10)),
		clientv3.OpPut("t/"+p.key, body),
		clientv3.OpPut("k/"+p.key, fmt.Sprintf("%d %s", posted, body)),
	}, nil
}

func (e *casEngine) readLedger(ctx context.Context) (ledgerState, error) {
	ledger := ledgerState{Balances: map[string]int64{}}
	transfers, err := e.client.Get(ctx, "t/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return ledger, err
	}
	ledger.Transfers = int(transfers.Count)
	accounts, err := e.client.Get(ctx, "a/", clientv3.WithPrefix())
	if err != nil {
		return ledger, err
	}
	for _, kv := range accounts.Kvs {
		balance, err := strconv.ParseInt(string(kv.Value), 10, 64)
		if err != nil {
			return ledger, fmt.Errorf("etcd: %s: %w", kv.Key, err)
		}
		ledger.Balances[strings.TrimPrefix(string(kv.Key), "a/")] = balance
	}
	return ledger, nil
}

func (e *casEngine) prepare(context.Context, int) error { return nil }

func (e *casEngine) close() error { return e.client.Close() }
