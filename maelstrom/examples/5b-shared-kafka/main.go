//go:build maelstrom

// This node solves Gossip Glomers challenge 5b, a Kafka-style log on several nodes.
//
// The nodes hold no state. Each log and each committed offset is a key in lin-kv, whose reads are
// never stale. Updates use compare-and-swap, so two nodes cannot assign the same offset.
//
// Every request costs round trips to the store, and every send rewrites its entire log.
// 5c-sharded-kafka avoids both.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const timeout = 5 * time.Second

// A request has the fields of all four request types.
type request struct {
	Key     string
	Msg     int
	Offsets map[string]int
	Keys    []string
}

type server struct{ kv *maelstrom.KV }

func main() {
	n := maelstrom.NewNode()
	s := &server{kv: maelstrom.NewLinKV(n)}
	handle(n, "send", s.send)
	handle(n, "poll", s.poll)
	handle(n, "commit_offsets", s.commit)
	handle(n, "list_committed_offsets", s.list)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

// handle registers a function that gets a decoded request and returns the fields of the reply.
func handle(n *maelstrom.Node, kind string, f func(context.Context, request) (map[string]any, error)) {
	n.Handle(kind, func(msg maelstrom.Message) error {
		var r request
		if err := json.Unmarshal(msg.Body, &r); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		reply, err := f(ctx, r)
		if err != nil {
			return err
		}
		reply["type"] = kind + "_ok"
		return n.Reply(msg, reply)
	})
}

func (s *server) send(ctx context.Context, r request) (map[string]any, error) {
	messages, err := update(ctx, s.kv, "log/"+r.Key, func(old []int) []int {
		return append(old, r.Msg)
	})
	return map[string]any{"offset": len(messages) - 1}, err
}

// poll reads the logs concurrently, because one request can name hundreds of them.
func (s *server) poll(ctx context.Context, r request) (map[string]any, error) {
	var (
		readers  sync.WaitGroup
		mu       sync.Mutex              // guards found and firstErr
		found    = map[string][][2]int{} // pairs of offset and message
		firstErr error
	)
	for key, from := range r.Offsets {
		readers.Go(func() {
			messages, _, err := read[[]int](ctx, s.kv, "log/"+key)
			mu.Lock()
			defer mu.Unlock()
			firstErr = cmp.Or(firstErr, err)
			for offset := max(from, 0); offset < len(messages); offset++ {
				found[key] = append(found[key], [2]int{offset, messages[offset]})
			}
		})
	}
	readers.Wait()
	return map[string]any{"msgs": found}, firstErr
}

func (s *server) commit(ctx context.Context, r request) (map[string]any, error) {
	for key, offset := range r.Offsets {
		_, err := update(ctx, s.kv, "committed/"+key, func(old int) int { return max(old, offset) })
		if err != nil {
			return nil, err
		}
	}
	return map[string]any{}, nil
}

func (s *server) list(ctx context.Context, r request) (map[string]any, error) {
	offsets := map[string]int{}
	for _, key := range r.Keys {
		offset, exists, err := read[int](ctx, s.kv, "committed/"+key)
		if err != nil {
			return nil, err
		}
		if exists {
			offsets[key] = offset
		}
	}
	return map[string]any{"offsets": offsets}, nil
}

// read returns the value of a key, or the zero value if the key does not exist.
func read[T any](ctx context.Context, kv *maelstrom.KV, key string) (value T, exists bool, err error) {
	err = kv.ReadInto(ctx, key, &value)
	if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
		return value, false, nil
	}
	return value, err == nil, err
}

// update atomically changes the value of a key, and returns the new value.
func update[T any](ctx context.Context, kv *maelstrom.KV, key string, change func(T) T) (T, error) {
	for {
		old, _, err := read[T](ctx, kv, key)
		if err != nil {
			return old, err
		}
		changed := change(old)
		const createIfMissing = true
		err = kv.CompareAndSwap(ctx, key, old, changed, createIfMissing)
		if maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed {
			return changed, err
		}
	}
}
