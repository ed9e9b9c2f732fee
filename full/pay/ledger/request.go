package ledger

// Request is an action together with its caller and its idempotency key.
type Request struct {
	Key        Key    // zero if the request has no idempotency key
	By         string // the caller's username
	Privileged bool   // the caller may act on accounts that they do not own
	Linked     bool   // this request and the next one succeed or fail together
	Action     Action

	// Original is set if the request named a user by login, and the server replaced the login with
	// the user's ID. It is the fingerprint of the request as the client sent it. A retry is thus
	// recognized even if the login has since passed to another user.
	Original Fingerprint
}

func (q *Request) hasKey() bool { return q.Key != Key{} }

func (q *Request) hasOriginal() bool { return q.Original != Fingerprint{} }

// Action is the operation that a request performs. Each action's type, encoding and behavior are
// defined together:
//
//	accounts.go    OpenAccount, ChangeAccount
//	move.go        Move, Hold, Claimable
//	payments.go    Capture, Void, Expire, Claim, Refund
//	shards.go      Prepare, Decide, Finish
//	rejections.go  UseKey, TooLate, Reject
//	retire.go      Retire, AdvanceFeed
type Action interface {
	// visitFields passes each field to c, in the order of the field bits. See [coder].
	visitFields(c *coder)

	// apply executes the action on s. q is the request that contains the action.
	apply(s *State, q *Request) Result
}

// kind identifies an action's type in the log. The values are stored, so add new kinds at the end.
type kind uint8

const (
	kindOpenAccount kind = 1 + iota
	kindChangeAccount
	kindMove
	kindHold
	kindClaimable
	kindCapture
	kindVoid
	kindRefund
	kindClaim
	kindExpire
	kindUseKey
	kindPrepare
	kindDecide
	kindFinish
	kindTooLate
	kindReject
	kindRetire
	kindAdvanceFeed
	numKinds
)

// newAction contains a constructor for each kind of action.
var newAction = [numKinds]func() Action{
	kindOpenAccount:   func() Action { return &OpenAccount{} },
	kindChangeAccount: func() Action { return &ChangeAccount{} },
	kindMove:          func() Action { return &Move{} },
	kindHold:          func() Action { return &Hold{} },
	kindClaimable:     func() Action { return &Claimable{} },
	kindCapture:       func() Action { return &Capture{} },
	kindVoid:          func() Action { return &Void{} },
	kindRefund:        func() Action { return &Refund{} },
	kindClaim:         func() Action { return &Claim{} },
	kindExpire:        func() Action { return &Expire{} },
	kindUseKey:        func() Action { return &UseKey{} },
	kindPrepare:       func() Action { return &Prepare{} },
	kindDecide:        func() Action { return &Decide{} },
	kindFinish:        func() Action { return &Finish{} },
	kindTooLate:       func() Action { return &TooLate{} },
	kindReject:        func() Action { return &Reject{} },
	kindRetire:        func() Action { return &Retire{} },
	kindAdvanceFeed:   func() Action { return &AdvanceFeed{} },
}

// visit sets c.kind and calls the action's visitFields method. It switches on the concrete type
// because a call through the interface would move c to the heap, and replaying an idempotency key
// should not allocate.
func visit(action Action, c *coder) {
	switch action := action.(type) {
	case *OpenAccount:
		c.kind = kindOpenAccount
		action.visitFields(c)
	case *ChangeAccount:
		c.kind = kindChangeAccount
		action.visitFields(c)
	case *Move:
		c.kind = kindMove
		action.visitFields(c)
	case *Hold:
		c.kind = kindHold
		action.visitFields(c)
	case *Claimable:
		c.kind = kindClaimable
		action.visitFields(c)
	case *Capture:
		c.kind = kindCapture
		action.visitFields(c)
	case *Void:
		c.kind = kindVoid
		action.visitFields(c)
	case *Refund:
		c.kind = kindRefund
		action.visitFields(c)
	case *Claim:
		c.kind = kindClaim
		action.visitFields(c)
	case *Expire:
		c.kind = kindExpire
		action.visitFields(c)
	case *UseKey:
		c.kind = kindUseKey
		action.visitFields(c)
	case *Prepare:
		c.kind = kindPrepare
		action.visitFields(c)
	case *Decide:
		c.kind = kindDecide
		action.visitFields(c)
	case *Finish:
		c.kind = kindFinish
		action.visitFields(c)
	case *TooLate:
		c.kind = kindTooLate
		action.visitFields(c)
	case *Reject:
		c.kind = kindReject
		action.visitFields(c)
	case *Retire:
		c.kind = kindRetire
		action.visitFields(c)
	case *AdvanceFeed:
		c.kind = kindAdvanceFeed
		action.visitFields(c)
	}
}

// Subject contains the fields that several kinds of action share. A field is zero if the action
// does not have it.
type Subject struct {
	Account   string // the account to open, to change, or to claim into
	Transfer  ID     // the transfer to act on
	Legs      []Leg
	Memo      string
	Reference string
	IfVersion uint32
}

// Subject returns the shared fields of the request's action.
func (q *Request) Subject() Subject {
	var c coder
	visit(q.Action, &c)
	return c.subject
}

// Payer returns the account of the first negative leg, or "" if no leg is negative.
func (s *Subject) Payer() string {
	for _, leg := range s.Legs {
		if leg.Amount < 0 {
			return leg.Account
		}
	}
	return ""
}

// withinLimits reports whether the request's strings and legs are within the package's limits.
// The HTTP API rejects larger requests earlier.
func (q *Request) withinLimits() bool {
	var c coder
	visit(q.Action, &c)
	return !c.overLimit && len(q.By) <= MaxUserBytes
}
