package paycheck

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dongne/full/internal/units"
)

// An effect is a transfer or an account that an acknowledged request created.
type effect struct {
	request  *Request
	item     int // the index in a batch
	raw      json.RawMessage
	transfer Transfer // either transfer or account is set
	account  Account
	body     requestBody
}

// A requestBody has the fields of a request, or of a batch item, that the checks need.
type requestBody struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Amount Money  `json:"amount"`
	Hold   bool   `json:"hold"`
	Legs   []Leg  `json:"legs"`
	Memo   string `json:"memo"`
	Final  bool   `json:"final"`
	Linked bool   `json:"linked"`
}

// A rejection is a request, or a batch item, that pay rejected with a final response.
type rejection struct {
	request *Request
	body    requestBody
	problem Problem
	inBatch bool
}

// id returns the transfer's ID, or "account " followed by the account's ID.
func (e *effect) id() string {
	if e.transfer.ID != "" {
		return e.transfer.ID
	}
	return "account " + e.account.ID
}

func (e *effect) acknowledgedAt() time.Duration { return e.request.Responses[0].ReceivedAt }

// parseOutcomes decodes the first final response of each request. It also returns a violation for
// each response that does not fit its request.
func parseOutcomes(
	h *History,
) (effects []*effect, rejections []rejection, cancelled []cancellation, violations Violations) {
	for _, r := range h.Requests {
		for _, serverError := range r.ServerErrors {
			violations.Add("%s failed: %s", r, serverError)
		}
		var body requestBody
		json.Unmarshal(r.Body, &body) // the harness encoded this body
		switch r.Decision() {
		case Applied:
			if t, ok := cancelledTransfer(r); ok {
				cancelled = append(cancelled, cancellation{request: r, transfer: t})
				continue
			}
			newEffects, newRejections, newViolations := parseApplied(r, body)
			effects = append(effects, newEffects...)
			rejections = append(rejections, newRejections...)
			violations = append(violations, newViolations...)
		case Rejected:
			var p Problem
			json.Unmarshal(r.Responses[0].Body, &p) // Classify has already decoded this body
			rejections = append(rejections, rejection{request: r, body: body, problem: p})
			violations = append(violations, checkRejectionCode(r, body, p)...)
		}
	}
	return effects, rejections, cancelled, violations
}

// cancelledTransfer returns the transfer between shards that a void request cancelled. It returns
// false if r is any other request.
func cancelledTransfer(r *Request) (t Transfer, ok bool) {
	if !strings.HasSuffix(r.Path, "/void") || json.Unmarshal(r.Responses[0].Body, &t) != nil {
		return t, false
	}
	return t, t.Status == "failed"
}

// String identifies a request in a violation.
func (r *Request) String() string {
	return fmt.Sprintf("%s %s (key %s, user %s)", r.Method, r.Path, r.Key, r.User)
}

// parseApplied decodes a successful response. The response to a batch can contain both effects and
// rejections.
func parseApplied(
	r *Request, requested requestBody,
) (effects []*effect, rejections []rejection, violations Violations) {
	body := r.Responses[0].Body
	if r.Path != BatchPath {
		e := &effect{request: r, raw: body, body: requested}
		return []*effect{e}, nil, e.parse()
	}
	var sent struct{ Items []requestBody }
	var got struct {
		Items []struct {
			Status   int
			Transfer json.RawMessage
			Problem  Problem
		}
	}
	json.Unmarshal(r.Body, &sent) // the harness encoded this body
	if err := json.Unmarshal(body, &got); err != nil || len(got.Items) != len(sent.Items) {
		return nil, nil, Violations{fmt.Sprintf("%s has %s, but the response does not have a result "+
			"for each: %.200q", r, units.Count(len(sent.Items), "item"), body)}
	}
	for i, item := range got.Items {
		if item.Status/100 == 2 {
			e := &effect{request: r, item: i, raw: item.Transfer, body: sent.Items[i]}
			effects = append(effects, e)
			violations = append(violations, e.parse()...)
			continue
		}
		rejections = append(rejections, rejection{
			request: r,
			body:    sent.Items[i],
			problem: item.Problem,
			inBatch: true,
		})
		violations = append(violations, checkRejectionCode(r, sent.Items[i], item.Problem)...)
	}
	isApplied := func(i int) bool { return got.Items[i].Status/100 == 2 }
	return effects, rejections, append(violations, checkLinkedItems(r, sent.Items, isApplied)...)
}

// checkLinkedItems checks that linked items were either all applied or all rejected.
func checkLinkedItems(r *Request, items []requestBody, isApplied func(i int) bool) (violations Violations) {
	for i := range items[:max(0, len(items)-1)] {
		if items[i].Linked && isApplied(i) != isApplied(i+1) {
			violations.Add("%s links item %d to the next item, but only one of the two was applied", r, i)
		}
	}
	return violations
}

// parse decodes the transfer or account in the response, and compares it with the request.
func (e *effect) parse() (violations Violations) {
	var err error
	if e.request.Path == AccountsPath {
		err = json.Unmarshal(e.raw, &e.account)
	} else {
		err = json.Unmarshal(e.raw, &e.transfer)
	}
	t := &e.transfer
	isSimplePayment := e.body.From != "" && e.body.To != ""
	switch {
	case err != nil || (t.ID == "" && e.account.ID == ""):
		return Violations{fmt.Sprintf("%s returned a malformed response: %.200q", e.request, e.raw)}
	case t.ID == "":
		return nil
	case t.Memo != e.body.Memo:
		return Violations{fmt.Sprintf("%s has the memo %q, but the response has %q",
			e.request, e.body.Memo, t.Memo)}
	case isSimplePayment &&
		(t.Amount != e.body.Amount || !legsMove(t.Legs, e.body.From, e.body.To, t.Amount.Amount)):
		return Violations{fmt.Sprintf("%s should move %d %s from %s to %s, but the response has the "+
			"amount %d %s and the legs %s",
			e.request, e.body.Amount.Amount, e.body.Amount.Currency, e.body.From, e.body.To,
			t.Amount.Amount, t.Amount.Currency, describeLegs(t.Legs))}
	}
	return nil
}

// legsMove reports whether the legs move exactly the given amount from one account to another.
func legsMove(legs []Leg, from, to string, amount int64) bool {
	sum := map[string]int64{}
	for _, l := range legs {
		sum[l.Account] += l.Amount.Amount
	}
	return len(legs) == 2 && sum[from] == -amount && sum[to] == amount
}

// plausibleCodes are the problem codes that a correct pay can return for the well-formed requests
// of this workload.
var plausibleCodes = map[string]bool{
	"account-exists": true, "account-closed": true, "insufficient-funds": true, "limit-exceeded": true,
	"hold-expired": true, "not-pending": true,
	"amount-exceeds": true, "linked-failed": true, "precondition-failed": true, "refund-legs-needed": true,
}

// crossShardCodes are the additional problem codes that are possible with several shards.
var crossShardCodes = map[string]bool{"linked-across-shards": true, "cancelled": true}

// MissingAccountPrefix starts the names of accounts that are never opened. Clients send payments to
// them on purpose, which pay must reject.
const MissingAccountPrefix = "nobody"

// checkRejectionCode checks that a rejection has a plausible code and the outcome not_applied.
func checkRejectionCode(r *Request, body requestBody, p Problem) (violations Violations) {
	paysMissingAccount := p.Code == "account-unknown" && strings.HasPrefix(body.To, MissingAccountPrefix)
	if !plausibleCodes[p.Code] && !crossShardCodes[p.Code] && !paysMissingAccount {
		violations.Add("%s was rejected with %q, which does not apply to this request", r, p.Code)
	}
	if p.Outcome != NotApplied {
		violations.Add("%s was rejected permanently with %q, but its outcome is %q instead of not_applied",
			r, p.Code, p.Outcome)
	}
	return violations
}

// Paths of pay's API.
const (
	AccountsPath = "/accounts"
	BatchPath    = "/transfers:batch"
)
