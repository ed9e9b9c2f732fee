package node

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"

	"dongne/full/pay/ledger"
)

var errChainNotSubmitted = errors.New("a linked request could not be submitted")

// Batch performs several requests and returns a response or an error for each. Requests with the
// same home shard are applied in order, in a single slot.
//
// Linked requests form a chain, which succeeds or fails as a unit. The home shard of a chain is the
// home shard of its first request. The chain is rejected if it uses an account in another shard.
func (n *Node) Batch(ctx context.Context, requests []ledger.Request) ([]Response, []error) {
	b := &batch{
		Node:       n,
		requests:   requests,
		groups:     make([][]int, len(n.shards)),
		rejections: make([]ledger.Result, len(requests)),
		responses:  make([]Response, len(requests)),
		errs:       make([]error, len(requests)),
	}
	home := 0
	for i := range requests {
		if i == 0 || !requests[i-1].Linked {
			home = n.homeShard(&requests[i]).number
		}
		b.groups[home] = append(b.groups[home], i)
	}
	allReplayed := b.replayAll()
	if allReplayed {
		for i, response := range b.responses {
			b.errs[i] = n.finishParts(ctx, response)
		}
		return b.responses, b.errs
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	if len(n.shards) > 1 {
		b.admitAcrossShards(ctx)
	}
	for _, sh := range n.shards {
		b.proposeGroup(ctx, sh)
	}
	return b.responses, b.errs
}

// ErrNoResult is returned by Replay for a request that is new or still settling.
var ErrNoResult = errors.New("the idempotency key has no result yet")

// Replay is like Batch, but writes none of the requests to a log. For each one, it returns the
// stored response, ErrNoResult, or the error from reading the log.
func (n *Node) Replay(ctx context.Context, requests []ledger.Request) ([]Response, []error) {
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	catchUpErrs := make([]error, len(n.shards))
	var wg sync.WaitGroup
	for i, sh := range n.shards {
		wg.Go(func() { catchUpErrs[i] = sh.catchUp(ctx) })
	}
	wg.Wait()

	replay := func(req *ledger.Request) (Response, error) {
		home, keyShard := n.homeShard(req), n.keyShard(req)
		response, ok, err := home.replay(req)
		if err != nil {
			return Response{}, err
		}
		if ok {
			return response, n.finishParts(ctx, response)
		}
		if err := cmp.Or(catchUpErrs[home.number], catchUpErrs[keyShard.number]); err != nil {
			return Response{}, notApplied(err)
		}
		var result ledger.Result // see recordRejections
		err = keyShard.read(func(s *ledger.State) { result, _ = s.Replay(req) })
		if err != nil || result.Rejection == 0 {
			return Response{}, cmp.Or(err, ErrNoResult)
		}
		return keyShard.response(req, result)
	}
	responses := make([]Response, len(requests))
	errs := make([]error, len(requests))
	for i := range requests {
		responses[i], errs[i] = replay(&requests[i])
	}
	return responses, errs
}

// batch holds the state of one call to Batch. It refers to each request by its index in requests.
type batch struct {
	*Node
	requests   []ledger.Request
	groups     [][]int         // groups[k] lists the requests whose home shard is k
	rejections []ledger.Result // set for requests rejected before they reach their home shard
	responses  []Response
	errs       []error
}

// chains splits a group into chains. A request that is not linked is a chain of length one.
func (b *batch) chains(group []int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		for len(group) > 0 {
			length := 1
			for b.requests[group[length-1]].Linked && length < len(group) {
				length++
			}
			if !yield(group[:length]) {
				return
			}
			group = group[length:]
		}
	}
}

// replayAll fills in the stored responses, and reports whether every request had one.
func (b *batch) replayAll() bool {
	for home, group := range b.groups {
		for _, i := range group {
			response, ok, err := b.shards[home].replay(&b.requests[i])
			if err != nil || !ok { // after an error, proposeGroup fails too and reports it
				return false
			}
			b.responses[i] = response
		}
	}
	return true
}

// admitAcrossShards runs the steps that involve shards other than a request's home shard. It checks
// the receiving accounts of holds, rejects chains that span shards, and reserves idempotency keys.
func (b *batch) admitAcrossShards(ctx context.Context) {
	owners := ownerLookup{node: b.Node}
	for i := range b.requests {
		b.rejections[i], b.errs[i] = owners.checkPayee(ctx, &b.requests[i])
	}

	crossShard := b.crossShardRejections()
	b.recordRejections(ctx, crossShard)
	inCrossShardChain := func(i int) bool { return crossShard[i].Rejection != 0 }

	var toReserve []int
	for home := range b.groups {
		b.groups[home] = slices.DeleteFunc(b.groups[home], inCrossShardChain)
		for _, i := range b.groups[home] {
			admitted := b.errs[i] == nil && b.rejections[i].Rejection == 0
			if admitted && b.keyShard(&b.requests[i]).number != home {
				toReserve = append(toReserve, i)
			}
		}
	}
	reservation := func(i int) ledger.Request { return keyReservation(&b.requests[i]) }
	b.proposeToKeyShards(ctx, toReserve, reservation, func(i int, result ledger.Result) {
		b.rejections[i] = result
	})
}

// A resultFunc receives the ledger's result for the request with index i.
type resultFunc func(i int, result ledger.Result)

// proposeToKeyShards proposes command(i) for each request index i in indexes. Each command goes to
// the shard that the request's idempotency key hashes to. It uses one slot per shard.
func (b *batch) proposeToKeyShards(
	ctx context.Context, indexes []int, command func(i int) ledger.Request, onResult resultFunc,
) {
	for _, sh := range b.shards {
		var shardIndexes []int
		var commands []ledger.Request
		for _, i := range indexes {
			if b.keyShard(&b.requests[i]) == sh {
				shardIndexes = append(shardIndexes, i)
				commands = append(commands, command(i))
			}
		}
		b.propose(ctx, sh, shardIndexes, commands, onResult)
	}
}

// propose writes commands to one slot of a shard. commands[k] belongs to the request with the index
// indexes[k]. propose calls onResult for each request. If the write fails, it records the error for
// all of the requests instead.
func (b *batch) propose(
	ctx context.Context, sh *shard, indexes []int, commands []ledger.Request, onResult resultFunc,
) {
	if len(commands) == 0 {
		return
	}
	results, err := sh.propose(ctx, commands...)
	for k, i := range indexes {
		b.errs[i] = err
		if err == nil {
			onResult(i, results[k])
		}
	}
}

// crossShardRejections returns a rejection for each request in a chain that spans shards, because
// no shard can apply such a chain.
//
// Older releases recorded these rejections in the home shard. If the home shard already has a
// result for every request in a chain, the chain is therefore skipped, so that those results are
// replayed.
func (b *batch) crossShardRejections() map[int]ledger.Result {
	rejections := make(map[int]ledger.Result)
	for home, group := range b.groups {
		isNew := func(i int) bool {
			_, ok, err := b.shards[home].replay(&b.requests[i])
			return err == nil && !ok // after an error, proposeGroup fails the chain
		}
		for chain := range b.chains(group) {
			foreignRequest, leg := b.findForeignLeg(home, chain)
			if foreignRequest < 0 || !slices.ContainsFunc(chain, isNew) {
				continue
			}
			for _, i := range chain {
				switch {
				case b.rejections[i].Rejection != 0:
					rejections[i] = b.rejections[i]
				case i == foreignRequest:
					rejections[i] = ledger.Result{Rejection: ledger.LinkedAcross, Leg: leg}
				default:
					rejections[i] = ledger.Result{Rejection: ledger.LinkedFailed}
				}
			}
		}
	}
	return rejections
}

// findForeignLeg finds the first leg in a chain whose account is outside the home shard, and
// returns the indexes of its request and of the leg. The request index is -1 if there is no such
// leg, or if the chain is a single request, which may span shards.
func (b *batch) findForeignLeg(home int, chain []int) (request int, leg uint8) {
	if len(chain) == 1 {
		return -1, 0
	}
	for _, i := range chain {
		for k, leg := range b.requests[i].Subject().Legs {
			if b.accountShard(leg.Account).number != home {
				return i, uint8(k)
			}
		}
	}
	return -1, 0
}

// recordRejections stores each rejection under its request's idempotency key and sets the response.
// The request is then also rejected if a client later resends it outside the chain.
func (b *batch) recordRejections(ctx context.Context, rejections map[int]ledger.Result) {
	command := func(i int) ledger.Request {
		rejection := ledger.RejectedRequest(&b.requests[i], rejections[i])
		rejection.Linked = false
		return rejection
	}
	indexes := slices.Sorted(maps.Keys(rejections))
	b.proposeToKeyShards(ctx, indexes, command, func(i int, result ledger.Result) {
		req := &b.requests[i]
		// If the key's shard did not return a rejection, then the client sent this request earlier
		// without the chain, and the key is reserved for it. Return the result of that attempt, if
		// there is one.
		if result.Rejection == 0 {
			response, ok, err := b.homeShard(req).replay(req)
			if ok || err != nil {
				b.responses[i], b.errs[i] = response, err
				return
			}
			result = rejections[i]
		}
		b.responses[i], b.errs[i] = b.keyShard(req).response(req, result)
	})
}

// proposeGroup proposes the requests of one home shard and sets their responses. A request that has
// already been rejected is written to the log only if it is part of a chain, so that the rest of
// the chain fails permanently.
func (b *batch) proposeGroup(ctx context.Context, home *shard) {
	group := b.groups[home.number]
	indexes := make([]int, 0, len(group))
	commands := make([]ledger.Request, 0, len(group))
	for chain := range b.chains(group) {
		if slices.ContainsFunc(chain, func(i int) bool { return b.errs[i] != nil }) {
			for _, i := range chain { // nothing was decided, so the client can retry the chain
				b.errs[i] = cmp.Or(b.errs[i], notApplied(errChainNotSubmitted))
			}
			continue
		}
		for _, i := range chain {
			command := b.requests[i]
			if rejection := b.rejections[i]; rejection.Rejection != 0 {
				if len(chain) == 1 {
					b.responses[i], b.errs[i] = home.response(&command, rejection)
					continue
				}
				command = ledger.RejectedRequest(&command, rejection)
			}
			indexes = append(indexes, i)
			commands = append(commands, command)
		}
	}
	b.propose(ctx, home, indexes, commands, func(i int, result ledger.Result) {
		b.responses[i], b.errs[i] = b.complete(ctx, home, &b.requests[i], result)
	})
}
