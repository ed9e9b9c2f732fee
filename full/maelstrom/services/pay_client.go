package services

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services/paycheck"
)

// Probabilities of a payer's choices. A value of n means that the payer makes the choice with
// probability 1/n.
const (
	postponeOneIn = 4  // after a failed attempt, postpone the request
	abandonOneIn  = 2  // if every attempt so far returned not_applied, abandon the request
	resumeOneIn   = 6  // as the next operation, retry a postponed request
	replayOneIn   = 15 // as the next operation, replay a completed request
)

// A payer sends write requests to pay, each with its own idempotency key, and retries them until it
// gets a final response. It also reads accounts and statements.
type payer struct {
	user
	pool *targetPool
	// On average, one hold in every expiryOneIn gets an expiry time. If expiryOneIn is 0, no hold
	// does.
	expiryOneIn int
	sharded     bool
	versions    map[string]int // the last version that the payer read, by account

	requests       []*paycheck.Request
	postponed      []*paycheck.Request // requests that have no final response, and may still be applied
	reads          []paycheck.Read
	statementReads []paycheck.StatementRead
}

// run sends requests until ctx is done, and then waits for the request in flight to finish or time
// out.
func (p *payer) run(ctx context.Context) {
	for p.awaitTurn(ctx) {
		switch roll := p.rng.IntN(100); {
		case len(p.postponed) > 0 && p.rng.IntN(resumeOneIn) == 0:
			p.retryPostponed(ctx)
		case len(p.requests) > 0 && p.rng.IntN(replayOneIn) == 0:
			p.replay(ctx, p.requests[p.rng.IntN(len(p.requests))], requestTimeout)
		case roll < 16: // 16% of the operations that are not retries or replays
			p.readAccount(ctx, p.randomAccount())
		case roll < 22: // another 6%
			p.readStatement(ctx, p.randomAccount())
		default:
			if request := p.randomRequest(roll); request != nil {
				p.submit(ctx, request)
			}
		}
	}
}

// submit sends a new request, and retries it on other nodes. It returns when the request has a
// final response, or when it randomly abandons or postpones the request.
func (p *payer) submit(ctx context.Context, request *paycheck.Request) {
	p.requests = append(p.requests, request)
	end, sentAt := p.begin(operationName(request), historyValue(request))
	request.SentAt = sentAt
	var node string
	var err error
	for i := range maxAttempts {
		if i > 0 {
			p.moveToNextNode()
			if !p.backOff(ctx) {
				break
			}
		}
		node = p.node()
		if err = p.tryOnce(ctx, request, node, p.randomTimeout()); err == nil {
			p.recordFinalResponse(request, node, end)
			return
		}
		if request.UnknownAttempts == 0 && p.rng.IntN(abandonOneIn) == 0 {
			end(history.Fail, node, historyValue(request), err)
			return // abandon the request, because every attempt returned not_applied
		}
		if p.rng.IntN(postponeOneIn) == 0 {
			break
		}
	}
	p.postponed = append(p.postponed, request)
	end(history.Info, node, historyValue(request), err)
}

// operationName returns the name of a request's operation in the history.
func operationName(request *paycheck.Request) string {
	if request.Path == paycheck.AccountsPath {
		return "open"
	}
	if request.Path == paycheck.BatchPath {
		return "batch"
	}
	if i := strings.LastIndexByte(request.Path, '/'); i > 0 {
		return request.Path[i+1:] // capture, void, refund, claim
	}
	return "transfer"
}

func historyValue(request *paycheck.Request) any {
	return map[string]any{"key": request.Key, "body": json.RawMessage(request.Body)}
}

// recordFinalResponse completes a request's operation in the history. It adds any new account or
// transfer to the pool, so that all clients can use it.
func (p *payer) recordFinalResponse(
	request *paycheck.Request, node string, end func(history.Type, string, any, error) time.Duration,
) {
	response := request.Responses[0]
	if response.Status/100 != 2 {
		end(history.Fail, node, historyValue(request), parseProblem(response.Status, response.Body))
		return
	}
	end(history.OK, node, json.RawMessage(response.Body), nil)
	var created struct {
		paycheck.Transfer
		Items []struct{ Transfer paycheck.Transfer }
	}
	if json.Unmarshal(response.Body, &created) != nil {
		return // the checks report a malformed body
	}
	if request.Path == paycheck.AccountsPath {
		p.pool.addAccount(created.ID)
		return
	}
	p.pool.addTransfer(created.Transfer)
	for _, item := range created.Items {
		p.pool.addTransfer(item.Transfer)
	}
}

// tryOnce sends a request to one node, and returns nil if the response is final. Otherwise it
// counts the attempt in request.UnknownAttempts or request.DeclinedAttempts. It waits for the
// response until the timeout, even if ctx is canceled.
func (p *payer) tryOnce(
	ctx context.Context, request *paycheck.Request, node string, timeout time.Duration,
) error {
	response, err := p.send(ctx, request, node, timeout)
	if err != nil {
		request.UnknownAttempts++
		return err
	}
	final, maybeApplied := paycheck.Classify(response.status, response.body)
	switch {
	case final:
		return nil
	case maybeApplied:
		request.UnknownAttempts++
	default:
		request.DeclinedAttempts++
	}
	if response.status == http.StatusInternalServerError {
		request.ServerErrors = append(request.ServerErrors,
			fmt.Sprintf("%s returned HTTP 500: %.200s", node, response.body))
	}
	return parseProblem(response.status, response.body)
}

// send makes one attempt. If the response is final, send appends it to request.Responses.
func (p *payer) send(
	ctx context.Context, request *paycheck.Request, node string, timeout time.Duration,
) (rawResponse, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	header := map[string]string{"Idempotency-Key": request.Key}
	if request.IfMatch != "" {
		header["If-Match"] = request.IfMatch
	}
	sentAt := p.record.now()
	response, err := p.client.exchange(ctx, node, request.Method, request.Path, header,
		json.RawMessage(request.Body))
	if err != nil {
		return response, err
	}
	if final, _ := paycheck.Classify(response.status, response.body); final {
		request.Responses = append(request.Responses, paycheck.Response{
			Node:       node,
			SentAt:     sentAt,
			ReceivedAt: p.record.now(),
			Status:     response.status,
			Body:       response.body,
			Replayed:   response.replayed,
		})
	}
	return response, nil
}

// retryPostponed retries one random postponed request once.
func (p *payer) retryPostponed(ctx context.Context) {
	i := p.rng.IntN(len(p.postponed))
	if p.retryOnce(ctx, p.postponed[i], p.randomTimeout()) {
		p.postponed = slices.Delete(p.postponed, i, i+1)
	}
}

// retryOnce sends a request to a random node, and reports whether it got a final response.
func (p *payer) retryOnce(ctx context.Context, request *paycheck.Request, timeout time.Duration) bool {
	p.moveToRandomNode()
	node := p.node()
	end, _ := p.begin("retry "+operationName(request), historyValue(request))
	if err := p.tryOnce(ctx, request, node, timeout); err != nil {
		end(history.Info, node, historyValue(request), err)
		return false
	}
	p.recordFinalResponse(request, node, end)
	return true
}

// replay repeats a request that already has a final response, so that the checks can compare the
// responses. It returns false if the repetition got no final response. If the request had no final
// response before, replay sends nothing and returns true.
func (p *payer) replay(ctx context.Context, request *paycheck.Request, timeout time.Duration) bool {
	if len(request.Responses) == 0 {
		return true
	}
	node := p.client.nodes[p.rng.IntN(len(p.client.nodes))]
	end, _ := p.begin("repeat "+operationName(request), historyValue(request))
	before := len(request.Responses)
	response, err := p.send(ctx, request, node, timeout)
	switch {
	case err != nil:
		end(history.Fail, node, historyValue(request), err)
	case len(request.Responses) == before:
		end(history.Fail, node, historyValue(request), parseProblem(response.status, response.body))
	default:
		end(history.OK, node, historyValue(request), nil)
	}
	return len(request.Responses) > before
}

// resolvePostponed retries each postponed request until it has a final response or ctx is done.
func (p *payer) resolvePostponed(ctx context.Context) {
	for _, request := range p.postponed {
		for !p.retryOnce(ctx, request, finalRequestTimeout) {
			if !p.backOff(ctx) {
				request.UnknownAttempts++ // mark it as undecided, because pay should have responded by now
				break
			}
		}
	}
}

// replaySample replays a random sample of the payer's requests. It retries each one until it gets a
// final response or the attempts run out.
func (p *payer) replaySample(ctx context.Context) {
	for _, i := range p.rng.Perm(len(p.requests))[:min(len(p.requests), maxFinalReplays)] {
		for range maxAttempts {
			if p.replay(ctx, p.requests[i], finalRequestTimeout) {
				break
			}
			if wait.Sleep(ctx, minRetryDelay) != nil {
				return
			}
		}
	}
}

// get fetches path into v, and records that in the history. It returns the node, the times of the
// request and the response, and whether it succeeded.
func (p *payer) get(
	ctx context.Context, operation, path string, v any,
) (node string, sentAt, receivedAt time.Duration, ok bool) {
	node = p.node()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	end, sentAt := p.begin(operation, path)
	if err := p.client.get(ctx, node, path, v); err != nil {
		end(history.Fail, node, path, err)
		p.moveToNextNode()
		return node, sentAt, 0, false
	}
	receivedAt = p.record.now()
	end(history.OK, node, v, nil)
	return node, sentAt, receivedAt, true
}

func (p *payer) readAccount(ctx context.Context, id string) {
	var a paycheck.Account
	if node, sentAt, receivedAt, ok := p.get(ctx, "read", "/accounts/"+id, &a); ok {
		p.reads = append(p.reads, paycheck.Read{
			Node:       node,
			SentAt:     sentAt,
			ReceivedAt: receivedAt,
			Account:    a,
		})
		p.versions[id] = a.Version
	}
}

func (p *payer) readStatement(ctx context.Context, id string) {
	var s paycheck.Statement
	path := "/accounts/" + id + "/entries?limit=" + strconv.Itoa(payPageSize)
	if node, sentAt, receivedAt, ok := p.get(ctx, "statement", path, &s); ok {
		p.statementReads = append(p.statementReads, paycheck.StatementRead{
			Node:       node,
			SentAt:     sentAt,
			ReceivedAt: receivedAt,
			Statement:  s,
		})
	}
}

// A follower polls pay's events, and sometimes moves to another node.
type follower struct {
	user
	pool  *targetPool
	polls []paycheck.Poll // the polls that returned at least one event
}

func (f *follower) run(ctx context.Context) {
	cursor := ""
	for wait.Sleep(ctx, randomDuration(f.rng, minPollInterval, maxPollInterval)) == nil {
		node := f.node()
		var page eventsPage
		err := f.client.get(ctx, node, eventsPath(cursor), &page)
		if err != nil || f.rng.IntN(switchNodeOneIn) == 0 {
			f.moveToRandomNode()
		}
		if err != nil || len(page.Items) == 0 {
			continue
		}
		end, _ := f.begin("poll", cursor)
		end(history.OK, node, map[string]any{"events": len(page.Items), "next": page.Next}, nil)
		f.polls = append(f.polls, paycheck.Poll{Node: node, Poller: f.client.user, Events: page.Items})
		cursor = page.Next
		for _, e := range page.Items {
			if e.StartsCrossShard() {
				f.pool.addTarget(toCancel, e.Subject)
			}
		}
	}
}
