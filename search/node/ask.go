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

	"dongne/internal/serve"
	"dongne/search/segment"
)

const (
	patienceMin = 20 * time.Millisecond  // before another node is asked, too
	failedFor   = 5 * time.Second        // a node that did not answer is asked last, and
	failedMax   = 200 * time.Millisecond // has this long to answer
	questionMax = 1 << 20                // bytes
	answerMax   = 2 * time.Second        // for a search in all
	whatSearch  = "search"
	whatWords   = "words"
)

// errSlower ends a question that another node has answered meanwhile.
var errSlower = errors.New("another node responded first")

// spot is a shard and the nodes that hold it.
type spot struct {
	key   string
	nodes []string
}

func keysOf(spots []spot) []string {
	keys := make([]string, len(spots))
	for i, s := range spots {
		keys[i] = s.key
	}
	return keys
}

// reply is what came of a question.
type reply struct {
	*findings
	err error
}

// spread has shards answered by whoever holds them, but for the nodes that were tried. What nobody answers is missing.
func (n *Node) spread(ctx context.Context, q *question, spots []spot, tried []string) (*findings, error) {
	groups, all := map[string][]spot{}, &findings{}
	for _, s := range spots {
		if node := n.best(s.nodes, tried); node != "" {
			groups[node] = append(groups[node], s)
		} else {
			all.Missing = append(all.Missing, s.key)
		}
	}
	replies := make(chan reply, len(groups))
	for node, group := range groups {
		ask := func() {
			f, err := n.group(ctx, q, node, group, append(slices.Clip(tried), node))
			replies <- reply{f, err}
		}
		if len(groups) == 1 {
			ask()
		} else {
			go ask()
		}
	}
	var failed error
	for range groups {
		r := <-replies
		if failed = cmp.Or(failed, r.err); r.err == nil {
			all.join(q, r.findings)
		}
	}
	return all, failed
}

// group asks one node for shards. When it takes longer than usual the others that hold them are asked as well, and the first
// complete answer counts; when it lacks some, these are asked elsewhere.
func (n *Node) group(ctx context.Context, q *question, node string, spots []spot, tried []string) (*findings, error) {
	if !slices.ContainsFunc(spots, func(s spot) bool { return n.best(s.nodes, tried) != "" }) {
		return n.ask(ctx, q, node, spots)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(errSlower)
	replies := make(chan reply, 2)
	run := func(f func() (*findings, error)) {
		go func() {
			f, err := f()
			replies <- reply{f, err}
		}()
	}
	run(func() (*findings, error) { return n.ask(ctx, q, node, spots) })
	patience := time.NewTimer(max(n.speedOf(node).usual, patienceMin))
	defer patience.Stop()
	var best reply
	for waiting := 1; waiting > 0; {
		select {
		case <-patience.C:
			waiting++
			run(func() (*findings, error) { return n.spread(ctx, q, spots, tried) })
		case r := <-replies:
			waiting--
			if r.err == nil && len(r.Missing) > 0 && patience.Stop() {
				return n.complete(ctx, q, r.findings, spots, tried)
			}
			if r.err != nil || len(r.Missing) == 0 {
				return r.findings, r.err
			}
			if best.findings == nil || len(r.Missing) < len(best.Missing) {
				best = r
			}
		}
	}
	return best.findings, best.err
}

// complete asks others for the shards that are missing.
func (n *Node) complete(ctx context.Context, q *question, f *findings, spots []spot, tried []string) (*findings, error) {
	left := slices.DeleteFunc(slices.Clone(spots), func(s spot) bool { return !slices.Contains(f.Missing, s.key) })
	f.Missing = nil
	rest, err := n.spread(ctx, q, left, tried)
	if err == nil {
		f.join(q, rest)
	}
	return f, err
}

// Refusals that go from node to node.
var refusals = map[string]error{"too-much": segment.ErrTooExpensive, "forgotten": ErrForgotten}

// told is an answer, or a key of refusals.
type told struct {
	Found   *findings
	Refused string
}

// ask asks one node. If it does not answer all shards are missing.
func (n *Node) ask(ctx context.Context, q *question, node string, spots []spot) (*findings, error) {
	part := *q
	part.Shards = keysOf(spots)
	if node == n.config.Name {
		return n.look(ctx, &part)
	}
	var answer told
	err := n.question(ctx, node, whatSearch, &part, &answer)
	if err != nil || answer.Found == nil && refusals[answer.Refused] == nil {
		return &findings{Missing: part.Shards}, nil
	}
	return answer.Found, refusals[answer.Refused]
}

// question asks another node. One that failed of late gets less time.
func (n *Node) question(ctx context.Context, node, what string, q, answer any) error {
	began := n.config.Now()
	if began.Sub(n.speedOf(node).failed) < failedFor {
		var cancel context.CancelFunc
		ctx, cancel = n.within(ctx, failedMax)
		defer cancel()
	}
	body, err := json.Marshal(q)
	if err == nil {
		body, err = n.cluster.Ask(ctx, node, what, body)
	}
	if err == nil {
		err = json.Unmarshal(body, answer)
	}
	if err == nil && what == whatSearch || err != nil && context.Cause(ctx) != context.Canceled { // then it was nobody's fault
		n.note(node, began, err != nil)
	}
	return err
}

// Receive answers POST /peer/{what}: what nodes ask each other.
func (n *Node) Receive(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, questionMax))
	if err != nil {
		return err
	}
	what := r.PathValue("what")
	if _, err := n.cluster.VerifyAsk(r.Header, what, body); err != nil {
		return serve.Problem(http.StatusForbidden, "signature-invalid", "%v", err).Because(err)
	}
	var answer any
	switch what {
	case whatSearch:
		answer, err = n.answerSearch(r.Context(), body)
	case whatWords:
		answer, err = n.answerWords(body)
	default:
		return serve.Problem(http.StatusNotFound, "question-unknown", "unknown kind of peer request %q", what)
	}
	if err != nil {
		return err
	}
	data, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

func (n *Node) answerSearch(ctx context.Context, body []byte) (any, error) {
	q := &question{}
	if err := errors.Join(json.Unmarshal(body, q), n.failed()); err != nil {
		return nil, err
	}
	if err := q.parse(); err != nil {
		return nil, err
	}
	ctx, cancel := n.within(ctx, answerMax)
	defer cancel()
	f, err := n.look(ctx, q)
	for code, refusal := range refusals {
		if errors.Is(err, refusal) {
			return told{Refused: code}, nil
		}
	}
	return told{Found: f}, err
}

// peers is how quickly the nodes answer.
type peers struct {
	mu    sync.Mutex
	known map[string]speed // guarded by mu
}

type speed struct {
	usual  time.Duration // 19 of 20 answers take no longer
	asked  time.Time
	failed time.Time
}

func (n *Node) speedOf(node string) speed {
	n.peers.mu.Lock()
	defer n.peers.mu.Unlock()
	return n.peers.known[node]
}

// note learns from an answer. Each that took longer moves the estimate as much as 19 that did not, so it comes to rest at the
// 95th percentile.
func (n *Node) note(node string, began time.Time, failed bool) {
	n.peers.mu.Lock()
	defer n.peers.mu.Unlock()
	s := n.peers.known[node]
	s.asked = n.config.Now()
	switch took := s.asked.Sub(began); {
	case failed:
		s.failed = s.asked
	case took > s.usual:
		s.usual = max(s.usual+s.usual*19/100, patienceMin/100)
	default:
		s.usual -= s.usual / 100
	}
	n.peers.known[node] = s
}

// best returns which of nodes to ask, but for those that were tried: this one, or else the quickest of those that did not fail of
// late. One that was not asked for a while gets another chance. None: "".
func (n *Node) best(nodes, tried []string) (best string) {
	var least time.Duration
	for _, node := range nodes {
		if slices.Contains(tried, node) {
			continue
		}
		if node == n.config.Name {
			return node
		}
		s, now := n.speedOf(node), n.config.Now()
		switch {
		case now.Sub(s.failed) < failedFor:
			s.usual = time.Hour
		case now.Sub(s.asked) > failedFor:
			s.usual = 0
		}
		if best == "" || s.usual < least {
			best, least = node, s.usual
		}
	}
	return best
}
