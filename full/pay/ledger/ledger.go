// Package ledger implements double-entry bookkeeping as a pure state machine. It supports accounts,
// transfers with two or more legs, holds, claimable transfers, refunds, idempotency keys and
// transfers between shards. It uses no clock, I/O or locks, so the pay service and the test
// harness's bank node run the same code.
//
// A [State] is the ledger of one shard. [State.Apply] executes a list of [Request] values and
// returns a [Result] for each. [Machine] connects a State to the shared log. Start reading at
// machine.go, then follow a transfer through move.go. The types are in state.go, and [Action]
// lists the file that implements each kind of request.
//
// # Live state and history
//
// Accounts, users, open holds and claimables, and unsettled cross-shard transfers are the live
// state, which is always in memory (live.go). Everything that grows with the number of requests is
// the history (tables.go). It is in a [history.Store], which the service saves to files. Any method
// of a State might read the history, and panics if the history is damaged; see package history. The
// values that a method returns never share memory with the history.
//
// # Money
//
// An amount is an int64 that counts the minor units of a currency. A leg is the amount that one
// account pays (a debit, negative) or receives (a credit, positive). The legs of a transfer sum to
// zero, so the balances in each currency always sum to zero too.
//
// The balance of a liability account, such as a customer's wallet, is its credits minus its debits.
// The balance of an asset account, such as the operator's bank account, is its debits minus its
// credits. The available balance excludes held funds, and it can be negative only if the account
// allows overdraft.
//
// # Records
//
// Every request that changes the books appends one record. Records are numbered from 1 without gaps
// and never change. Transfer IDs and events are derived from record numbers.
//
// A capture, refund, claim, void, return or expiry is a separate record, whose parent is the hold,
// claimable or transfer that it acts on. The parent's running totals change over time, so they are
// stored outside the record, in a struct called payment.
//
// # Example
//
// A buyer with a balance of 1000 places a hold of 700 for a seller. The seller captures 500,
// refunds 100, and then voids the rest of the hold:
//
//	             hold:                                         buyer:                    seller:
//	             status    remaining  captured  refunded       posted  held  available   posted
//	Hold 700     held      700        0         0              1000    700   300         0
//	Capture 500  held      200        500       0              500     200   300         500
//	Refund 100   held      200        500       100            600     200   400         400
//	Void         captured  0          500       100            600     0     600         400
//
// # Terms
//
//	leg          the amount that one account pays (negative) or receives in a transfer
//	posting      a leg that has been booked; a statement shows it as an entry
//	record       the journal entry for one request; each record is also an event
//	parent       the record that another record acts on, such as the hold of a capture
//	payment      the remaining, captured, voided and refunded totals of a parent
//	hold         funds reserved in one account for another; nothing is posted until a capture
//	escrow       a hold that is captured by its payer instead of its payee
//	claimable    funds that have left the payer and wait for a user to claim them into an account
//	claims       the system account that contains claimable funds
//	incoming     funds that may still reach an account; they block closing it and count
//	             toward its maximum balance
//	wallet       the account that is paid by naming its user; see [UserAccount]
//	retired      closed because its user was deleted, possibly with money left; see [Retire]
//	home         the shard that decides a request
//	settling     the status of a cross-shard transfer until its home commits or aborts it
//	transit      the system account that contains funds moving between shards
//	part         one shard's share of a transfer with another home; events call it a portion
//	fingerprint  a hash of a request's content, without the caller and the idempotency key
//	chain        linked requests, which succeed or fail together
//	log time     the time of a slot in the shared log; a [sharedlog.Clock] converts between
//	             log time and wall-clock time
//
// # Idempotency keys
//
// The first request that uses a key determines the key's result permanently. A retry of the same
// request gets the same result, even if that result was a rejection. A different request with the
// same key is rejected with [KeyReused].
//
// # Shards
//
// An account's ID determines its shard, and each shard has its own State and log. A transfer whose
// accounts are in several shards uses two-phase commit (Gray 1978). The coordinator is the home
// shard's log, so a crashed process cannot lose the decision. Each step is one entry in one log,
// and the shard's transit account keeps that entry balanced:
//
//  1. The home shard applies the [Move], [Capture], [Refund] or [Claim]. It moves the funds that
//     its own accounts pay into transit, and the transfer is now settling.
//  2. Each other shard applies a [Prepare]. It moves the funds that its accounts pay into transit,
//     or it rejects the transfer permanently.
//  3. The home shard applies a [Decide]. If every shard has prepared, it commits and pays its
//     receiving accounts from transit. Otherwise it aborts and repays its paying accounts.
//  4. Each other shard applies a [Finish], which does the same for its own accounts.
//
// Any process may repeat a step at any time, and each step takes effect only once. To cancel a
// transfer, send a Prepare with Cancel set: a shard that has not prepared yet then rejects it.
package ledger

// Limits on requests. A character is a Unicode code point, as in JSON Schema.
const (
	MaxAccountChars   = 73 // any account ID, including the longest [UserAccount] ID
	MaxCustomIDBytes  = 64 // an account ID that a client chooses
	MaxUserBytes      = 64 // a username in By, Recipient or User
	MaxMemoChars      = 256
	MaxReferenceChars = 64
	MaxLegs           = 16   // legs in one transfer
	MaxCallRequests   = 1000 // requests in one [Call]
)

// MaxAmount is the largest absolute value of an amount or a balance. The sum of two such values
// fits in an int64.
const MaxAmount = 1<<62 - 1
