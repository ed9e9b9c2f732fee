package maelstromtest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/maelstrom/maelstromtest"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// broadcastBody has the fields of all broadcast requests, and of the messages between the nodes.
type broadcastBody struct {
	Type     string              `json:"type"`
	Message  int                 `json:"message"`
	Messages []int               `json:"messages"`
	Topology map[string][]string `json:"topology"`
}

func parseBody(m maelstrom.Message) (b broadcastBody, err error) {
	err = json.Unmarshal(m.Body, &b)
	return b, err
}

// gossipNode returns a broadcast node. If retry is true, the node resends unacknowledged values to its
// neighbors every 500 ms. Otherwise, it sends each value only once.
func gossipNode(retry bool) func(*maelstrom.Node) {
	return func(n *maelstrom.Node) {
		var mu sync.Mutex
		seen := map[int]bool{}
		// For each neighbor, the values that it has not acknowledged.
		unconfirmed := map[string]map[int]bool{}
		send := func(to string, values []int) error {
			return n.RPC(to, map[string]any{"type": "gossip", "messages": values}, func(maelstrom.Message) error {
				mu.Lock()
				defer mu.Unlock()
				for _, v := range values {
					delete(unconfirmed[to], v)
				}
				return nil
			})
		}
		learn := func(from string, values []int) error {
			mu.Lock()
			defer mu.Unlock()
			for _, v := range values {
				if seen[v] {
					continue
				}
				seen[v] = true
				for _, to := range slices.Sorted(maps.Keys(unconfirmed)) {
					if to == from {
						continue
					}
					unconfirmed[to][v] = true
					if err := send(to, []int{v}); err != nil {
						return err
					}
				}
			}
			return nil
		}
		n.Handle("topology", func(m maelstrom.Message) error {
			b, err := parseBody(m)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for _, to := range b.Topology[n.ID()] {
				unconfirmed[to] = map[int]bool{}
			}
			return n.Reply(m, map[string]any{"type": "topology_ok"})
		})
		n.Handle("broadcast", func(m maelstrom.Message) error {
			b, err := parseBody(m)
			if err != nil {
				return err
			}
			// The value comes from a client, so there is no neighbor to skip.
			if err := learn("", []int{b.Message}); err != nil {
				return err
			}
			return n.Reply(m, map[string]any{"type": "broadcast_ok"})
		})
		n.Handle("gossip", func(m maelstrom.Message) error {
			b, err := parseBody(m)
			if err != nil {
				return err
			}
			if err := learn(m.Src, b.Messages); err != nil {
				return err
			}
			return n.Reply(m, map[string]any{"type": "gossip_ok"})
		})
		n.Handle("read", func(m maelstrom.Message) error {
			mu.Lock()
			defer mu.Unlock()
			return n.Reply(m, map[string]any{
				"type": "read_ok", "messages": slices.AppendSeq([]int{}, maps.Keys(seen)),
			})
		})
		if retry {
			go func() {
				for range time.Tick(500 * time.Millisecond) {
					mu.Lock()
					for _, to := range slices.Sorted(maps.Keys(unconfirmed)) {
						if values := slices.Sorted(maps.Keys(unconfirmed[to])); len(values) > 0 {
							send(to, values)
						}
					}
					mu.Unlock()
				}
			}()
		}
	}
}

func TestBroadcast(t *testing.T) {
	maelstromtest.Run(t, maelstromtest.Broadcast, gossipNode(true), maelstromtest.Faults("partition"))
}

// Gossip Glomers challenge 3d limits messages and latency, with 25 nodes that are 100 ms apart.
func TestBroadcastEfficiency(t *testing.T) {
	got := maelstromtest.Run(t, maelstromtest.Broadcast, gossipNode(true), maelstromtest.Nodes(25),
		maelstromtest.Rate(100),
		maelstromtest.Latency(100*time.Millisecond), maelstromtest.Topology("tree4"),
		maelstromtest.TimeLimit(3*time.Second))
	if got.MessagesPerOperation >= 30 {
		t.Errorf("%.1f messages per operation, want less than 30", got.MessagesPerOperation)
	}
	if got.StableMax == 0 || got.StableMax > time.Second {
		t.Errorf("a value took %v to reach all nodes, want at most 1 s", got.StableMax)
	}
}

// A node that sends each value once loses the values that a partition drops.
func TestNaiveBroadcastIsCaught(t *testing.T) {
	_, err := maelstromtest.Check(t, maelstromtest.Broadcast, gossipNode(false),
		maelstromtest.Faults("partition"),
		maelstromtest.TimeLimit(10*time.Second),
		maelstromtest.Store(t.TempDir()))
	for _, want := range []string{"final read", "a partition dropped the message"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check returned %v, want an error with %q", err, want)
		}
	}
}

// counterNode is a node that stores its sum in lin-kv.
func counterNode(n *maelstrom.Node) {
	kv := maelstrom.NewLinKV(n)
	read := func(ctx context.Context) (int, error) {
		sum, err := kv.ReadInt(ctx, "sum")
		if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
			return 0, nil
		}
		return sum, err
	}
	n.Handle("add", func(m maelstrom.Message) error {
		var add struct{ Delta int }
		if err := json.Unmarshal(m.Body, &add); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		for {
			sum, err := read(ctx)
			if err == nil {
				err = kv.CompareAndSwap(ctx, "sum", sum, sum+add.Delta, true)
			}
			switch {
			case err == nil:
				return n.Reply(m, map[string]any{"type": "add_ok"})
			case maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed:
				return err
			}
		}
	})
	n.Handle("read", func(m maelstrom.Message) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		sum, err := read(ctx)
		if err != nil {
			return err
		}
		return n.Reply(m, map[string]any{"type": "read_ok", "value": sum})
	})
}

// Each seed gives a different run.
func TestCounterPassesUnderFaults(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			maelstromtest.Run(t, maelstromtest.GCounter, counterNode, maelstromtest.Seed(seed),
				maelstromtest.Faults("partition", "kill", "pause"))
		})
	}
}

// proxyNode is a node that forwards every request to lin-kv.
func proxyNode(n *maelstrom.Node) {
	for _, kind := range []string{"read", "write", "cas"} {
		n.Handle(kind, func(m maelstrom.Message) error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			reply, err := n.SyncRPC(ctx, maelstrom.LinKV, m.Body)
			if err != nil {
				return err // an error reply from the store, or a timeout
			}
			return n.Reply(m, reply.Body)
		})
	}
}

func TestProxyToLinKVIsLinearizable(t *testing.T) {
	maelstromtest.Run(t, maelstromtest.LinKV, proxyNode, maelstromtest.Rate(100),
		maelstromtest.TimeLimit(10*time.Second),
		maelstromtest.Faults("partition", "kill"))
}

// unreplicatedNode runs transactions on its local data, which is correct only for a single node.
func unreplicatedNode(n *maelstrom.Node) {
	var mu sync.Mutex
	values := map[string]any{}
	n.Handle("txn", func(m maelstrom.Message) error {
		var request struct{ Txn [][3]any }
		if err := json.Unmarshal(m.Body, &request); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		// Each step of a transaction is [operation, key, value].
		for i, op := range request.Txn {
			if key := fmt.Sprint(op[1]); op[0] == "r" {
				request.Txn[i][2] = values[key]
			} else {
				values[key] = op[2]
			}
		}
		return n.Reply(m, map[string]any{"type": "txn_ok", "txn": request.Txn})
	})
}

func TestUnreplicatedTransactionsPassOnlyOnOneNode(t *testing.T) {
	maelstromtest.Run(t, maelstromtest.TxnRWRegister, unreplicatedNode, maelstromtest.Nodes(1),
		maelstromtest.Clients(2))
	_, err := maelstromtest.Check(t, maelstromtest.TxnRWRegister, unreplicatedNode,
		maelstromtest.Nodes(2), maelstromtest.TimeLimit(10*time.Second),
		maelstromtest.Store(t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "the run is invalid") {
		t.Errorf("Check of two unreplicated nodes = %v, want anomalies", err)
	}
}

// IDs that consist only of the time collide if two nodes get a request in the same millisecond.
func TestClockIDsAreCaught(t *testing.T) {
	clock := func(n *maelstrom.Node) {
		n.Handle("generate", func(m maelstrom.Message) error {
			return n.Reply(m, map[string]any{"type": "generate_ok", "id": time.Now().UnixMilli()})
		})
	}
	_, err := maelstromtest.Check(t, maelstromtest.UniqueIDs, clock, maelstromtest.Rate(1000),
		maelstromtest.TimeLimit(200*time.Millisecond),
		maelstromtest.Store(t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "an ID is not unique") {
		t.Errorf("Check of IDs from the clock = %v, want a duplicate ID", err)
	}
}
