package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"dongne/full/internal/memory"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/units"
)

// Kind is the type of an Item.
type Kind string

// The kinds of items. A Counter receives all files first, and then one log after another. If a log
// was trimmed, the Counter receives its snapshot first. The log's slots follow in order, and can
// include slots that the snapshot already covers.
const (
	File     Kind = "file"
	Snapshot Kind = "snapshot"
	Slot     Kind = "slot"
)

// Item is a piece of a service's data in a backup. Items look the same whichever store the data is
// in. For example, the setting "shards" in a shared store appears as the file settings/shards, and
// the base of a log as the file <log>/base.
type Item struct {
	Kind Kind
	Name string // a file's path relative to the data directory, or a log's name
	Slot uint64
	Size int64
	Body io.Reader // valid only until Counter.Add returns
}

// Bytes reads the body of an item.
func (i Item) Bytes() ([]byte, error) {
	data := make([]byte, i.Size)
	_, err := io.ReadFull(i.Body, data)
	return data, err
}

func itemOf(kind Kind, name string, slot uint64, data []byte) Item {
	return Item{Kind: kind, Name: name, Slot: slot, Size: int64(len(data)), Body: bytes.NewReader(data)}
}

// Counter summarizes a service's data for the report of a backup, in units that mean something to
// the service, such as accounts.
type Counter interface {
	// Add receives the next item. After an error, the backup reports generic counts instead.
	Add(Item) error
	// Summary returns a text such as "9 accounts, 624 transfers".
	Summary() (string, error)
}

// Count formats a number and a noun: "1 account", "1,200 accounts".
func Count(n int, noun string) string { return units.Count(n, noun) }

// Replay returns a function that applies the snapshot and the slots of one log to a state machine.
// It skips slots that the snapshot already covers.
func Replay[Q, R any](machine sharedlog.StateMachine[Q, R]) func(Item) error {
	replica := sharedlog.NewReplica(machine, sharedlog.Config{BatchBytesMax: 1 << 20, BatchRequestsMax: 1})
	return func(item Item) error {
		if item.Kind == Slot && item.Slot <= replica.Last().Slot {
			return nil
		}
		data, err := item.Bytes()
		if err != nil {
			return err
		}
		if item.Kind == Slot {
			// Next starts the replica's read of the next slot, and Got completes it.
			replica.Next(0)
			return replica.Got(data)
		}
		snapshot, err := sharedlog.DecodeSnapshot(data)
		if err != nil {
			return err
		}
		return replica.Install(snapshot)
	}
}

// Commands returns the commands in an item of the kind Slot.
func Commands(item Item) ([]sharedlog.Command, error) {
	data, err := item.Bytes()
	if err != nil {
		return nil, err
	}
	batch, err := sharedlog.DecodeBatch(data)
	if err != nil {
		return nil, err
	}
	return batch.Commands, nil
}

// serviceCount receives the items of one service. It verifies that no slot is missing, and passes
// the items to the service's Counter. It also counts records and files itself, for the case that
// there is no Counter or the Counter fails.
type serviceCount struct {
	counter Counter // nil if there is none
	failure error   // the counter's first error

	records, files int
	lastLog        string // the log of the last slot that was added
	lastSlot       uint64
}

func (t *serviceCount) add(item Item) {
	if item.Kind == File {
		t.files++
	}
	if t.counter != nil && t.failure == nil {
		t.failure = t.counter.Add(item)
	}
}

func (t *serviceCount) addSlot(log string, slot uint64, data []byte) error {
	if log == t.lastLog && slot != t.lastSlot+1 {
		return errMissingSlot(log, t.lastSlot+1)
	}
	t.lastLog, t.lastSlot = log, slot
	if batch, err := sharedlog.DecodeBatch(data); err == nil {
		t.records += len(batch.Commands)
	} else {
		t.records++ // this log does not use the batch format
	}
	t.add(itemOf(Slot, log, slot, data))
	return nil
}

func errMissingSlot(log string, slot uint64) error {
	return fmt.Errorf("%w: slot %d of the log %s is missing", sharedlog.ErrDamaged, slot, log)
}

// summary ends the count and returns the text for the report. Always call it, even after an error,
// because a Counter might have started a process that must be waited for.
func (t *serviceCount) summary() string {
	generic := []string{Count(t.records, "record")}
	if t.files > 0 {
		generic = append(generic, Count(t.files, "file"))
	}
	text := strings.Join(generic, ", ")
	if t.counter != nil {
		summary, err := t.counter.Summary()
		t.failure = cmp.Or(err, t.failure)
		if t.failure == nil {
			return summary
		}
	}
	if t.failure != nil {
		text += fmt.Sprintf(" (no detailed count: %v)", t.failure)
	}
	return text
}

// guardedCounter keeps a Counter from harming the backup or the running service. It turns a panic
// into an error, and gives up before the Counter uses more than half of the available memory.
type guardedCounter struct {
	counter        Counter
	maxMemoryBytes int64
	uncheckedBytes int64 // the size of the items since the last memory check
	failure        error
}

const checkMemoryEveryBytes = 1 << 20

func newGuardedCounter(counter Counter) *guardedCounter {
	return &guardedCounter{counter: counter, maxMemoryBytes: memory.Available(os.DirFS("/")) / 2}
}

func (g *guardedCounter) Add(item Item) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("cannot read the log %s: %v", item.Name, cause)
		}
		g.failure = cmp.Or(g.failure, err)
	}()
	g.uncheckedBytes += item.Size
	if g.uncheckedBytes >= checkMemoryEveryBytes {
		g.uncheckedBytes = 0
		if memory.Used() > g.maxMemoryBytes {
			return errors.New("counting needs more than half of the available memory")
		}
	}
	return g.counter.Add(item)
}

// Summary calls the wrapped Counter's Summary even after a failure, because that method might have
// to delete temporary files.
func (g *guardedCounter) Summary() (summary string, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("cannot count: %v", cause)
		}
		if g.failure != nil {
			summary, err = "", g.failure
		}
	}()
	return g.counter.Summary()
}
