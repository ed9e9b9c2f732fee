package node

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
)

// testShards is a number of shards that puts account a in a different shard than accounts b and y.
const testShards = 7

func TestShardedBankRequests(t *testing.T) {
	a, b, y := ledger.ShardOf("a", testShards), ledger.ShardOf("b", testShards), ledger.ShardOf("y", testShards)
	if a == b || a == y {
		t.Fatalf("accounts a, b and y are in shards %d, %d and %d, want a in its own", a, b, y)
	}
	spec := bankSpec()
	spec.New = func(s Start) (Program, error) {
		s.Args = []string{"--shards", "7"}
		return startShards(s)
	}
	const (
		toMissing = `{"type":"transfer","id":"9","from":"a","to":"y","amount":1}`
		spendAll  = `{"type":"transfer","id":"10","from":"b","to":"a","amount":28}`
	)
	// Each line is "node request", and a line that ends in "&" runs concurrently with the next. The
	// accounts start as a:10 and b:20. In want, "a:10-8" means that account a has 10, of which 8
	// are on hold. "refused" is error 22, and error 30 is a conflict. The requests are defined in
	// bank_test.go.
	for _, c := range []struct {
		name        string
		lines, want []string
	}{{
		"a transfer takes effect once",
		[]string{"n0 " + transfer1 + " &", "n1 " + transfer1, "n2 " + transfer1, "n2 " + readAll},
		[]string{"ok", "ok", "ok", "a:4 b:26"},
	}, {
		"a missing payee aborts a transfer",
		[]string{"n1 " + toMissing, "n2 " + toMissing, "n0 " + readAll},
		[]string{"refused", "refused", openingBalances},
	}, {
		"an empty payee aborts a refund",
		[]string{"n0 " + hold3, "n1 " + capture4, "n2 " + spendAll, "n0 " + refund6, "n1 " + readAll,
			"n1 " + transfer8, "n2 " + transfer1, "n0 " + refund7, "n1 " + readAll},
		[]string{"ok", "ok", "ok", "refused", "a:30 b:0", "ok", "ok", "ok", "a:27 b:3"},
	}, {
		"money in transit causes a conflict",
		[]string{"n0 " + transfer1 + " &", "n0 " + transfer8, "n1 " + transfer8, "n1 " + readAll},
		[]string{"ok", "error 30", "error 30", "a:4 b:26"},
	}, {
		"a rejected capture stays rejected when its hold appears in another shard",
		[]string{"n0 " + capture4, "n0 " + hold3, "n0 " + capture4, "n0 " + readAll},
		[]string{"refused", "ok", "refused", "a:10-8 b:20"},
	}} {
		t.Run(c.name, func(t *testing.T) {
			nodes := newTestCluster(t, spec, 1)
			nodes.runScript("n0 " + openAB)
			if diff := cmp.Diff(c.want, nodes.runScript(c.lines...)); diff != "" {
				t.Errorf("replies mismatch (-want +got):\n%s", diff)
			}
		})
	}
}

// A directBank applies each request to a Bank in its own slot.
type directBank struct {
	*Bank
	at sharedlog.Position
}

func (d *directBank) do(q BankRequest) BankResult {
	d.at.Slot++
	d.at.Time += int64(time.Millisecond)
	p := d.Prepare(d.at, []BankRequest{q})[0]
	if p.Done {
		return p.Result
	}
	commands := []sharedlog.Command{{Data: p.Commands[0]}}
	return d.Apply(&sharedlog.Batch{Slot: d.at.Slot, Time: d.at.Time, Commands: commands})[0]
}

// run applies the request q, and then up to limit of the steps that follow from it. It reports
// whether all steps are done.
func (d *directBank) run(q BankRequest, limit int) bool {
	result := d.do(q)
	for ; result.Steps != nil && limit > 0; limit-- {
		result = d.do(BankRequest{Steps: result.Steps})
	}
	return result.Steps == nil
}

// A transfer is abandoned after each possible number of steps. Reads must show all of the transfer
// or none of it, and a later read must complete it. Each balance is the pair {posted, held}.
func TestShardedBankRecovers(t *testing.T) {
	read := BankRequest{Kind: "read"}
	transfer := BankRequest{Kind: "transfer", ID: "1", From: "a", To: "b", Amount: 6}
	before := map[string][2]int64{"a": {10, 0}, "b": {20, 0}}
	after := map[string][2]int64{"a": {4, 0}, "b": {26, 0}}
	for steps, finished := 0, false; !finished; steps++ {
		d := &directBank{Bank: NewBank(testShards)}
		d.run(BankRequest{Kind: "open", Accounts: map[string]int64{"a": 10, "b": 20}}, 100)
		finished = d.run(transfer, steps)
		if got := d.do(read).Balances; !cmp.Equal(got, before) && !cmp.Equal(got, after) {
			t.Errorf("after %d steps, read = %v, want %v or %v", steps, got, before, after)
		}

		d.at.Time += 2 * bankRecoveryDelay
		d.run(read, 100)
		if parts := d.inTransit(d.at.Time + 1); len(parts) > 0 {
			t.Errorf("after %d steps and a read, %v are still in transit, want none", steps, parts)
		}
		want := after
		if d.do(transfer).Conflict {
			want = before
		}
		if got := d.do(read).Balances; !cmp.Equal(got, want) {
			t.Errorf("after %d steps and recovery, read = %v, want %v", steps, got, want)
		}
		d.audit()
	}
}
