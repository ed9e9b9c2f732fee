package api

import (
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
)

// Body is the JSON body of a write request.
type Body interface {
	// Action validates the body and converts it to a ledger action. If the body is invalid, the
	// returned error is a 400 response that names the field. The field's name starts with the given
	// prefix, such as "items[3]." in "items[3].amount".
	Action(target Target, prefix string) (ledger.Action, error)
}

// OpenAccountBody is the body of POST /accounts.
type OpenAccountBody struct {
	ID        string    `json:"id"`
	User      string    `json:"user"`
	Currency  currency  `json:"currency"`
	Kind      string    `json:"kind"`
	Overdraft bool      `json:"overdraft"`
	Limits    Limits    `json:"limits"`
	UTCOffset utcOffset `json:"utc_offset"`
}

// Action implements Body.
func (b OpenAccountBody) Action(_ Target, prefix string) (ledger.Action, error) {
	if b.Kind != "" && b.Kind != "liability" && b.Kind != "asset" {
		return nil, invalidField(prefix+"kind", `must be "liability" or "asset"`)
	}
	if b.Currency == (currency{}) {
		return nil, missingField(prefix + "currency")
	}
	open := &ledger.OpenAccount{
		Account:  b.ID,
		Currency: b.Currency.Currency,
		Settings: ledger.Settings{Overdraft: b.Overdraft, Asset: b.Kind == "asset"},
	}
	// Ignore the mask that applyTo returns, because OpenAccount always applies all limits.
	b.Limits.applyTo(&open.Settings)
	open.Set = b.UTCOffset.applyTo(&open.Settings)

	switch {
	case b.User != "": // a wallet, which others can pay by user ID
		if err := checkUserID(prefix+"user", b.User); err != nil {
			return nil, err
		}
		if b.ID != "" || open.Settings.Asset {
			return nil, invalidField(prefix+"user", `cannot be combined with id or with kind "asset"`)
		}
		open.User = b.User
		open.Account = ledger.UserAccount(b.User, open.Currency)
	case b.ID != "":
		if err := ledger.ValidateAccountID(b.ID); err != nil {
			return nil, invalidField(prefix+"id", "%v", err)
		}
	}
	return open, nil
}

// ChangeAccountBody is the body of PATCH /accounts/{account}. Omitted fields are left unchanged.
type ChangeAccountBody struct {
	Closed    *bool     `json:"closed"`
	Overdraft *bool     `json:"overdraft"`
	Limits    Limits    `json:"limits"`
	UTCOffset utcOffset `json:"utc_offset"`
}

// Action implements Body.
func (b ChangeAccountBody) Action(target Target, _ string) (ledger.Action, error) {
	change := &ledger.ChangeAccount{Account: target.Account, IfVersion: target.Version}
	change.Set |= b.Limits.applyTo(&change.Settings)
	change.Set |= b.UTCOffset.applyTo(&change.Settings)
	if b.Closed != nil {
		change.Set |= ledger.SetClosed
		change.Settings.Closed = *b.Closed
	}
	if b.Overdraft != nil {
		change.Set |= ledger.SetOverdraft
		change.Settings.Overdraft = *b.Overdraft
	}
	if change.Set == 0 {
		return nil, serve.Problem(http.StatusBadRequest, "request-invalid",
			"the request changes nothing; set closed, overdraft, limits or utc_offset")
	}
	return change, nil
}

// TransferBody is the body of POST /transfers. It creates a hold if Hold or Escrow is set, a
// claimable transfer if Recipient is set, and otherwise an immediate transfer. An immediate
// transfer may list Legs instead of From, To and Amount.
type TransferBody struct {
	From      string     `json:"from"`
	To        string     `json:"to"`
	ToUser    string     `json:"to_user"`
	Amount    *money     `json:"amount"`
	Legs      []Leg      `json:"legs"`
	Recipient string     `json:"recipient"`
	Hold      bool       `json:"hold"`
	Escrow    bool       `json:"escrow"`
	ExpiresAt *time.Time `json:"expires_at"`
	Memo      string     `json:"memo"`
	Reference string     `json:"reference"`
}

// Action implements Body.
func (b TransferBody) Action(target Target, prefix string) (ledger.Action, error) {
	if err := checkMemoAndReference(prefix, b.Memo, b.Reference); err != nil {
		return nil, err
	}
	expires, err := b.parseExpiry(prefix)
	if err != nil {
		return nil, err
	}
	move := ledger.Move{Memo: b.Memo, Reference: b.Reference, IfVersion: target.Version}
	if b.Legs != nil {
		err = b.setExplicitLegs(&move, prefix)
	} else {
		err = b.setSimpleLegs(&move, prefix)
	}
	if err != nil {
		return nil, err
	}
	switch {
	case b.Recipient != "":
		return &ledger.Claimable{Move: move, Recipient: b.Recipient, Expires: expires}, nil
	case b.isHold():
		return &ledger.Hold{Move: move, Expires: expires, Escrow: b.Escrow}, nil
	}
	return &move, nil
}

func (b *TransferBody) isHold() bool { return b.Hold || b.Escrow }

// receivingUser returns a pointer to the field that names the receiving user, which is Recipient or
// ToUser. The field is empty if the transfer names only accounts.
func (b *TransferBody) receivingUser() *string {
	if b.Recipient != "" {
		return &b.Recipient
	}
	return &b.ToUser
}

// parseExpiry validates expires_at and returns it in Unix nanoseconds, or 0 if it is absent.
func (b *TransferBody) parseExpiry(prefix string) (int64, error) {
	switch {
	case b.ExpiresAt == nil:
		return 0, nil
	case !b.isHold() && b.Recipient == "":
		return 0, invalidField(prefix+"expires_at",
			"is allowed only for a hold or a transfer with a recipient")
	case !inYearRange(*b.ExpiresAt):
		return 0, invalidField(prefix+"expires_at", "must have a year from %d to %d", minYear, maxYear)
	}
	return max(1, b.ExpiresAt.UnixNano()), nil // never 0, which means that expires_at is absent
}

// setExplicitLegs sets the legs and currency of move from b.Legs. The amounts of the legs must sum
// to zero.
func (b *TransferBody) setExplicitLegs(move *ledger.Move, prefix string) error {
	namesParty := b.From != "" || b.To != "" || b.ToUser != "" || b.Recipient != ""
	if namesParty || b.Amount != nil || b.isHold() {
		return invalidField(prefix+"legs",
			"cannot be combined with from, to, to_user, amount, recipient, hold or escrow")
	}
	if len(b.Legs) < 2 || len(b.Legs) > ledger.MaxLegs {
		return invalidLegs(prefix+"legs", "must have 2 to %d legs, but has %d",
			ledger.MaxLegs, len(b.Legs))
	}
	legs, cur, err := parseLegs(prefix, b.Legs, ledger.Currency{}, signedLegs)
	if err != nil {
		return err
	}
	sum, err := sumLegs(prefix, legs)
	if err != nil {
		return err
	}
	if sum != 0 {
		return invalidLegs(prefix+"legs", "must add up to 0, but add up to %d", sum)
	}
	move.Currency = cur
	move.Legs = legs
	return nil
}

// setSimpleLegs sets the legs and currency of move for a payment from one account. A claimable
// transfer gets only the paying leg, because the receiving account is not known yet.
func (b *TransferBody) setSimpleLegs(move *ledger.Move, prefix string) error {
	if err := checkAccountID(prefix+"from", b.From); err != nil {
		return err
	}
	if err := b.Amount.checkPositive(prefix + "amount"); err != nil {
		return err
	}
	to, err := b.receivingAccount(prefix)
	if err != nil {
		return err
	}
	if to == b.From {
		return invalidLegs(prefix+"to", "must be different from the paying account")
	}
	amount := int64(b.Amount.Amount)
	move.Currency = b.Amount.Currency.Currency
	move.Legs = []ledger.Leg{{Account: b.From, Amount: -amount}}
	if b.Recipient == "" {
		move.Legs = append(move.Legs, ledger.Leg{Account: to, Amount: amount})
	}
	return nil
}

// receivingAccount returns the account that the field "to" or "to_user" specifies. It returns ""
// for a claimable transfer. It fails unless exactly one of "to", "to_user" and "recipient" is set.
func (b *TransferBody) receivingAccount(prefix string) (string, error) {
	switch {
	case b.ToUser != "":
		if b.To != "" || b.Recipient != "" {
			return "", invalidField(prefix+"to_user", "cannot be combined with to or recipient")
		}
		if err := checkUserReference(prefix+"to_user", b.ToUser); err != nil {
			return "", err
		}
		return ledger.UserAccount(b.ToUser, b.Amount.Currency.Currency), nil
	case b.Recipient != "":
		if b.To != "" || b.isHold() {
			return "", invalidField(prefix+"recipient", "cannot be combined with to, hold or escrow")
		}
		return "", checkUserReference(prefix+"recipient", b.Recipient)
	}
	return b.To, checkAccountID(prefix+"to", b.To)
}

// CaptureBody is the body of POST /transfers/{transfer}/capture, which captures all or part of a
// hold.
type CaptureBody struct {
	Amount    *money `json:"amount"`
	Legs      []Leg  `json:"legs"`
	Final     bool   `json:"final"`
	Memo      string `json:"memo"`
	Reference string `json:"reference"`
}

// Action implements Body.
func (b CaptureBody) Action(target Target, prefix string) (ledger.Action, error) {
	if err := checkMemoAndReference(prefix, b.Memo, b.Reference); err != nil {
		return nil, err
	}
	p, err := parsePortion(prefix, b.Amount, b.Legs)
	if err != nil {
		return nil, err
	}
	return &ledger.Capture{
		Transfer:  target.Transfer,
		Currency:  p.currency,
		Amount:    p.amount,
		Legs:      p.legs,
		Final:     b.Final,
		Memo:      b.Memo,
		Reference: b.Reference,
	}, nil
}

// RefundBody is the body of POST /transfers/{transfer}/refund, which refunds all or part of a
// transfer. For a hold, only the captured amount can be refunded.
type RefundBody struct {
	Amount    *money `json:"amount"`
	Legs      []Leg  `json:"legs"`
	Memo      string `json:"memo"`
	Reference string `json:"reference"`
}

// Action implements Body.
func (b RefundBody) Action(target Target, prefix string) (ledger.Action, error) {
	if err := checkMemoAndReference(prefix, b.Memo, b.Reference); err != nil {
		return nil, err
	}
	p, err := parsePortion(prefix, b.Amount, b.Legs)
	if err != nil {
		return nil, err
	}
	return &ledger.Refund{
		Transfer:  target.Transfer,
		Currency:  p.currency,
		Amount:    p.amount,
		Legs:      p.legs,
		Memo:      b.Memo,
		Reference: b.Reference,
	}, nil
}

// portion is the part of a transfer to capture or refund. The zero value stands for the entire
// remaining amount.
type portion struct {
	currency ledger.Currency
	amount   int64
	legs     []ledger.Leg // how the amount is split between accounts; may be empty
}

// parsePortion validates the optional amount and legs of a capture or a refund. If both are
// present, the legs must add up to the amount. If only legs are present, their sum is the amount.
func parsePortion(prefix string, total *money, legs []Leg) (portion, error) {
	var p portion
	if total != nil {
		if err := total.checkPositive(prefix + "amount"); err != nil {
			return portion{}, err
		}
		p.amount = int64(total.Amount)
		p.currency = total.Currency.Currency
	}
	if len(legs) == 0 {
		return p, nil
	}
	parsed, cur, err := parseLegs(prefix, legs, p.currency, positiveLegs)
	if err != nil {
		return portion{}, err
	}
	sum, err := sumLegs(prefix, parsed)
	if err != nil {
		return portion{}, err
	}
	if total != nil && sum != p.amount {
		return portion{}, invalidLegs(prefix+"legs",
			"must add up to the amount %d, but add up to %d", p.amount, sum)
	}
	return portion{currency: cur, amount: sum, legs: parsed}, nil
}

// VoidBody is the empty body of POST /transfers/{transfer}/void, which releases a hold or returns a
// claimable transfer to its payer.
type VoidBody struct{}

// Action implements Body.
func (VoidBody) Action(target Target, _ string) (ledger.Action, error) {
	return &ledger.Void{Transfer: target.Transfer}, nil
}

// ClaimBody is the body of POST /transfers/{transfer}/claim, which pays a claimable transfer into
// an account.
type ClaimBody struct {
	Account string `json:"account"`
}

// Action implements Body.
func (b ClaimBody) Action(target Target, prefix string) (ledger.Action, error) {
	if err := checkAccountID(prefix+"account", b.Account); err != nil {
		return nil, err
	}
	return &ledger.Claim{Transfer: target.Transfer, Account: b.Account}, nil
}
