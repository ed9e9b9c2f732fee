package realm

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
)

// A race simulates two nodes that share a log, and a few clients that concurrently use one user's
// session. It includes contention for slots, lost responses from the store, and nodes that crash
// between the commit and the reply.
type race struct {
	rng      *rand.Rand
	apply    applier
	slots    map[uint64][]byte
	nodes    [2]*sharedlog.Replica[*Call, Result]
	machines [2]*raceMachine
	starts   int           // number of node starts, which gives each a unique writer ID
	now      time.Duration // since startTime
	ops      []*raceOp
	step     int
}

// raceOp is a request of a client.
type raceOp struct {
	req            Request
	earliestStep   int
	node           int  // the node that got the request
	sentAt, doneAt int  // step numbers
	lost           bool // the node crashed before it responded
	result         Result
}

// A raceMachine is a Machine that applies requests with a given applier, such as a mutant.
type raceMachine struct {
	Machine
	apply applier
}

func (m *raceMachine) Apply(b *sharedlog.Batch) []Result {
	results := make([]Result, len(b.Commands))
	for i, c := range b.Commands {
		req := must(Decode(c.Data))
		results[i] = m.apply(m.State, sharedlog.Position{Slot: b.Slot, Time: b.Time}, req)
	}
	return results
}

var (
	raceSession = SessionID{1}
	// Generations 1 to 3; the last is current.
	raceTokens = []Hash{HashOf("t1"), HashOf("t2"), HashOf("t3")}
)

// raceStart returns the log before a race. It creates a user with a session at generation 3.
func raceStart() []Request {
	return []Request{
		&SignUp{User: "ana", Login: "ana", Password: "p1"},
		&LogIn{User: "ana", Checked: 1, SessionParams: SessionParams{Session: raceSession, Token: raceTokens[0]}},
		&Refresh{
			Session: raceSession, Generation: 1, Token: raceTokens[0], Next: raceTokens[1],
			Sealed: raceTokens[1][:],
		},
		&Refresh{
			Session: raceSession, Generation: 2, Token: raceTokens[1], Next: raceTokens[2],
			Sealed: raceTokens[2][:],
		},
	}
}

func newRace(seed uint64, apply applier) *race {
	r := &race{rng: rand.New(rand.NewPCG(seed, 6)), apply: apply, slots: map[uint64][]byte{}}
	var prev sharedlog.Hash
	for i, req := range raceStart() {
		command := must(Encode(req))
		b := sharedlog.Batch{
			Slot: uint64(i + 1), Time: r.clock(), Prev: prev, Commands: []sharedlog.Command{{Data: command}},
		}
		r.slots[b.Slot] = b.Encode()
		prev = sharedlog.Sum(r.slots[b.Slot])
		r.now += time.Second
	}
	for node := range r.nodes {
		r.start(node)
	}
	r.now += pick(r.choose, "pause", 0, 5*time.Second, 30*time.Second)
	for n := range 2 + r.rng.IntN(4) {
		r.ops = append(r.ops, &raceOp{req: r.request(n), earliestStep: r.rng.IntN(12)})
	}
	return r
}

func (r *race) choose(_ string, n int) int { return r.rng.IntN(n) }

func (r *race) clock() int64 { return startTime*int64(time.Millisecond) + int64(r.now) }

func (r *race) start(node int) {
	r.starts++
	r.machines[node] = &raceMachine{Machine{New()}, r.apply}
	r.nodes[node] = sharedlog.NewReplica[*Call, Result](r.machines[node],
		sharedlog.Config{Writer: sharedlog.Writer{byte(r.starts)}, BatchBytesMax: 1 << 16, BatchRequestsMax: 3})
}

func (r *race) request(n int) Request {
	unique := strconv.Itoa(n)
	keep := pick(r.choose, "keep", SessionID{}, raceSession)
	switch r.rng.IntN(12) {
	case 0:
		return uniqueCopy(&EndSession{Session: raceSession, By: "ana"}, unique)
	case 1:
		return uniqueCopy(&EndSessions{User: "ana", Keep: keep}, unique)
	case 2:
		return uniqueCopy(&SetPassword{User: "ana", Checked: 1, Password: "p2", Keep: keep}, unique)
	case 3:
		return uniqueCopy(&SetDisabled{User: "ana", Disabled: true}, unique)
	case 4:
		return uniqueCopy(&LogIn{User: "ana", Checked: 1}, unique)
	}
	tokenIndex := pick(r.choose, "token", 2, 2, 2, 2, 2, 2, 1, 0)
	return uniqueCopy(&Refresh{
		Session: raceSession, Generation: uint32(tokenIndex + 1), Token: raceTokens[tokenIndex],
	}, unique)
}

// uniqueCopy returns a copy of req that differs from all other attempts. Depending on the kind of
// request, it derives the address, the session or the successor from the given unique string.
func uniqueCopy(req Request, unique string) Request {
	switch req := req.(type) {
	case *EndSession:
		other := *req
		other.Address = unique
		return &other
	case *EndSessions:
		other := *req
		other.Address = unique
		return &other
	case *SetPassword:
		other := *req
		other.Address = unique
		return &other
	case *SetDisabled:
		other := *req
		other.Address = unique
		return &other
	case *LogIn:
		other := *req
		other.Token = HashOf(unique)
		other.Session = SessionID(other.Token[:16])
		return &other
	case *Refresh:
		other := *req
		other.Next = HashOf(unique)
		other.Sealed = bytes.Clone(other.Next[:])
		return &other
	}
	panic("unsupported request type in a race")
}

const maxRaceSteps = 2000

// run steps the nodes in random order until every client has a response, and then checks the
// history.
func (r *race) run() error {
	maxStepTime := pick(r.choose, "pace", time.Millisecond, 100*time.Millisecond, 3*time.Second)
	pending := len(r.ops)
	for r.step = 1; pending > 0; r.step++ {
		if r.step > maxRaceSteps {
			return errors.New("the race did not finish within the step limit")
		}
		r.now += time.Duration(r.rng.Int64N(int64(maxStepTime)))
		for _, op := range r.ops {
			if op.sentAt == 0 && r.step >= op.earliestStep {
				op.sentAt = r.step
				r.send(op)
			}
		}
		node := r.rng.IntN(len(r.nodes))
		if r.rng.IntN(40) == 0 {
			r.restart(node)
		}
		if err := r.stepNode(node); err != nil {
			return err
		}
		if r.rng.IntN(30) == 0 {
			r.restart(node) // crash after the commit, but before the reply
		}
		for _, a := range r.nodes[node].Responses() {
			if a.Err != nil {
				return a.Err
			}
			op := a.Tag.(*raceOp)
			op.result, op.doneAt = a.Result, r.step
			pending--
		}
	}
	return r.checkLinearizable()
}

func (r *race) send(op *raceOp) {
	op.node = r.rng.IntN(len(r.nodes))
	call := must(NewCall(op.req))
	r.nodes[op.node].Enqueue(op, call)
}

// restart crashes a node and starts it again. The node's pending requests are marked as lost. Their
// clients retry on a random node, and present the same refresh token as before.
func (r *race) restart(node int) {
	r.start(node)
	for i, op := range r.ops {
		if op.sentAt == 0 || op.doneAt != 0 || op.node != node {
			continue
		}
		retry := *op
		op.lost, op.doneAt = true, r.step
		retry.req = uniqueCopy(op.req, fmt.Sprint(i, ", again at ", r.step))
		retry.sentAt, retry.lost = r.step, false
		r.ops[i] = &retry
		r.ops = append(r.ops, op)
		r.send(&retry)
	}
}

// stepNode performs a node's next store operation.
func (r *race) stepNode(node int) error {
	replica := r.nodes[node]
	switch op := replica.Next(r.clock()); op.Kind {
	case sharedlog.OpGet:
		if data, exists := r.slots[op.Slot]; exists {
			return replica.Got(data)
		}
		replica.Absent()
	case sharedlog.OpCreate:
		_, taken := r.slots[op.Slot]
		const responseLost, requestLost = 0, 1 // all other outcomes are normal
		outcome := r.rng.IntN(8)
		if !taken && outcome != requestLost {
			r.slots[op.Slot] = op.Data
		}
		switch {
		case outcome == responseLost || outcome == requestLost:
			replica.Created(sharedlog.Unknown, nil)
		case taken:
			replica.Created(sharedlog.Taken, nil)
		default:
			replica.Created(sharedlog.Created, nil)
		}
	}
	return nil
}

// A sessionModel is the sequential specification of the race's session.
type sessionModel struct {
	tokens          []Hash
	rotated         int64
	ended, disabled bool
	passwordChanges int
}

// apply applies a request at the given time. It returns the expected code, and the successor that
// the client should get.
func (model *sessionModel) apply(req Request, at int64) (Code, Hash) {
	last := len(model.tokens) - 1
	switch req := req.(type) {
	case *Refresh:
		tokenIndex := slices.Index(model.tokens, req.Token)
		switch {
		case model.disabled:
			return UserDisabled, Hash{}
		case model.ended:
			return SessionEnded, Hash{}
		case tokenIndex == last:
			model.tokens, model.rotated = append(slices.Clone(model.tokens), req.Next), at
			return Done, req.Next
		case tokenIndex == last-1 && at < model.rotated+10*second:
			return Same, model.tokens[last]
		}
		model.ended = true
		return Reuse, Hash{}
	case *EndSession:
		if model.ended {
			return SessionEnded, Hash{}
		}
		model.ended = true
	case *EndSessions:
		model.ended = model.ended || req.Keep != raceSession
	case *SetPassword:
		if model.passwordChanges > 0 {
			return Stale, Hash{}
		}
		model.passwordChanges++
		model.ended = model.ended || req.Keep != raceSession
	case *SetDisabled:
		if model.disabled {
			return Same, Hash{}
		}
		model.disabled, model.ended = true, true
	case *LogIn:
		switch {
		case model.disabled:
			return UserDisabled, Hash{}
		case model.passwordChanges > 0:
			return Stale, Hash{}
		}
	}
	return Done, Hash{}
}

// checkLinearizable searches for a sequential order of the requests that explains all responses.
// The order must agree with the times in the log. Also, if one request finished before another was
// sent, it must come first.
func (r *race) checkLinearizable() error {
	var happened []*raceOp
	times := r.commitTimes()
	for _, op := range r.ops {
		at, logged := times[keyOf(op.req)]
		switch {
		case op.lost && !logged:
			continue // the request never reached the log
		case op.lost:
			op.result.At = at
		}
		happened = append(happened, op)
	}
	start := sessionModel{tokens: raceTokens, rotated: startTime + 3*second}
	if !hasLinearization(start, happened) {
		text := ""
		for _, op := range happened {
			text += fmt.Sprintf("\n  steps %d to %d, at %d, lost %v: %T%+v: %v",
				op.sentAt, op.doneAt, op.result.At-startTime, op.lost, op.req, op.req, op.result)
		}
		return fmt.Errorf("no sequential order explains these results:%s", text)
	}
	return r.checkNodesAgree()
}

// keyOf returns a string that identifies a request.
func keyOf(req Request) string {
	return string(must(Encode(req)))
}

// commitTimes returns the time in milliseconds at which each request first appears in the log.
func (r *race) commitTimes() map[string]int64 {
	times := map[string]int64{}
	for slot := uint64(1); r.slots[slot] != nil; slot++ {
		b := must(sharedlog.DecodeBatch(r.slots[slot]))
		for _, c := range b.Commands {
			if _, known := times[string(c.Data)]; !known {
				times[string(c.Data)] = b.Time / int64(time.Millisecond)
			}
		}
	}
	return times
}

// hasLinearization reports whether some order of the remaining operations explains their results,
// starting from the given state of the model.
func hasLinearization(model sessionModel, remaining []*raceOp) bool {
	if len(remaining) == 0 {
		return true
	}
	for i, op := range remaining {
		rest := slices.Concat(remaining[:i], remaining[i+1:])
		// Skip op if another operation must come before it.
		if slices.ContainsFunc(rest, func(other *raceOp) bool {
			return other.result.At < op.result.At || !other.lost && other.doneAt < op.sentAt
		}) {
			continue
		}
		next := model
		code, successor := next.apply(op.req, op.result.At)
		if !op.lost && (code != op.result.Code || !gotSuccessor(op, successor)) {
			continue
		}
		if hasLinearization(next, rest) {
			return true
		}
	}
	return false
}

// gotSuccessor reports whether a successful refresh gave its client the given successor. It returns
// true for all other operations.
func gotSuccessor(op *raceOp, successor Hash) bool {
	req, ok := op.req.(*Refresh)
	switch {
	case !ok:
		return true
	case op.result.Code == Done:
		return req.Next == successor
	case op.result.Code == Same:
		return bytes.Equal(op.result.Sealed, successor[:])
	}
	return true
}

// checkNodesAgree replays the log on both nodes. Their states must be equal and satisfy the
// invariants.
func (r *race) checkNodesAgree() error {
	var snapshot [2][]byte
	for node := range r.nodes {
		r.start(node)
		for slot := uint64(1); r.slots[slot] != nil; slot++ {
			b, err := sharedlog.DecodeBatch(r.slots[slot])
			if err != nil {
				return err
			}
			r.machines[node].Apply(b)
		}
		snapshot[node] = r.machines[node].State.Snapshot()
		if err := r.machines[node].State.Check(); err != nil {
			return err
		}
	}
	if !bytes.Equal(snapshot[0], snapshot[1]) {
		return errors.New("the nodes disagree")
	}
	return nil
}

// The test runs many interleavings of two to five clients.
func TestConcurrentRequestsAreLinearizable(t *testing.T) {
	codes, lost, seeds := map[Code]int{}, 0, testsize.Fewer(10_000)
	for seed := range uint64(seeds) {
		r := newRace(seed, applyCorrectly)
		if err := r.run(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, op := range r.ops {
			if op.lost {
				lost++
				continue
			}
			codes[op.result.Code]++
		}
	}
	for _, code := range []Code{Done, Same, Reuse, SessionEnded, UserDisabled, Stale} {
		if codes[code] < seeds/50 {
			t.Errorf("only %d responses in %d seeds were %v, want at least one per 50 seeds",
				codes[code], seeds, code)
		}
	}
	if lost < seeds/50 {
		t.Errorf("only %d responses were lost in crashes, want at least one per 50 seeds", lost)
	}
	t.Logf("responses: %v; %d lost", codes, lost)
}
