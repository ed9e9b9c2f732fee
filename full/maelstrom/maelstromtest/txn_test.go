package maelstromtest_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/maelstrom/maelstromtest"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// A database runs transactions on registers or lists, and sleeps after each step. A step is
// [operation, key, value].
type database struct {
	isolates  bool // runs one transaction at a time instead of interleaving them
	rejects   bool // rejects every third transaction with a conflict
	truncates bool // replies with only the first step
}

func (d database) node(n *maelstrom.Node) {
	var mu sync.Mutex // guards the variables below, and is never held while sleeping
	r := rand.New(rand.NewPCG(1, 1))
	values := map[string]any{}
	count := 0
	lock := make(chan bool, 1)
	shouldReject := func() bool {
		mu.Lock()
		defer mu.Unlock()
		count++
		return d.rejects && count%3 == 0
	}
	runStep := func(step *[3]any) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		switch key := fmt.Sprint(step[1]); step[0] {
		case "r":
			step[2] = values[key]
		case "append":
			list, _ := values[key].([]any)
			values[key] = append(list[:len(list):len(list)], step[2])
		default:
			values[key] = step[2]
		}
		return time.Duration(r.Int64N(int64(2 * time.Millisecond)))
	}
	n.Handle("txn", func(m maelstrom.Message) error {
		var request struct{ Txn [][3]any }
		if err := json.Unmarshal(m.Body, &request); err != nil {
			return err
		}
		if shouldReject() {
			return maelstrom.NewRPCError(maelstrom.TxnConflict, "conflict with another transaction")
		}
		if d.isolates {
			lock <- true
			defer func() { <-lock }()
		}
		for i := range request.Txn {
			time.Sleep(runStep(&request.Txn[i]))
		}
		if d.truncates {
			request.Txn = request.Txn[:1]
		}
		return n.Reply(m, map[string]any{"type": "txn_ok", "txn": request.Txn})
	})
}

// Each consistency model allows some shortcuts that beginners take, and forbids the rest.
func TestConsistencyModelsCatchFlawedDatabases(t *testing.T) {
	for _, c := range []struct {
		database
		model, want string // want is the expected failure, or empty if the run is valid
	}{
		{database{isolates: true}, "strict-serializable", ""},
		{database{isolates: true, rejects: true}, "strict-serializable", ""},
		{database{}, "read-uncommitted", "G0 (dirty write): T1"},
		{database{isolates: true, truncates: true}, "read-uncommitted",
			"does not match the transaction: the request had "},
	} {
		for _, load := range []maelstromtest.Workload{maelstromtest.TxnListAppend, maelstromtest.TxnRWRegister} {
			_, err := maelstromtest.Check(t, load, c.node, maelstromtest.Nodes(1),
				maelstromtest.Clients(5), maelstromtest.Rate(400),
				maelstromtest.TimeLimit(time.Second), maelstromtest.Consistency(c.model),
				maelstromtest.Store(t.TempDir()))
			wantValid := c.want == ""
			if (err == nil) != wantValid || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("Check() of %+v with %s = %v, want %q", c.database, load, err, c.want)
			}
		}
	}
}
