package stdio

import (
	"context"
	"encoding/binary"
	"fmt"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/wire"
)

// A disk stores records in a file log. Each slot is a batch of records:
//
//	slot = n(incarnation) { n(length) record }      "n" is an unsigned varint
//
// Each start first writes a slot without records, so that its incarnation is never reused.
type disk struct {
	log         engine
	incarnation uint64
}

// An engine is a log of slots. It is a filelog.Log, except in tests.
type engine interface {
	First() uint64
	Tail() uint64
	Get(ctx context.Context, slot uint64) ([]byte, error)
	Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error)
	Close() error
}

func openLog(dir string) (engine, error) {
	log, _, err := filelog.Open(dir, filelog.Options{NoRepair: true})
	if err != nil {
		return nil, err // returning log would wrap a nil pointer in a non-nil interface
	}
	return log, nil
}

// startIncarnation returns the stored records, and writes the incarnation number of this start to
// the disk. That number is the given one, unless a higher number is needed to exceed all earlier
// incarnations.
func (d *disk) startIncarnation(incarnation uint64) ([][]byte, error) {
	records, last, err := d.load()
	if err != nil {
		return nil, err
	}
	d.incarnation = max(incarnation, last+1)
	return records, d.append(nil)
}

// load returns all records and the highest incarnation. It fails if a slot is damaged.
func (d *disk) load() (records [][]byte, incarnation uint64, err error) {
	for slot := d.log.First(); slot <= d.log.Tail(); slot++ {
		b, err := d.log.Get(context.Background(), slot)
		if err != nil {
			return nil, 0, err
		}
		r := wire.NewReader(b)
		incarnation = max(incarnation, r.Uvarint())
		if r.Err() != nil {
			return nil, 0, fmt.Errorf("slot %d is damaged: it has no incarnation number", slot)
		}
		for r.Len() > 0 {
			records = append(records, r.Bytes())
			if r.Err() != nil {
				return nil, 0, fmt.Errorf("slot %d is damaged: a record is truncated", slot)
			}
		}
	}
	return records, incarnation, nil
}

// append writes the records durably, as one slot. It is not safe for concurrent use.
func (d *disk) append(records [][]byte) error {
	b := binary.AppendUvarint(nil, d.incarnation)
	for _, record := range records {
		b = wire.AppendString(b, record)
	}
	_, err := d.log.Create(context.Background(), d.log.Tail()+1, b)
	return err
}
