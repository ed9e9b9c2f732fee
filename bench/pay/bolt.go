package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"path/filepath"
	"strconv"
	"time"

	bolt "go.etcd.io/bbolt"
)

// boltMaxBatchDelay is how long a batch waits for more payments before it commits.
const boltMaxBatchDelay = time.Millisecond

var errCorruptBucket = errors.New("bbolt: a bucket in the database file is corrupt")

// A boltEngine stores the ledger in bbolt, an embedded B+ tree. Its buckets hold balances by
// account name, transfers by number, and results by idempotency key.
type boltEngine struct {
	db     *bolt.DB
	update func(func(*bolt.Tx) error) error // db.Update or db.Batch
}

// openBoltBatch opens an engine that combines concurrent payments into one commit with bbolt's
// Batch.
func openBoltBatch(_ context.Context, c config) (engine, error) {
	e, err := openBolt(c)
	if err != nil {
		return nil, err
	}
	e.db.MaxBatchSize, e.db.MaxBatchDelay = maxClients, boltMaxBatchDelay
	e.update = e.db.Batch
	return e, nil
}

// openBoltUpdate opens an engine that commits every payment separately.
func openBoltUpdate(_ context.Context, c config) (engine, error) {
	e, err := openBolt(c)
	if err != nil {
		return nil, err
	}
	e.update = e.db.Update
	return e, nil
}

// openBolt creates the buckets and the accounts. Each commit is synced. The free list is not
// written, which bbolt recommends for speed.
func openBolt(c config) (*boltEngine, error) {
	db, err := bolt.Open(filepath.Join(c.Dir, "books"), 0o600, &bolt.Options{
		NoFreelistSync:  true,
		FreelistType:    bolt.FreelistMapType,
		InitialMmapSize: 1 << 30,
	})
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{"accounts", "transfers", "keys"} {
			if _, err := tx.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		accounts := tx.Bucket([]byte("accounts"))
		for i := range c.Accounts + 1 {
			if err := accounts.Put([]byte(accountName(i)), encodeInt64(c.openingBalance(i))); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &boltEngine{db: db}, nil
}

func encodeInt64(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// encodePayment encodes a payment for the transfers and keys buckets. The encoding is the amount (8
// bytes), the length of the payer's name (1 byte), the payer's name and the payee's name. It does
// not include the idempotency key.
func encodePayment(p payment) []byte {
	b := encodeInt64(p.amount)
	b = append(b, byte(len(p.from)))
	b = append(b, p.from...)
	return append(b, p.to...)
}

func (e *boltEngine) pay(_ context.Context, p payment) (result, error) {
	var r result
	err := e.update(func(tx *bolt.Tx) (err error) { // Batch can call this function more than once
		r, err = boltPay(tx, p)
		return err
	})
	return r, err
}

// boltPay applies the payment, or returns the stored result if its idempotency key was used before.
// A value in the keys bucket consists of the status (1 byte), the transfer's number (8 bytes) and
// the encoded payment.
func boltPay(tx *bolt.Tx, p payment) (result, error) {
	keys, body := tx.Bucket([]byte("keys")), encodePayment(p)
	if stored := keys.Get([]byte(p.key)); stored != nil {
		if len(stored) < 9 {
			return result{}, errCorruptBucket
		}
		if !bytes.Equal(stored[9:], body) {
			return result{status: keyReused}, nil
		}
		return decodeBoltResult(stored, true), nil
	}
	// The status and the transfer's number are filled in below.
	value := append([]byte{byte(posted), 0, 0, 0, 0, 0, 0, 0, 0}, body...)
	outcome, err := boltUpdateBalances(tx.Bucket([]byte("accounts")), p)
	if err != nil {
		return result{}, err
	}
	value[0] = byte(outcome)
	if outcome == posted {
		transfers := tx.Bucket([]byte("transfers"))
		transfers.FillPercent = 1 // keys are only appended, so pages can be full
		id, err := transfers.NextSequence()
		if err != nil {
			return result{}, err
		}
		binary.BigEndian.PutUint64(value[1:], id)
		if err := transfers.Put(value[1:9], body); err != nil {
			return result{}, err
		}
	}
	if err := keys.Put([]byte(p.key), value); err != nil {
		return result{}, err
	}
	return decodeBoltResult(value, false), nil
}

// boltUpdateBalances moves the amount between the two accounts, or returns the status that rejects
// the payment.
func boltUpdateBalances(accounts *bolt.Bucket, p payment) (status, error) {
	from, to := accounts.Get([]byte(p.from)), accounts.Get([]byte(p.to))
	if from == nil || to == nil {
		return unknownAccount, nil
	}
	if len(from) != 8 || len(to) != 8 {
		return 0, errCorruptBucket
	}
	payerBalance := int64(binary.BigEndian.Uint64(from)) - p.amount
	payeeBalance := int64(binary.BigEndian.Uint64(to)) + p.amount
	if payerBalance < 0 && p.from != accountName(bank) {
		return insufficientFunds, nil
	}
	return posted, errors.Join(accounts.Put([]byte(p.from), encodeInt64(payerBalance)),
		accounts.Put([]byte(p.to), encodeInt64(payeeBalance)))
}

// decodeBoltResult decodes a value from the keys bucket. replayed is true if the value was stored
// by an earlier request.
func decodeBoltResult(value []byte, replayed bool) result {
	r := result{status: status(value[0]), replayed: replayed}
	if r.status == posted {
		r.transfer = strconv.FormatUint(binary.BigEndian.Uint64(value[1:]), 10)
	}
	return r
}

func (e *boltEngine) readLedger(context.Context) (ledgerState, error) {
	ledger := ledgerState{Balances: map[string]int64{}}
	err := e.db.View(func(tx *bolt.Tx) error {
		ledger.Transfers = tx.Bucket([]byte("transfers")).Stats().KeyN
		return tx.Bucket([]byte("accounts")).ForEach(func(name, balance []byte) error {
			if len(balance) != 8 {
				return errCorruptBucket
			}
			ledger.Balances[string(name)] = int64(binary.BigEndian.Uint64(balance))
			return nil
		})
	})
	return ledger, err
}

// prepare sets the batch size to the number of clients. Each client has one payment in flight, so a
// larger batch could never fill up.
func (e *boltEngine) prepare(_ context.Context, clients int) error {
	e.db.MaxBatchSize = clients
	return nil
}

func (e *boltEngine) close() error { return e.db.Close() }
