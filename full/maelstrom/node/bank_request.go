package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"dongne/full/pay/ledger"
)

const (
	// maxBankAccounts limits the accounts, because a read returns all of them.
	maxBankAccounts = 100
	// maxBankIDBytes limits the IDs that clients give to their requests.
	maxBankIDBytes = ledger.MaxReferenceChars
)

// A BankRequest is a client's request, in the form in which nodes forward it.
type BankRequest struct {
	Kind     string           `json:"k"`           // the type of the client's request
	ID       string           `json:"i,omitempty"` // the idempotency key
	From     string           `json:"f,omitempty"`
	To       string           `json:"t,omitempty"`
	Amount   int64            `json:"n,omitempty"`
	Hold     string           `json:"h,omitempty"` // the ID of the request that created the hold
	Accounts map[string]int64 `json:"a,omitempty"` // the opening balances

	// Steps is a ledger command from BankResult.Steps. If it is set, all other fields are empty.
	Steps []byte `json:"s,omitempty"`
}

// A BankResult is the result of a BankRequest. Refused is the reason for a rejection. For a read,
// Balances has the pair [posted balance, held amount] of each account.
type BankResult struct {
	Refused  string              `json:"x,omitempty"`
	Balances map[string][2]int64 `json:"b,omitempty"`
	// Conflict is set if the rejection might be due to a cancellation or to a transfer in transit.
	Conflict bool `json:"c,omitempty"`
	// Steps is a ledger command with the next steps of a transfer between shards. The node must run
	// it, and then repeat the request.
	Steps []byte `json:"s,omitempty"`
}

func translateBank(_ CallID, r Request) (BankRequest, func(BankResult) Body, Body) {
	q, problem := parseBankRequest(r.Type, r.Data)
	switch {
	case q.Kind == "":
		return q, nil, r.Unsupported()
	case problem != "":
		return q, nil, ErrorBody(CodeMalformedRequest, "the %s request is invalid: %s", r.Type, problem)
	}
	return q, func(result BankResult) Body {
		reply := Body{"type": r.Type + "_ok"}
		if result.Conflict {
			reply = ErrorBody(CodeTxnConflict, "%s", result.Refused)
		} else if result.Refused != "" {
			reply = ErrorBody(CodePreconditionFailed, "%s", result.Refused)
		} else if r.Type == "read" {
			reply["balances"] = balancesBody(result.Balances)
		}
		return reply
	}, nil
}

func balancesBody(all map[string][2]int64) map[string]Body {
	body := make(map[string]Body, len(all))
	for name, amounts := range all {
		body[name] = Body{"posted": amounts[0], "held": amounts[1]}
	}
	return body
}

// parseBankRequest parses a client's request, and describes the problem if it is invalid. The
// result's Kind is "" if the type is unknown.
func parseBankRequest(kind string, data json.RawMessage) (q BankRequest, problem string) {
	var fields struct {
		ID, From, To, Hold string
		Amount             int64
		Accounts           map[string]int64
	}
	if err := json.Unmarshal(data, &fields); err != nil {
		problem = err.Error()
	}
	q = BankRequest{Kind: kind}
	switch kind {
	case "read":
		return q, ""
	case "open":
		q.Accounts = fields.Accounts
		return q, cmp.Or(problem, checkAccounts(q.Accounts))
	case "transfer", "hold":
		q.From, q.To, q.Amount = fields.From, fields.To, fields.Amount
		if q.From == q.To || !isClientAccount(q.From) || !isClientAccount(q.To) || q.Amount <= 0 {
			problem = cmp.Or(problem,
				`"from" and "to" must be different accounts, and "amount" must be positive`)
		}
	case "capture", "void", "refund":
		q.Hold = fields.Hold
		if q.Hold == "" {
			problem = cmp.Or(problem, `"hold" must be the ID of a hold`)
		}
	default:
		return BankRequest{}, ""
	}
	q.ID = fields.ID
	if q.ID == "" || len(q.ID) > maxBankIDBytes {
		problem = cmp.Or(problem, fmt.Sprintf(`"id" must have 1 to %d bytes`, maxBankIDBytes))
	}
	return q, problem
}

// checkAccounts validates the accounts in a request of type "open". It returns a description of the
// first problem, or "" if there is none.
func checkAccounts(accounts map[string]int64) string {
	if len(accounts) == 0 || len(accounts) > maxBankAccounts {
		return fmt.Sprintf(`"accounts" must list 1 to %d accounts`, maxBankAccounts)
	}
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		if !isClientAccount(name) || accounts[name] < 0 {
			return fmt.Sprintf("cannot open account %.80q with a balance of %d", name, accounts[name])
		}
	}
	return ""
}

// isClientAccount reports whether a client may use an account with that name.
func isClientAccount(name string) bool {
	return ledger.ValidateAccountID(name) == nil && name != bankCash && name != bankFees
}
