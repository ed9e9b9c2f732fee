// Package paycheck checks a run of pay. Its functions are pure: they take the clients' requests and
// the responses, and return the violations that they find. Start with Check.
//
// Pay publishes every change as an event in its outbox, which clients read at GET /events. The
// events define the order in which everything happened. This package replays them into a second,
// simpler ledger (replay.go), and every response must agree with that ledger:
//
//   - Each acknowledged request appears once, as it was acknowledged. Nothing else appears.
//   - No account spends money that it does not have.
//   - Statements, balances and the totals of holds follow from the events.
//   - A transfer between shards is decided once, and all shards apply that decision (cross.go).
//   - A read returns a state that the account had during the read (linearizability.go).
package paycheck

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Values of the field "outcome" in pay's error responses.
const (
	NotApplied = "not_applied"
	Unknown    = "unknown"
)

// Money is an amount in a currency's minor units, such as cents.
type Money struct {
	Amount   int64  `json:"amount,string"`
	Currency string `json:"currency"`
}

// A Leg is the amount that one account receives in a transfer. It is negative if the account pays.
type Leg struct {
	Account string `json:"account"`
	Amount  Money  `json:"amount"`
}

// A Transfer is pay's representation of a transfer, or of an action on a transfer, such as a
// capture. Each of the totals Captured, Voided, Remaining and Refunded is nil if it does not apply
// to the transfer's Kind.
type Transfer struct {
	ID        string `json:"id"`
	Kind      string `json:"kind"`
	Status    string `json:"status"`
	Parent    string `json:"parent"`
	Amount    Money  `json:"amount"`
	Legs      []Leg  `json:"legs"`
	Memo      string `json:"memo"`
	Captured  *Money `json:"captured"`
	Voided    *Money `json:"voided"`
	Remaining *Money `json:"remaining"`
	Refunded  *Money `json:"refunded"`
}

// An Account is pay's representation of an account. An Account inside an event has no balances,
// because it only describes how the account was opened.
type Account struct {
	ID        string `json:"id"`
	Currency  string `json:"currency"`
	Kind      string `json:"kind"`
	Owner     string `json:"owner"`
	Overdraft bool   `json:"overdraft"`
	Posted    *Money `json:"posted"`
	Held      *Money `json:"held"`
	Available *Money `json:"available"`
	Entries   int    `json:"entries"`
	Version   int    `json:"version"`
}

// An Entry is a line of a statement. For an asset account, debits are positive in Amount and
// Balance. For other accounts, credits are positive.
type Entry struct {
	Entry    int    `json:"entry"`
	Transfer string `json:"transfer"`
	Kind     string `json:"kind"`
	Amount   int64  `json:"amount,string"`
	Balance  int64  `json:"balance,string"`
	Memo     string `json:"memo"`
}

// A Statement is a page of an account's entries.
type Statement struct {
	Account string  `json:"account"`
	Opening int64   `json:"opening,string"`
	Closing int64   `json:"closing,string"`
	Items   []Entry `json:"items"`
	Next    string  `json:"next"`
}

// An Event is an event from pay's outbox. Its Source names the shard.
type Event struct {
	ID       string          `json:"id"`
	Source   string          `json:"source"`
	Type     string          `json:"type"`
	Subject  string          `json:"subject"`
	Sequence int64           `json:"sequence,string"`
	Data     json.RawMessage `json:"data"`
}

func (e *Event) isAboutAccount() bool { return strings.Contains(e.Type, ".account.") }

// Transfer decodes the transfer in the event. It returns false if the event is about an account, or
// is malformed.
func (e *Event) Transfer() (t Transfer, ok bool) {
	if e.isAboutAccount() {
		return t, false
	}
	ok = json.Unmarshal(e.Data, &t) == nil && t.ID != ""
	return t, ok
}

// A Problem is the body of an error response from pay.
type Problem struct {
	Code      string `json:"code"`
	Status    int    `json:"status"`
	Retryable bool   `json:"retryable"`
	Outcome   string `json:"outcome"`
}

// A Response is a final response, which means that the request's outcome can no longer change.
type Response struct {
	Node       string
	SentAt     time.Duration // when this attempt was sent
	ReceivedAt time.Duration
	Status     int
	Body       []byte
	Replayed   bool // the node marked it as a replay of an earlier response
}

// A Request is a write request, together with the results of all attempts to send it.
type Request struct {
	User, Key        string
	Method, Path     string
	IfMatch          string        // the If-Match header, with the required version of the payer's account
	Body             []byte        // the same in every attempt
	SentAt           time.Duration // when the first attempt was sent
	Responses        []Response    // in order of arrival
	UnknownAttempts  int           // attempts that might have been applied, or might be applied later
	DeclinedAttempts int           // attempts that returned not_applied with a retryable error
	ServerErrors     []string      // descriptions of responses with status 500
}

// A Decision is the outcome of a request, as far as its client knows.
type Decision uint8

// A request is Undecided if it has no final response and an attempt may have been applied. It is
// Abandoned if every attempt returned not_applied and the client stopped retrying.
const (
	Undecided Decision = iota
	Applied
	Rejected
	Abandoned
)

// Decision returns the request's outcome, according to its first final response.
func (r *Request) Decision() Decision {
	switch {
	case len(r.Responses) > 0 && r.Responses[0].Status/100 == 2:
		return Applied
	case len(r.Responses) > 0:
		return Rejected
	case r.UnknownAttempts == 0:
		return Abandoned
	}
	return Undecided
}

// Classify reports whether a response is final, which means that a retry cannot change the
// request's outcome. The response to a batch is final if the result of every item is final. If the
// response is not final, maybeApplied reports whether some part of the request might have been
// applied, or might be applied later.
func Classify(status int, body []byte) (final, maybeApplied bool) {
	var p Problem
	switch {
	case status/100 == 2:
		final = allItemsFinal(body)
		return final, !final
	case json.Unmarshal(body, &p) != nil:
		return false, true
	case 400 <= status && status < 500 && !p.Retryable && p.Outcome != Unknown:
		return true, false
	}
	return false, p.Outcome != NotApplied
}

// allItemsFinal reports whether every item in the response to a batch has a final result. It
// returns true for any other response.
func allItemsFinal(body []byte) bool {
	var batch struct {
		Items []struct {
			Status  int
			Problem json.RawMessage
		}
	}
	if json.Unmarshal(body, &batch) != nil {
		return true // the checks report a malformed body
	}
	for _, item := range batch.Items {
		final, _ := Classify(item.Status, item.Problem)
		if item.Status/100 != 2 && !final {
			return false
		}
	}
	return true
}

// A Read is an account that a node returned during the run.
type Read struct {
	Node               string
	SentAt, ReceivedAt time.Duration
	Account            Account
}

// A StatementRead is the first page of a statement that a node returned during the run.
type StatementRead struct {
	Node               string
	SentAt, ReceivedAt time.Duration
	Statement          Statement
}

// A Poll is a page of events that a node returned during the run. Each poll continues from the
// previous poll of the same Poller, which is the name of a client.
type Poll struct {
	Node   string
	Poller string
	Events []Event
}

// A FinalState is the data that one node returned at the end of the run.
type FinalState struct {
	Node       string
	Accounts   map[string]Account
	Statements map[string][]Statement // all pages
	Events     []Event
	Transfers  map[string]Transfer
	Err        error // non-nil if some of the data could not be fetched
}

// A History contains all requests and responses of a run.
type History struct {
	Requests       []*Request
	Reads          []Read
	StatementReads []StatementRead
	Polls          []Poll
	FinalStates    []FinalState
}

// Violations are the problems that a check found, one sentence each.
type Violations []string

// Add appends a violation, formatted as by fmt.Sprintf.
func (c *Violations) Add(format string, args ...any) { *c = append(*c, fmt.Sprintf(format, args...)) }

const maxExamples = 3 // violations that are reported for each check

// FirstFew returns at most three of a check's violations. If there are more, it adds a line that
// says how many it omitted.
func FirstFew(violations []string) []string {
	if n := len(violations) - maxExamples; n > 0 {
		return append(violations[:maxExamples:maxExamples], fmt.Sprintf("and %d more from the same check", n))
	}
	return violations
}
