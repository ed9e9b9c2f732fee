package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"

	"dongne/full/pay/ledger"
)

// scratchLedger is a shard that a command replays once, from its first slot. Its history is in a
// temporary directory, so the command needs little memory and writes nothing to DATA_DIR.
type scratchLedger struct {
	storedLedger
	shard, shards int
	tempDir       string
}

// openScratch returns an empty shard. If there is no writable temporary directory, it logs a warning
// and keeps the history in memory. saveBytes may be 0 for the default.
func openScratch(shard, shards, saveBytes int, logger *slog.Logger) (*scratchLedger, error) {
	l := &scratchLedger{shard: shard, shards: shards}
	var err error
	l.tempDir, err = os.MkdirTemp("", "dongne-pay-")
	if err != nil {
		logger.Warn("keeping the history in memory; set TMPDIR to a writable directory", "error", err)
		l.state = ledger.NewState(shard, shards)
		return l, nil
	}
	// Pass no log engine, so that checkpoints are not exchanged with a shared store.
	config := checkpointConfig(l.tempDir, shard, nil)
	config.SaveBytes = saveBytes
	config.Logger = logger
	config.OnFailure = func(error) {} // the next read or slot returns the error
	if err := l.open(context.Background(), shard, shards, config); err != nil {
		return nil, errors.Join(err, os.RemoveAll(l.tempDir))
	}
	return l, nil
}

// inspect is like read for a function that can fail.
func (l *scratchLedger) inspect(f func(s *ledger.State) error) error {
	var err error
	readErr := l.read(func(s *ledger.State) { err = f(s) })
	return cmp.Or(errors.Unwrap(readErr), err) // drop the NotApplied wrapper that read adds
}

// remove deletes the temporary directory. The shard cannot be used afterwards.
func (l *scratchLedger) remove() error {
	if l.dir == nil {
		return nil
	}
	return errors.Join(l.dir.Remove(), os.RemoveAll(l.tempDir))
}
