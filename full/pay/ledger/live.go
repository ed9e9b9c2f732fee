package ledger

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// The live state is encoded with package wire, in the layout below. A number is a varint, and [x]
// stands for a list: a count followed by that many items x. Equal states have the same encoding.
//
//	shard, number of shards, slot, log time, number of idempotency keys, feed position
//	[user], [account]                    in index order
//	[record, payment]                    sorted by record
//	[record, settlement]                 sorted by record
//	[transfer ID, record]                the pending parts, sorted by ID

// Capture copies the live state, and returns a function that encodes the copy for [Load]. The State
// may change before or while that function runs.
func (s *State) Capture() (encode func() []byte) {
	header := appendVarints(nil, int64(s.shard), int64(s.shards),
		int64(s.position.Slot), s.position.Time, int64(s.keyCount))
	header = wire.AppendString(header, s.feedPosition)
	users := s.users[1:] // needs no copy, because existing elements never change
	accounts := make([]account, 0, len(s.accounts))
	for _, a := range s.accounts[1:] {
		accounts = append(accounts, *a)
	}
	payments := make([]numberedPayment, 0, len(s.payments))
	for rec, p := range s.payments {
		clone := numberedPayment{rec, *p}
		clone.shares = slices.Clone(p.shares)
		payments = append(payments, clone)
	}
	unsettled := s.appendUnsettled(nil) // small, because transfers settle within seconds

	return func() []byte {
		b := make([]byte, 0, 1024+16*len(users)+64*(len(accounts)+len(payments)))
		b = append(b, header...)
		b = appendCount(b, len(users))
		for _, name := range users {
			b = wire.AppendString(b, name)
		}
		b = appendCount(b, len(accounts))
		for i := range accounts {
			b = appendAccount(b, &accounts[i])
		}
		slices.SortFunc(payments, func(a, b numberedPayment) int { return cmp.Compare(a.rec, b.rec) })
		b = appendCount(b, len(payments))
		for i := range payments {
			b = binary.AppendVarint(b, int64(payments[i].rec))
			b = appendPayment(b, &payments[i].payment)
		}
		return append(b, unsettled...)
	}
}

// numberedPayment is a payment with the number of its record.
type numberedPayment struct {
	rec uint32
	payment
}

// Load returns a shard's ledger, given its history h and the encoded live state from
// [State.Capture]. Both must be from the same slot. If live is nil, the history must be empty. Load
// fails if live is malformed or belongs to another shard.
func Load(shard, shards int, h *history.Store, live []byte) (*State, error) {
	s := newState(shard, shards, h)
	if live == nil {
		return s, nil
	}
	r := wire.NewReader(live)
	storedShard, storedShards := r.Varint(), r.Varint()
	if storedShard != int64(shard) || storedShards != int64(shards) {
		return nil, fmt.Errorf("ledger: the state is for shard %d of %d, but this is shard %d of %d",
			storedShard, storedShards, shard, shards)
	}
	s.position = sharedlog.Position{Slot: uint64(r.Varint()), Time: r.Varint()}
	s.keyCount = int(r.Varint())
	s.feedPosition = r.Text()
	// A username takes at least 1 byte.
	for range r.Count(1) {
		s.internUser(r.Text())
	}
	accountCount := r.Count(minAccountBytes)
	s.accountByID = make(map[string]uint32, accountCount)
	for range accountCount {
		s.addAccount(readAccount(r))
	}
	for range r.Count(minPaymentBytes) {
		rec := uint32(r.Varint())
		s.payments[rec] = readPayment(r)
		s.countHold(s.payments[rec], 1)
	}
	s.readUnsettled(r)
	if err := r.Close(); err != nil {
		return nil, fmt.Errorf("ledger: decode the live state: %w", err)
	}
	s.rebuildExpiries()
	return s, nil
}

// These are lower bounds for the sizes of encoded items. wire.Reader.Count takes such a bound, so
// that it can reject a count that is too large for the remaining input.
const (
	minAccountBytes    = 18
	minPaymentBytes    = 12
	minSettlementBytes = 20
)

func appendAccount(b []byte, a *account) []byte {
	b = wire.AppendString(b, a.id)
	b = appendVarints(b, a.posted, a.held, a.incoming, a.perTransfer, a.perDay, a.spent,
		int64(a.spentDay), int64(a.owner), int64(a.openRecord), int64(a.lastPosting),
		int64(a.entries), int64(a.version), int64(a.utcOffset))
	b = append(b, a.flags)
	return append(b, a.currency[:]...)
}

// readAccount reads the output of appendAccount.
func readAccount(r *wire.Reader) *account {
	a := &account{
		id:          r.Text(),
		posted:      r.Varint(),
		held:        r.Varint(),
		incoming:    r.Varint(),
		perTransfer: r.Varint(),
		perDay:      r.Varint(),
		spent:       r.Varint(),
		spentDay:    int32(r.Varint()),
		owner:       uint32(r.Varint()),
		openRecord:  uint32(r.Varint()),
		lastPosting: uint32(r.Varint()),
		entries:     uint32(r.Varint()),
		version:     uint32(r.Varint()),
		utcOffset:   int16(r.Varint()),
		flags:       r.Byte(),
	}
	copy(a.currency[:], r.Next(len(a.currency)))
	return a
}

// appendUnsettled appends the undecided cross-shard transfers of this shard, followed by this
// shard's pending parts in the transfers of other shards.
func (s *State) appendUnsettled(b []byte) []byte {
	b = appendCount(b, len(s.settling))
	for _, rec := range slices.Sorted(maps.Keys(s.settling)) {
		t := s.settling[rec]
		b = appendVarints(b, int64(rec), int64(t.payment))
		b = wire.AppendBool(b, t.privileged)
		b = wire.AppendBool(b, t.final)
		b = append(b, t.key[:]...)
		b = appendCount(b, len(t.legs))
		for _, leg := range t.legs {
			b = wire.AppendString(b, leg.Account)
			b = binary.AppendVarint(b, leg.Amount)
		}
	}
	b = appendCount(b, len(s.pendingParts))
	for _, id := range slices.SortedFunc(maps.Keys(s.pendingParts), ID.Compare) {
		b = appendVarints(b, id.Time, int64(id.Shard), int64(id.Record), int64(s.pendingParts[id]))
	}
	return b
}

// readUnsettled reads the output of appendUnsettled.
func (s *State) readUnsettled(r *wire.Reader) {
	for range r.Count(minSettlementBytes) {
		rec := uint32(r.Varint())
		t := &settlement{payment: uint32(r.Varint()), privileged: r.Byte() != 0, final: r.Byte() != 0}
		copy(t.key[:], r.Next(len(t.key)))
		// A leg takes at least 2 bytes.
		for range r.Count(2) {
			t.legs = append(t.legs, Leg{Account: r.Text(), Amount: r.Varint()})
		}
		s.settling[rec] = t
	}
	// A pending part takes at least 4 bytes.
	for range r.Count(4) {
		id := ID{Time: r.Varint(), Shard: uint16(r.Varint()), Record: uint32(r.Varint())}
		s.pendingParts[id] = uint32(r.Varint())
	}
}
