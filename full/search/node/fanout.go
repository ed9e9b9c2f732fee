package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/search/segment"
)

const (
	minHedgeDelay       = 20 * time.Millisecond  // the minimum wait before a second replica is queried
	failurePenalty      = 5 * time.Second        // for this long after a failure, a node is tried last
	failedPeerTimeout   = 200 * time.Millisecond // the timeout for a node that failed recently
	maxPeerRequestBytes = 1 << 20
	searchTimeout       = 2 * time.Second // for an entire search
	kindSearch          = "search"
	kindWords           = "words"
)

// errSlower is the cause with which a request to one node is canceled after another node has
// responded first.
var errSlower = errors.New("another node responded first")

// A shardTarget is a shard to search, with the nodes that hold it.
type shardTarget struct {
	key   string
	nodes []string
}

func keysOf(targets []shardTarget) []string {
	keys := make([]string, len(targets))
	for i, target := range targets {
		keys[i] = target.key
	}
	return keys
}

// An outcome is the result or the error of a shardRequest.
type outcome struct {
	*shardResult
	err error
}

// fanOut sends q to one replica of each target shard, and merges the results. It does not use the
// nodes that are listed in tried. It lists a shard as missing if none of its replicas responds.
func (n *Node) fanOut(
	ctx context.Context, q *shardRequest, targets []shardTarget, tried []string,
) (*shardResult, error) {
	byNode, all := map[string][]shardTarget{}, &shardResult{}
	for _, target := range targets {
		if node := n.pickReplica(target.nodes, tried); node != "" {
			byNode[node] = append(byNode[node], target)
		} else {
			all.Missing = append(all.Missing, target.key)
		}
	}
	outcomes := make(chan outcome, len(byNode))
	for node, group := range byNode {
		send := func() {
			result, err := n.searchHedged(ctx, q, node, group, append(slices.Clip(tried), node))
			outcomes <- outcome{result, err}
		}
		if len(byNode) == 1 {
			send()
		} else {
			go send()
		}
	}
	var firstErr error
	for range byNode {
		r := <-outcomes
		firstErr = cmp.Or(firstErr, r.err)
		if r.err == nil {
			all.merge(q, r.shardResult)
		}
	}
	return all, firstErr
}

// searchHedged sends q for some shards to one node. If the node takes longer than usual,
// searchHedged also queries other replicas, and uses the first complete response. If the node's
// response lacks some shards, searchHedged requests those shards from other replicas.
func (n *Node) searchHedged(
	ctx context.Context, q *shardRequest, node string, targets []shardTarget, tried []string,
) (*shardResult, error) {
	hasUntriedReplica := func(target shardTarget) bool {
		return n.pickReplica(target.nodes, tried) != ""
	}
	if !slices.ContainsFunc(targets, hasUntriedReplica) {
		return n.searchNode(ctx, q, node, targets)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(errSlower)
	outcomes := make(chan outcome, 2)
	run := func(search func() (*shardResult, error)) {
		go func() {
			result, err := search()
			outcomes <- outcome{result, err}
		}()
	}
	run(func() (*shardResult, error) { return n.searchNode(ctx, q, node, targets) })
	hedge := time.NewTimer(max(n.statsOf(node).p95, minHedgeDelay))
	defer hedge.Stop()
	var best outcome
	for pending := 1; pending > 0; {
		select {
		case <-hedge.C:
			pending++
			run(func() (*shardResult, error) { return n.fanOut(ctx, q, targets, tried) })
		case r := <-outcomes:
			pending--
			// If the hedge timer can still be stopped, no other replica has been queried yet.
			if r.err == nil && len(r.Missing) > 0 && hedge.Stop() {
				return n.retryMissing(ctx, q, r.shardResult, targets, tried)
			}
			if r.err != nil || len(r.Missing) == 0 {
				return r.shardResult, r.err
			}
			if best.shardResult == nil || len(r.Missing) < len(best.Missing) {
				best = r
			}
		}
	}
	return best.shardResult, best.err
}

// retryMissing requests the shards in result.Missing from other replicas, and merges the responses
// into result.
func (n *Node) retryMissing(
	ctx context.Context, q *shardRequest, result *shardResult, targets []shardTarget, tried []string,
) (*shardResult, error) {
	missing := slices.DeleteFunc(slices.Clone(targets), func(target shardTarget) bool {
		return !slices.Contains(result.Missing, target.key)
	})
	result.Missing = nil
	rest, err := n.fanOut(ctx, q, missing, tried)
	if err == nil {
		result.merge(q, rest)
	}
	return result, err
}

// peerErrors maps each error code that a peerResponse can contain to its error.
var peerErrors = map[string]error{"too-much": segment.ErrTooExpensive, "forgotten": ErrForgotten}

// A peerResponse is the JSON response to a shardRequest. Either Found is set, or Refused is an
// error code from peerErrors.
type peerResponse struct {
	Found   *shardResult
	Refused string
}

// searchNode sends q for some shards to one node, which may be this one. If the node does not
// respond, the result lists all of these shards as missing.
func (n *Node) searchNode(
	ctx context.Context, q *shardRequest, node string, targets []shardTarget,
) (*shardResult, error) {
	subrequest := *q
	subrequest.Shards = keysOf(targets)
	if node == n.config.Name {
		return n.searchLocal(ctx, &subrequest)
	}
	var response peerResponse
	err := n.callPeer(ctx, node, kindSearch, &subrequest, &response)
	if err != nil || (response.Found == nil && peerErrors[response.Refused] == nil) {
		return &shardResult{Missing: subrequest.Shards}, nil
	}
	return response.Found, peerErrors[response.Refused]
}

// callPeer sends a JSON request to another node, and decodes the response. A node that failed
// recently gets a shorter timeout.
func (n *Node) callPeer(ctx context.Context, node, kind string, request, response any) error {
	start := n.config.Now()
	if start.Sub(n.statsOf(node).lastFailure) < failurePenalty {
		var cancel context.CancelFunc
		ctx, cancel = n.withTimeout(ctx, failedPeerTimeout)
		defer cancel()
	}
	body, err := json.Marshal(request)
	if err == nil {
		body, err = n.cluster.Ask(ctx, node, kind, body)
	}
	if err == nil {
		err = json.Unmarshal(body, response)
	}
	searchSucceeded := err == nil && kind == kindSearch
	// A cancellation is not the other node's fault.
	peerFailed := err != nil && context.Cause(ctx) != context.Canceled
	if searchSucceeded || peerFailed {
		n.recordLatency(node, start, err != nil)
	}
	return err
}

// Receive serves POST /peer/{what}, the route for requests between nodes.
func (n *Node) Receive(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxPeerRequestBytes))
	if err != nil {
		return err
	}
	kind := r.PathValue("what")
	if _, err := n.cluster.VerifyAsk(r.Header, kind, body); err != nil {
		return serve.Problem(http.StatusForbidden, "signature-invalid", "%v", err).Because(err)
	}
	var response any
	switch kind {
	case kindSearch:
		response, err = n.handlePeerSearch(r.Context(), body)
	case kindWords:
		response, err = n.handlePeerWords(body)
	default:
		return serve.Problem(http.StatusNotFound, "question-unknown", "unknown kind of peer request %q", kind)
	}
	if err != nil {
		return err
	}
	data, err := json.Marshal(response)
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

func (n *Node) handlePeerSearch(ctx context.Context, body []byte) (any, error) {
	q := &shardRequest{}
	if err := errors.Join(json.Unmarshal(body, q), n.fatalError()); err != nil {
		return nil, err
	}
	if err := q.parse(); err != nil {
		return nil, err
	}
	ctx, cancel := n.withTimeout(ctx, searchTimeout)
	defer cancel()
	result, err := n.searchLocal(ctx, q)
	for code, peerErr := range peerErrors {
		if errors.Is(err, peerErr) {
			return peerResponse{Refused: code}, nil
		}
	}
	return peerResponse{Found: result}, err
}

// A peerTracker records the latency and the failures of the other nodes.
type peerTracker struct {
	mu    sync.Mutex
	stats map[string]peerStats // guarded by mu
}

type peerStats struct {
	p95         time.Duration // the estimated 95th percentile of the latency
	lastCall    time.Time
	lastFailure time.Time
}

func (n *Node) statsOf(node string) peerStats {
	n.peers.mu.Lock()
	defer n.peers.mu.Unlock()
	return n.peers.stats[node]
}

// recordLatency updates a node's statistics after a call. A response that is slower than the
// latency estimate raises it by 19%, and a faster one lowers it by 1%. The estimate therefore
// settles where 1 in 20 responses is slower, which is the 95th percentile.
func (n *Node) recordLatency(node string, start time.Time, failed bool) {
	n.peers.mu.Lock()
	defer n.peers.mu.Unlock()
	s := n.peers.stats[node]
	s.lastCall = n.config.Now()
	switch latency := s.lastCall.Sub(start); {
	case failed:
		s.lastFailure = s.lastCall
	case latency > s.p95:
		s.p95 = max(s.p95+s.p95*19/100, minHedgeDelay/100)
	default:
		s.p95 -= s.p95 / 100
	}
	n.peers.stats[node] = s
}

// pickReplica chooses one of the given nodes that is not listed in tried, or returns "" if there is
// none. It prefers the local node, and then the fastest node that has not failed recently. A node
// that has not been called for longer than failurePenalty is assumed to be fast, so that its
// latency is measured again.
func (n *Node) pickReplica(nodes, tried []string) (best string) {
	var bestLatency time.Duration
	for _, node := range nodes {
		if slices.Contains(tried, node) {
			continue
		}
		if node == n.config.Name {
			return node
		}
		s, now := n.statsOf(node), n.config.Now()
		switch {
		case now.Sub(s.lastFailure) < failurePenalty:
			// Pretend that the node is very slow, so that it is tried last.
			s.p95 = time.Hour
		case now.Sub(s.lastCall) > failurePenalty:
			s.p95 = 0
		}
		if best == "" || s.p95 < bestLatency {
			best, bestLatency = node, s.p95
		}
	}
	return best
}
