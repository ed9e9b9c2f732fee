package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
	"dongne/pay/ledger"
)

// endOfTime is later than any time in the ledger, in Unix nanoseconds.
const endOfTime = math.MaxInt64

// Verify replays the logs and returns an error for the first inconsistency that it finds. It checks
// the hash chain of the slots, the snapshots, the invariants of each shard and the sums of each
// statement. It also checks that the shards agree about the transfers between them, and that their
// transit accounts balance.
//
// Verify writes one line per shard to w, with the hash of the shard's state, and then "valid". No
// process may write to the logs while it runs.
func Verify(ctx context.Context, config Config, w io.Writer) error {
	transit := make(map[ledger.Currency]int64)
	unsettled := 0
	var crossShard ledger.CrossShardChecker
	err := replayShards(ctx, config, func(shard int, state *ledger.State) error {
		if err := state.Check(); err != nil {
			return err
		}
		for currency, balance := range state.TransitBalances() {
			transit[currency] += balance
		}
		crossShard.Add(state)
		unsettled += len(state.Settling(endOfTime)) + len(state.Unfinished(endOfTime))
		counts := state.Counts()
		_, err := fmt.Fprintf(w,
			"shard %d: %d slots, %d accounts, %d records, %d postings, %d keys; state %x\n",
			shard, state.Position().Slot, counts.Accounts, counts.Records, counts.Postings,
			counts.Keys, sharedlog.Sum(state.Snapshot()))
		return err
	})
	if err != nil {
		return err
	}
	if err := crossShard.Check(); err != nil {
		return err
	}
	for currency, balance := range transit {
		if balance != 0 && unsettled == 0 {
			return fmt.Errorf("pay: the transit accounts hold %d %v, "+
				"but no transfer between shards is in progress", balance, currency)
		}
	}
	_, err = fmt.Fprintln(w, "valid")
	return err
}

// Export replays the logs and writes every event to w as one line of CloudEvents JSON. Events are
// ordered by shard and then by their position in the log.
func Export(ctx context.Context, config Config, w io.Writer) error {
	return replayShards(ctx, config, func(shard int, state *ledger.State) error {
		out := bufio.NewWriter(w)
		for i := range state.LastEvent() {
			// Flush reports the first write error.
			out.Write(encodeEvent(shard, state.Event(i+1)).Body)
			out.WriteByte('\n')
		}
		return out.Flush()
	})
}

// A visitFunc receives the final state of a shard whose log has been replayed.
type visitFunc func(shard int, state *ledger.State) error

// replayShards calls replayShard for each shard in turn. It uses the stored number of shards,
// whatever config.Shards is. It fails if the store has no ledger.
func replayShards(ctx context.Context, config Config, visit visitFunc) error {
	s, err := store.Open(config.Store, config.Dir, "pay")
	if err != nil {
		return fmt.Errorf("STORE: %w", err)
	}
	exists, err := s.Exists(ctx)
	if err != nil {
		return err
	}
	if !exists {
		return fmt.Errorf("there is no ledger for DATA_DIR=%s and this STORE; "+
			"set both to the values that pay runs with", config.Dir)
	}
	stored, err := s.Setting(ctx, "shards", strconv.Itoa(config.Shards))
	if err != nil {
		return fmt.Errorf("pay: %w", err)
	}
	shards, err := strconv.Atoi(stored)
	if err != nil || shards < 1 || shards > MaxShards {
		return fmt.Errorf("pay: the stored number of shards is %q, want 1 to %d", stored, MaxShards)
	}
	for shard := range shards {
		if err := replayShard(ctx, s, shard, shards, visit); err != nil {
			return fmt.Errorf("pay: shard %d: %w", shard, err)
		}
	}
	return nil
}

// replayShard applies a shard's log from the first slot and calls visit with the final state. It
// fails if the hash chain is broken, or if the stored snapshot differs from the replayed state.
func replayShard(ctx context.Context, s *store.Store, shard, shards int, visit visitFunc) error {
	engine, _, err := s.Log(ctx, logName(shard))
	if err != nil {
		return err
	}
	defer engine.Close()
	snapshot, err := loadSnapshot(ctx, engine)
	if err != nil {
		return err
	}
	state := ledger.NewState(shard, shards)
	replica := sharedlog.NewReplica(ledger.Machine{State: state},
		sharedlog.Config{BatchBytesMax: live.LargeBatchBytes, BatchRequestsMax: 1})
	for {
		op := replica.Next(0)
		data, err := engine.Get(ctx, op.Slot)
		if errors.Is(err, sharedlog.ErrAbsent) {
			break
		}
		if err != nil {
			return err
		}
		if err := replica.Got(data); err != nil {
			return err
		}
		atSnapshot := snapshot != nil && snapshot.Slot == op.Slot
		if atSnapshot && sharedlog.Sum(state.Snapshot()) != snapshot.StateHash() {
			return fmt.Errorf("the snapshot at slot %d does not match the state "+
				"replayed from the log", snapshot.Slot)
		}
	}
	if snapshot != nil && snapshot.Slot > replica.Last().Slot {
		return fmt.Errorf("the log ends at slot %d, before its snapshot at slot %d",
			replica.Last().Slot, snapshot.Slot)
	}
	return visit(shard, state)
}

// loadSnapshot returns the log's stored snapshot, or nil if it has none.
func loadSnapshot(ctx context.Context, engine live.Engine) (*sharedlog.Snapshot, error) {
	data, err := engine.(live.SnapshotStore).LoadSnapshot(ctx)
	if errors.Is(err, sharedlog.ErrAbsent) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return sharedlog.DecodeSnapshot(data)
}
