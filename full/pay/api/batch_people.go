package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// checkReceivers returns a *Problem for each item whose receiver is a login instead of an ID, or
// could not be looked up. The other items get nil.
func (h handlers) checkReceivers(r *http.Request, items []BatchItem) []error {
	names := make([]string, len(items))
	for i := range items {
		names[i] = *items[i].receivingUser()
	}
	found, lookupErr := h.findPeople(r, names...)
	lookupProblem, _ := errors.AsType[*serve.Error](lookupErr)
	problems := make([]error, len(items))
	for i, name := range names {
		if id := found[name].ID; id != "" && id != name {
			problems[i] = itemProblem(naming.NotAnID(name, id))
		}
		if lookupProblem == nil || h.resolver().IsID(name) {
			continue
		}
		if !h.node.HasAccount(ledger.UserAccount(name, items[i].Amount.Currency.Currency)) {
			problems[i] = itemProblem(lookupProblem)
		}
	}
	return problems
}

func itemProblem(e *serve.Error) *Problem {
	p := newProblem(e.Status(), e.Code(), serve.Detail(e), sharedlog.NotApplied)
	p.Retryable = e.Status() != http.StatusBadRequest
	return p
}

// doValidChains is like doBatch, but does not submit a chain of linked items if one of them has a
// problem. Its items fail with that problem, unless they have the result of an earlier attempt.
func (h handlers) doValidChains(
	ctx context.Context, caller serve.Identity, requests []ledger.Request, problems []error,
) ([]node.Response, []error) {
	if cmp.Or(problems...) == nil {
		return h.doBatch(ctx, caller, requests)
	}
	responses, errs := h.node.Replay(ctx, requests)
	var valid []ledger.Request
	var positions []int // of the valid requests
	start := 0
	for last, req := range requests {
		if req.Linked {
			continue
		}
		problem := cmp.Or(problems[start : last+1]...)
		for i := start; i <= last; i++ {
			if problem == nil {
				valid = append(valid, requests[i])
				positions = append(positions, i)
			} else if errs[i] == node.ErrNoResult {
				errs[i] = problem
			}
		}
		start = last + 1
	}
	validResponses, validErrs := h.doBatch(ctx, caller, valid)
	for j, i := range positions {
		responses[i], errs[i] = validResponses[j], validErrs[j]
	}
	return responses, errs
}
