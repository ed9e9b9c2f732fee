package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// maxKeyBytes limits an item's idempotency key. The Idempotency-Key header has the same limit.
const maxKeyBytes = 255

// BatchBody is the body of POST /transfers:batch.
type BatchBody struct {
	Items []BatchItem `json:"items"`
}

// BatchItem is one transfer, hold or claimable transfer in a batch.
type BatchItem struct {
	Key    string `json:"key"`    // an optional idempotency key for this item
	Linked bool   `json:"linked"` // whether the item succeeds or fails together with the next one
	TransferBody
}

// BatchResult is the result of one item. It has either a transfer or a problem.
type BatchResult struct {
	Key      string           `json:"key"`
	Status   int              `json:"status"`
	Replayed bool             `json:"replayed"`
	Transfer *ledger.Transfer `json:"transfer,omitempty"`
	Problem  *Problem         `json:"problem,omitempty"`
}

// submitBatch submits all items to the ledger and responds with a result for each. If any item is
// malformed, it submits nothing.
func (h handlers) submitBatch(
	w http.ResponseWriter, r *http.Request, caller serve.Identity, key string,
) error {
	var body BatchBody
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	requests, keys, err := body.requests(caller, key)
	if err != nil {
		return err
	}
	for i := range requests {
		prefix := fmt.Sprintf("items[%d].", i)
		if err := checkControlCharacters(r.Context(), h.node, &requests[i], prefix); err != nil {
			return err
		}
	}
	responses, errs := h.doValidChains(r.Context(), caller, requests, h.checkReceivers(r, body.Items))
	results, allReplayed, err := batchResults(keys, responses, errs)
	if err != nil {
		return err
	}
	setReplayedHeader(w, allReplayed)
	return serve.List(w, results, "")
}

// requests validates the items, and returns their ledger requests and idempotency keys. An item
// without a key gets the batch's key followed by "/" and the item's index. If an item is invalid,
// the returned error is a 400 response that names the field.
func (b *BatchBody) requests(
	caller serve.Identity, batchKey string,
) ([]ledger.Request, []string, error) {
	count := len(b.Items)
	if count == 0 || count > ledger.MaxCallRequests {
		return nil, nil, invalidField("items", "must have 1 to %d items, but has %d",
			ledger.MaxCallRequests, count)
	}
	if b.Items[count-1].Linked {
		return nil, nil, invalidField(fmt.Sprintf("items[%d].linked", count-1),
			"must be false for the last item, because there is no next item to link to")
	}
	privileged := caller.May(ScopeWrite)
	requests := make([]ledger.Request, count)
	keys := make([]string, count)
	for i := range b.Items {
		item := &b.Items[i]
		prefix := "items[" + strconv.Itoa(i) + "]."
		if !validKey(item.Key) {
			return nil, nil, invalidField(prefix+"key",
				"must be 1 to %d visible ASCII characters", maxKeyBytes)
		}
		action, err := item.Action(Target{}, prefix)
		if err != nil {
			return nil, nil, err
		}
		if user := *item.receivingUser(); naming.IsLogin(user) {
			return nil, nil, invalidField(strings.TrimSuffix(prefix, "."),
				"a batch needs user IDs, but %q is a login; look it up with GET /users/%s", user, user)
		}
		keys[i] = cmp.Or(item.Key, batchKey+"/"+strconv.Itoa(i))
		requests[i] = ledger.Request{
			Key:        ledger.NewKey(caller.User, keys[i]),
			By:         caller.User,
			Privileged: privileged,
			Linked:     item.Linked,
			Action:     action,
		}
	}
	return requests, keys, nil
}

// validKey reports whether an item's key is empty or a valid idempotency key.
func validKey(key string) bool {
	invalid := func(r rune) bool { return r < '!' || r > '~' }
	return len(key) <= maxKeyBytes && !strings.ContainsFunc(key, invalid)
}

// batchResults builds the result of each item, and reports whether all of them were replays. If no
// item got a response from the ledger, the entire batch fails with the first item's problem.
func batchResults(
	keys []string, responses []node.Response, errs []error,
) ([]BatchResult, bool, error) {
	results := make([]BatchResult, len(keys))
	allReplayed, allFailed := true, true
	for i, response := range responses {
		result := BatchResult{Key: keys[i], Status: http.StatusCreated, Replayed: response.Replayed}
		switch {
		case errs[i] != nil:
			result.Problem = failureProblem(errs[i])
		case response.Rejection != 0:
			result.Problem = rejectionProblem(response.Rejection, response.Detail)
		default:
			result.Transfer = response.Transfer
		}
		if result.Problem != nil {
			result.Status = result.Problem.Status
		}
		results[i] = result
		allFailed = allFailed && errs[i] != nil
		allReplayed = allReplayed && response.Replayed
	}
	if allFailed {
		return nil, false, results[0].Problem
	}
	return results, allReplayed, nil
}
