package ledger

// Concludes reports whether q settles all that is left of a transfer, so that it can succeed only
// once. That is true of a void, a claim by the recipient, a capture that ends its hold, and a refund
// of the entire remainder. If accounts is not empty, the caller must also own one of them.
//
// The ledger may still reject the request, for example because an account lacks the funds.
func (s *State) Concludes(q *Request) (accounts []string, concludes bool) {
	r, code := s.findTransfer(q.Subject().Transfer, Currency{})
	if code != 0 {
		return nil, false
	}
	p := s.refundablePayment(&r)
	if p == nil {
		return nil, false
	}
	open := s.isOpen(r.number)
	switch action := q.Action.(type) {
	case *Void:
		return []string{s.AuthorizingAccount(q)}, open
	case *Claim:
		return nil, open && s.loadDetails(r.number).Recipient == q.By
	case *Capture:
		endsHold := action.Amount == 0 || action.Amount == p.remaining || action.Final
		return []string{s.AuthorizingAccount(q)}, open && endsHold && !action.splitsEscrow(s)
	case *Refund:
		for _, share := range p.shares {
			accounts = append(accounts, share.account)
		}
		remainder := p.captured - p.refunded
		return accounts, remainder > 0 && (action.Amount == 0 || action.Amount == remainder)
	}
	return nil, false
}
