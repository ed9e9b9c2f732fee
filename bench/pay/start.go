package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/wait"
)

const (
	// sharedCheckpoints is the prefix of the etcd keys under which pay shares checkpoints with its
	// other processes (see package snapshots).
	sharedCheckpoints      = "dongne/pay/shard-0/checkpoints/"
	checkpointPollInterval = 50 * time.Millisecond
)

// measureStarts stores many transfers in etcd. It then starts pay on that etcd in three ways, and
// prints the time and memory that each start takes.
func (inst installation) measureStarts(ctx context.Context) error {
	if skipReason := proc.SkipReason("etcd", "etcd-server"); skipReason != "" {
		inst.NoteSkipped("startup with etcd: %s", skipReason)
		return nil
	}
	etcd, err := startEtcd(ctx, inst.Dir)
	if err != nil {
		return err
	}
	defer etcd.Stop()
	inst.etcdAddr = etcd.Addr
	if err := inst.open(ctx, "start", min(inst.accounts, 10_000)); err != nil {
		return err
	}
	defer inst.stop()
	inst.Step("creating %s transfers in etcd", report.FormatCount(inst.etcdTransfers))
	if err := inst.postTransfers(ctx, inst.etcdTransfers); err != nil {
		return err
	}
	if err := inst.refreshSharedCheckpoint(ctx); err != nil {
		return err
	}

	for i, from := range []string{"its own checkpoint", "another process's checkpoint", "the full log"} {
		inst.pay.Kill() // unlike Stop, this saves no checkpoint
		// The second and third starts use an empty data directory, which has no checkpoint.
		if i > 0 {
			inst.dir = filepath.Join(inst.Dir, fmt.Sprint("empty", i))
		}
		// For the third start, delete the shared checkpoint too, so that pay has to read the full
		// log.
		if i == 2 {
			if err := etcdPrefix(sharedCheckpoints).delete(ctx, inst.etcdAddr); err != nil {
				return err
			}
		}
		if err := inst.printStart(ctx, from); err != nil {
			return err
		}
	}
	return nil
}

func (inst *installation) printStart(ctx context.Context, from string) error {
	elapsed, err := inst.start(ctx)
	if err != nil {
		return err
	}
	cpu, err := inst.pay.CPU()
	if err != nil {
		return err
	}
	memory, err := inst.pay.AnonymousMemory()
	if err != nil {
		return err
	}
	fmt.Fprintf(inst.Out, "%s transfers in etcd, starting from %s: "+
		"ready after %.2f s (%.2f s of CPU), with an RssAnon of %s MiB\n",
		report.FormatCount(int(inst.tally.acked.Load())), from, elapsed.Seconds(), cpu.Seconds(),
		report.FormatCount(memory/mebibyte))
	return inst.checkLedger(ctx)
}

// refreshSharedCheckpoint replaces the shared checkpoint with a recent one. The pay service
// normally replaces it only every 10 minutes. This function therefore deletes the checkpoint, and
// adds transfers until pay has saved and uploaded the next one.
func (inst *installation) refreshSharedCheckpoint(ctx context.Context) error {
	if err := inst.pay.Terminate(ctx); err != nil { // so that no upload is in progress
		return err
	}
	if err := etcdPrefix(sharedCheckpoints).delete(ctx, inst.etcdAddr); err != nil {
		return err
	}
	if _, err := inst.start(ctx); err != nil {
		return err
	}
	for {
		heads, err := etcdPrefix(sharedCheckpoints+"head/").count(ctx, inst.etcdAddr)
		if err != nil || heads > 0 {
			return err
		}
		if err := inst.postTransfers(ctx, memoryBatchSize); err != nil {
			return err
		}
		if err := wait.Sleep(ctx, checkpointPollInterval); err != nil {
			return err
		}
	}
}
