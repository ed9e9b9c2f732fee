package ledger

import (
	"encoding/binary"

	"dongne/full/internal/history"
	"dongne/full/internal/wire"
)

// Format identifies how the history and the live state are encoded. This file defines the first
// encoding, and live.go defines the second. Change Format whenever either encoding changes, so that
// older checkpoints are rebuilt from the log.
const Format = "pay-3"

// tables is the part of a shard's state that grows without limit. Integers are little endian.
type tables struct {
	store *history.Store

	records      *history.Table // row 0 is unused
	postings     *history.Table // row 0 is unused
	details      *history.Blobs
	paymentBlobs *history.Blobs // a payment gets a new blob with each refund

	// Each comment below shows an index's key and value, as "key -> value".
	keys           *history.Index // idempotency key -> keyEntry
	marks          *history.Index // account and entry number -> posting; see markInterval
	terms          *history.Index // search term and record -> nothing; see searchTerms
	closedPayments *history.Index // record -> its newest blob in paymentBlobs
	endedParts     *history.Index // transfer ID -> a part that is no longer pending
	aborted        *history.Index // record of an aborted cross-shard transfer -> nothing
}

// These are the sizes of rows and index values.
const (
	recordBytes   = 46
	postingBytes  = 32
	keyEntryBytes = 14
	partBytes     = 7
)

func declareTables(h *history.Store) tables {
	t := tables{
		store:          h,
		records:        h.Table("records", recordBytes),
		postings:       h.Table("postings", postingBytes),
		details:        h.Blobs("details"),
		paymentBlobs:   h.Blobs("payments"),
		keys:           h.Index("keys", keyEntryBytes),
		marks:          h.Index("marks", 4),
		terms:          h.Index("terms", 0),
		closedPayments: h.Index("closed", 8),
		endedParts:     h.Index("parts", partBytes),
		aborted:        h.Index("aborted", 0),
	}
	if t.records.Len() == 0 {
		t.records.Append(make([]byte, recordBytes))
		t.postings.Append(make([]byte, postingBytes))
	}
	return t
}

func recordKey(rec uint32) history.Key { return history.Key{Group: uint64(rec)} }

func markKey(account, entry uint32) history.Key {
	return history.Key{Group: uint64(account), Item: uint64(entry)}
}

func transferKey(id ID) history.Key {
	return history.Key{Group: uint64(id.Time), Item: uint64(id.Shard)<<32 | uint64(id.Record)}
}

// transferOfKey is the inverse of transferKey.
func transferOfKey(key history.Key) ID {
	return ID{Time: int64(key.Group), Shard: uint16(key.Item >> 32), Record: uint32(key.Item)}
}

func u32(b []byte) uint32       { return binary.LittleEndian.Uint32(b) }
func u64(b []byte) uint64       { return binary.LittleEndian.Uint64(b) }
func putU32(b []byte, x uint32) { binary.LittleEndian.PutUint32(b, x) }
func putU64(b []byte, x uint64) { binary.LittleEndian.PutUint64(b, x) }

func (r *record) encode() (row [recordBytes]byte) {
	putU64(row[:], uint64(r.time))
	putU64(row[8:], uint64(r.amount))
	putU64(row[16:], r.detailsRef)
	putU32(row[24:], r.parent)
	putU32(row[28:], r.firstPosting)
	putU32(row[32:], r.by)
	putU32(row[36:], r.account)
	copy(row[40:], r.currency[:])
	row[43] = r.postingCount
	row[44] = byte(r.kind)
	if r.crossShard {
		row[45] = 1
	}
	return row
}

// record returns a record, which must exist.
func (t *tables) record(rec uint32) record {
	row := t.records.Row(int(rec))
	return record{
		number:       rec,
		time:         int64(u64(row)),
		amount:       int64(u64(row[8:])),
		detailsRef:   u64(row[16:]),
		parent:       u32(row[24:]),
		firstPosting: u32(row[28:]),
		by:           u32(row[32:]),
		account:      u32(row[36:]),
		currency:     Currency(row[40:]),
		postingCount: row[43],
		kind:         recordKind(row[44]),
		crossShard:   row[45] != 0,
	}
}

func (p *posting) encode() (row [postingBytes]byte) {
	putU64(row[:], uint64(p.amount))
	putU64(row[8:], uint64(p.balance))
	putU32(row[16:], p.account)
	putU32(row[20:], p.prev)
	putU32(row[24:], p.number)
	putU32(row[28:], p.record)
	return row
}

// posting returns a posting, which must exist. Posting 0 is the zero value.
func (t *tables) posting(n uint32) posting {
	row := t.postings.Row(int(n))
	return posting{
		amount:  int64(u64(row)),
		balance: int64(u64(row[8:])),
		account: u32(row[16:]),
		prev:    u32(row[20:]),
		number:  u32(row[24:]),
		record:  u32(row[28:]),
	}
}

func (e *keyEntry) encode() (value [keyEntryBytes]byte) {
	copy(value[:], e.fingerprint[:])
	putU32(value[8:], e.record)
	value[12] = byte(e.code)
	value[13] = e.leg
	return value
}

func decodeKeyEntry(value []byte) keyEntry {
	return keyEntry{
		fingerprint: Fingerprint(value),
		record:      u32(value[8:]),
		code:        Code(value[12]),
		leg:         value[13],
	}
}

func (p *part) encode() (value [partBytes]byte) {
	putU32(value[:], p.record)
	value[4] = byte(p.code)
	value[5] = p.leg
	value[6] = byte(p.state)
	return value
}

func decodePart(value []byte) part {
	return part{record: u32(value), code: Code(value[4]), leg: value[5], state: partState(value[6])}
}

func appendPayment(b []byte, p *payment) []byte {
	b = append(b, byte(p.status), byte(p.endStatus))
	b = appendVarints(b, p.amount, p.remaining, p.inTransit, p.captured, p.voided, p.refunded, p.expires)
	b = wire.AppendString(b, p.payer)
	b = wire.AppendString(b, p.payee)
	b = appendCount(b, len(p.shares))
	for _, sh := range p.shares {
		b = wire.AppendString(b, sh.account)
		b = appendVarints(b, sh.received, sh.refunded)
	}
	return b
}

// readPayment reads the output of appendPayment. Go evaluates the calls in a composite literal in
// source order, so the fields must be listed in their encoded order.
func readPayment(r *wire.Reader) *payment {
	p := &payment{
		status:    status(r.Byte()),
		endStatus: status(r.Byte()),
		amount:    r.Varint(),
		remaining: r.Varint(),
		inTransit: r.Varint(),
		captured:  r.Varint(),
		voided:    r.Varint(),
		refunded:  r.Varint(),
		expires:   r.Varint(),
		payer:     r.Text(),
		payee:     r.Text(),
	}
	// A share takes at least 3 bytes.
	for range r.Count(3) {
		p.shares = append(p.shares, share{account: r.Text(), received: r.Varint(), refunded: r.Varint()})
	}
	return p
}

func appendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendVarints(b []byte, values ...int64) []byte {
	for _, x := range values {
		b = binary.AppendVarint(b, x)
	}
	return b
}
