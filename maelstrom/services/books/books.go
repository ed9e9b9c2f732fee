// Package books checks a run of pay. Its functions are pure: they take the clients' requests and
// the responses, and return the violations that they find. Start with Check.
//
// The events of pay's outbox define the order in which everything happened. This package replays
// them into a second, simpler ledger (replay.go), and every response must agree with that ledger:
//
//   - Each acknowledged request appears once, as it was acknowledged. Nothing else appears.
//   - No account spends money that it does not have.
//   - Statements, balances and the totals of holds follow from the events.
//   - A transfer between shards is decided once, and all shards apply that decision (cross.go).
//   - A read returns a state that the account had between request and response (time.go).
package books

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// The outcomes that pay names in its errors.
const (
	NotApplied = "not_applied"
	Unknown    = "unknown"
)

// Money is an amount of minor units.
type Money struct {
	Amount   int64  `json:"amount,string"`
	Currency string `json:"currency"`
}

// A Leg is what one account gets of a transfer; negative: what it pays.
type Leg struct {
	Account string `json:"account"`
	Amount  Money  `json:"amount"`
}

// A Transfer is what pay shows of a transfer, or of what was done with one. The totals are shown of what has any.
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

// An Account is what pay shows of an account; without money in events, where it is shown as it was made.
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

// An Entry is a line of a statement. Amount and Balance are as the account counts.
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

// An Event is one of the outbox.
type Event struct {
	ID       string          `json:"id"`
	Source   string          `json:"source"`
	Type     string          `json:"type"`
	Subject  string          `json:"subject"`
	Sequence int64           `json:"sequence,string"`
	Data     json.RawMessage `json:"data"`
}

func (e *Event) isAboutAccount() bool { return strings.Contains(e.Type, ".account.") }

// Transfer is what the event is about; false if that is an account.
func (e *Event) Transfer() (t Transfer, ok bool) {
	if e.isAboutAccount() {
		return t, false
	}
	ok = json.Unmarshal(e.Data, &t) == nil && t.ID != ""
	return t, ok
}

// A Problem is an error as pay answers it.
type Problem struct {
	Code      string `json:"code"`
	Status    int    `json:"status"`
	Retryable bool   `json:"retryable"`
	Outcome   string `json:"outcome"`
}

// An Response is a final one: it says what became of a request for ever.
type Response struct {
	Node       string
	SentAt     time.Duration // when this attempt was
	ReceivedAt time.Duration
	Status     int
	Body       []byte
	Replayed   bool // the node says that it is the answer to an earlier attempt
}

// A Request is one that changes something, with all attempts to have it answered.
type Request struct {
	User, Key        string
	Method, Path     string
	IfMatch          string        // header; the payer's account must be so
	Body             []byte        // as it was sent each time
	SentAt           time.Duration // the first time
	Responses        []Response    // in the order in which they came
	UnknownAttempts  int           // attempts after which it may have been done, or may yet be
	DeclinedAttempts int           // attempts after which it was not, says the node, and was not for good
	ServerErrors     []string      // answers that make no sense
}

// A Decision says what became of a request.
type Decision uint8

// Undecided: nobody knows. Never: every attempt was declined, and there will be no more.
const (
	Undecided Decision = iota
	Applied
	Rejected
	Abandoned
)

// Decision returns what is known.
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

// Classify says whether an answer is final; that to a batch is if it is of every item. unsure: the request may have been done,
// in part, or may yet be.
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

// allItemsFinal says whether no item of a batch, if it is one, is still open.
func allItemsFinal(body []byte) bool {
	var batch struct {
		Items []struct {
			Status  int
			Problem json.RawMessage
		}
	}
	if json.Unmarshal(body, &batch) != nil {
		return true // the checks say so
	}
	for _, item := range batch.Items {
		if final, _ := Classify(item.Status, item.Problem); item.Status/100 != 2 && !final {
			return false
		}
	}
	return true
}

// A Read is an account as a node told of it.
type Read struct {
	Node               string
	SentAt, ReceivedAt time.Duration
	Account            Account
}

// A StatementRead is a statement from its first entry on, as a node told of it.
type StatementRead struct {
	Node               string
	SentAt, ReceivedAt time.Duration
	Statement          Statement
}

// A Poll is a page of the events behind a cursor, in one chain of polls.
type Poll struct {
	Node   string
	Poller string
	Events []Event
}

// A FinalState is what one node says at the end.
type FinalState struct {
	Node       string
	Accounts   map[string]Account
	Statements map[string][]Statement // all pages
	Events     []Event
	Transfers  map[string]Transfer
	Err        error // why not all could be fetched
}

// A History is all that was asked and answered.
type History struct {
	Requests       []*Request
	Reads          []Read
	StatementReads []StatementRead
	Polls          []Poll
	FinalStates    []FinalState
}

// Violations are the problems that a check found, one sentence each.
type Violations []string

// Add appends a complaint, formatted as by fmt.Sprintf.
func (c *Violations) Add(format string, args ...any) { *c = append(*c, fmt.Sprintf(format, args...)) }

// Count returns a number with a noun that has a regular plural, such as "1 room" or "3 rooms".
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if strings.HasSuffix(noun, "s") {
		return fmt.Sprintf("%d %ses", n, noun)
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

const maxExamples = 3 // examples of one check

// FirstFew returns the first few complaints of a check, followed by the number of omitted ones.
func FirstFew(violations []string) []string {
	if n := len(violations) - maxExamples; n > 0 {
		return append(violations[:maxExamples:maxExamples], fmt.Sprintf("and %d more from the same check", n))
	}
	return violations
}
