package node

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/history/header"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/pay/ledger"
)

// endOfTime is later than any time in the ledger, in Unix nanoseconds.
const endOfTime = math.MaxInt64

// Verify replays the logs and returns an error for the first inconsistency that it finds. It checks
// the hash chain of the slots, the checkpoints, the invariants of each shard and the sums of each
// statement. It also checks that the shards agree about the transfers between them, and that their
// transit accounts balance.
//
// Verify writes one line per shard to w, with the hash of the shard's state, and then "valid". No
// process may write to the logs while it runs.
func Verify(ctx context.Context, config Config, w io.Writer) (err error) {
	s, shards, err := openOffline(ctx, config)
	if err != nil {
		return err
	}
	var ledgers []*scratchLedger
	defer func() {
		for _, l := range ledgers {
			err = errors.Join(err, l.remove())
		}
	}()
	for shard := range shards {
		l, err := openScratch(shard, shards, config.saveBytes(shards), config.Logger)
		if err != nil {
			return err
		}
		ledgers = append(ledgers, l)
		if err := verifyShard(ctx, s, config.Dir, l, w); err != nil {
			return fmt.Errorf("pay: shard %d: %w", shard, err)
		}
	}
	if err := readAll(ledgers, nil, verifyAcrossShards); err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, "valid")
	return err
}

// verifyShard replays a shard's log into l. When the replay reaches the slot of the stored
// checkpoint, verifyShard compares the replayed state with the checkpoint's state. At the end of
// the log, it checks the final state and writes a summary line to w.
func verifyShard(
	ctx context.Context, s *store.Store, dataDir string, l *scratchLedger, w io.Writer,
) error {
	engine, _, err := s.Log(ctx, logName(l.shard))
	if err != nil {
		return err
	}
	defer engine.Close()
	if _, err := checkOldSnapshots(ctx, dataDir, l.shard, engine); err != nil {
		return err
	}
	var storedSlot uint64
	var storedHash sharedlog.Hash
	storedConfig := checkpointConfig(dataDir, l.shard, engine)
	storedConfig.Load = func(h *history.Store, live []byte) error {
		state, err := ledger.Load(l.shard, l.shards, h, live)
		if err == nil {
			storedSlot, storedHash = state.Position().Slot, state.Hash()
		}
		return err
	}
	if err := checkpoint.Inspect(ctx, storedConfig); err != nil {
		return err
	}

	err = replayLog(ctx, engine, l, func(slot uint64) error {
		if slot != storedSlot {
			return nil
		}
		return l.inspect(func(state *ledger.State) error {
			if state.Hash() == storedHash {
				return nil
			}
			return fmt.Errorf("the checkpoint at slot %d does not match the state replayed from the log; "+
				"delete %s to rebuild it", slot, filepath.Join(dataDir, checkpoint.DirName))
		})
	})
	if err != nil {
		return err
	}
	return l.inspect(func(state *ledger.State) error {
		if err := state.Check(); err != nil {
			return err
		}
		counts := state.Counts()
		_, err := fmt.Fprintf(w,
			"shard %d: %d slots, %d accounts, %d records, %d postings, %d keys; state %x\n",
			l.shard, state.Position().Slot, counts.Accounts, counts.Records, counts.Postings,
			counts.Keys, state.Hash())
		return err
	})
}

// readAll calls f with the states of all ledgers, while it holds all of their read locks. It
// recurses once per ledger. The argument collected holds the states that are locked so far, so the
// outermost call passes nil.
func readAll(ledgers []*scratchLedger, collected []*ledger.State, f func([]*ledger.State) error) error {
	if len(ledgers) == 0 {
		return f(collected)
	}
	return ledgers[0].inspect(func(s *ledger.State) error {
		return readAll(ledgers[1:], append(collected, s), f)
	})
}

// verifyAcrossShards checks the transfers between shards, and the sums of the transit accounts.
func verifyAcrossShards(states []*ledger.State) error {
	if err := ledger.CheckShards(states); err != nil {
		return err
	}
	transit := make(map[ledger.Currency]int64)
	unsettled := 0
	for _, state := range states {
		for currency, balance := range state.TransitBalances() {
			transit[currency] += balance
		}
		unsettled += len(state.Settling(endOfTime)) + len(state.Unfinished(endOfTime))
	}
	for currency, balance := range transit {
		if balance != 0 && unsettled == 0 {
			return fmt.Errorf("pay: the transit accounts hold %d %v, "+
				"but no transfer between shards is in progress", balance, currency)
		}
	}
	return nil
}

// Export replays the logs and writes every event to w as one line of CloudEvents JSON. Events are
// ordered by shard and then by their position in the log. If a log ends before its checkpoint,
// Export writes the events that are left in it, and then fails.
func Export(ctx context.Context, config Config, w io.Writer) error {
	s, shards, err := openOffline(ctx, config)
	if err != nil {
		return err
	}
	for shard := range shards {
		l, err := openScratch(shard, shards, config.SaveBytes, config.Logger)
		if err != nil {
			return err
		}
		err = exportShard(ctx, s, config.Dir, l, w)
		if err := errors.Join(err, l.remove()); err != nil {
			return fmt.Errorf("pay: shard %d: %w", shard, err)
		}
	}
	return nil
}

// exportShard replays a shard's log into l, and then writes its events.
func exportShard(
	ctx context.Context, s *store.Store, dataDir string, l *scratchLedger, w io.Writer,
) error {
	engine, _, err := s.Log(ctx, logName(l.shard))
	if err != nil {
		return err
	}
	defer engine.Close()
	if err := replayLog(ctx, engine, l, func(uint64) error { return nil }); err != nil {
		return err
	}
	err = l.inspect(func(state *ledger.State) error {
		out := bufio.NewWriter(w)
		for i := range state.LastEvent() {
			_, err := out.Write(append(encodeEvent(l.shard, state.Event(i+1)).Body, '\n'))
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
		}
		return out.Flush()
	})
	if err != nil {
		return err
	}
	dir := filepath.Join(dataDir, checkpoint.DirName, logName(l.shard))
	saved, err := header.Read(dir)
	if err != nil || len(saved.Logs) != 1 {
		return nil // An export needs no checkpoint.
	}
	return live.CheckSnapshot(ctx, engine, saved.Logs[0], "delete "+dir)
}

// openOffline opens the store, and returns it with the stored number of shards, which need not
// equal config.Shards. It fails if the store has no ledger, or if one of its logs is damaged.
func openOffline(ctx context.Context, config Config) (*store.Store, int, error) {
	if err := serve.RejectSmallData("pay", config.Dir); err != nil {
		return nil, 0, err
	}
	s, err := store.Open(config.Store, config.Dir, "pay")
	if err != nil {
		return nil, 0, fmt.Errorf("STORE: %w", err)
	}
	s.Offline = true
	exists, err := s.Exists(ctx)
	if err != nil {
		return nil, 0, err
	}
	if !exists {
		return nil, 0, fmt.Errorf("there is no ledger for DATA_DIR=%s and this STORE; "+
			"set both to the values that pay runs with", config.Dir)
	}
	shards, err := loadShardCount(ctx, s, config)
	if err != nil {
		return nil, 0, err
	}
	return s, shards, checkLogs(ctx, s, config.Dir, shards)
}

// checkLogs opens and closes each log of a file store, and fails if one of them is damaged. It does
// nothing for a shared store, whose logs Store.Exists has already checked.
func checkLogs(ctx context.Context, s *store.Store, dataDir string, shards int) error {
	names := []string{"webhooks"}
	for shard := range shards {
		names = append(names, logName(shard))
	}
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dataDir, name)); err != nil || s.Shared() {
			continue // opening a missing log would create it
		}
		engine, _, err := s.Log(ctx, name)
		if err != nil {
			return fmt.Errorf("pay: %w", err)
		}
		engine.Close() // nothing was written, so the error does not matter
	}
	return nil
}

// replayLog applies a log to l, starting at the first slot, and calls afterSlot after each slot. It
// fails if the hash chain is broken.
func replayLog(
	ctx context.Context, engine live.Engine, l *scratchLedger, afterSlot func(slot uint64) error,
) error {
	replica := sharedlog.NewReplica(l,
		sharedlog.Config{BatchBytesMax: live.LargeBatchBytes, BatchRequestsMax: 1})
	for ctx.Err() == nil {
		op := replica.Next(0)
		data, err := engine.Get(ctx, op.Slot)
		if errors.Is(err, sharedlog.ErrAbsent) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := replica.Got(data); err != nil {
			return l.explain(err)
		}
		if err := afterSlot(op.Slot); err != nil {
			return err
		}
	}
	return ctx.Err()
}
