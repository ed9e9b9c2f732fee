package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/wait"
)

const (
	sharedCheckpoints = "dongne/pay/shard-0/checkpoints/" // see package snapshots
	sharedPoll        = 50 * time.Millisecond
)

// measureStarts prints pay's startup time and memory on an etcd with many transfers.
func (h holder) measureStarts(ctx context.Context) error {
	if absent := proc.SkipReason("etcd", "etcd-server"); absent != "" {
		h.NoteSkipped("startup with etcd: %s", absent)
		return nil
	}
	etcd, err := startEtcd(ctx, h.Dir)
	if err != nil {
		return err
	}
	defer etcd.Stop()
	h.etcd = etcd.Addr
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{h.etcd}, DialTimeout: etcdDialTime})
	if err != nil {
		return err
	}
	defer client.Close()
	if err := h.open(ctx, "start", min(h.accounts, 10_000)); err != nil {
		return err
	}
	defer h.stop()
	h.Step("creating %s transfers in etcd", report.FormatCount(h.recovered))
	if err := h.transfer(ctx, h.recovered); err != nil {
		return err
	}
	if err := h.shareLatest(ctx, client); err != nil {
		return err
	}

	for i, from := range []string{"its own checkpoint", "another process's checkpoint", "the full log"} {
		h.pay.Kill() // it leaves the checkpoints as they are
		if i > 0 {
			h.dir = filepath.Join(h.Dir, fmt.Sprint("empty", i))
		}
		if i == 2 {
			if _, err := client.Delete(ctx, sharedCheckpoints, clientv3.WithPrefix()); err != nil {
				return err
			}
		}
		if err := h.printStart(ctx, from); err != nil {
			return err
		}
	}
	return nil
}

func (h *holder) printStart(ctx context.Context, from string) error {
	took, err := h.start(ctx)
	if err != nil {
		return err
	}
	cpu, err := h.pay.CPU()
	if err != nil {
		return err
	}
	memory, err := h.pay.AnonymousMemory()
	if err != nil {
		return err
	}
	fmt.Fprintf(h.Out, "%s transfers in etcd, starting from %s: "+
		"ready after %.2f s (%.2f s of CPU), with an RssAnon of %s MiB\n",
		report.FormatCount(int(h.t.acked.Load())), from, took.Seconds(), cpu.Seconds(),
		report.FormatCount(memory/mebibyte))
	return h.check(ctx)
}

// shareLatest replaces the shared checkpoint with a recent one, which pay by itself does only every 10
// minutes. It deletes the checkpoint, and adds transfers until pay has saved and uploaded the next.
func (h *holder) shareLatest(ctx context.Context, client *clientv3.Client) error {
	if err := h.pay.Terminate(ctx); err != nil { // so that no upload is in progress
		return err
	}
	if _, err := client.Delete(ctx, sharedCheckpoints, clientv3.WithPrefix()); err != nil {
		return err
	}
	if _, err := h.start(ctx); err != nil {
		return err
	}
	for {
		heads, err := client.Get(ctx, sharedCheckpoints+"head/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil || heads.Count > 0 {
			return err
		}
		if err := h.transfer(ctx, memoryItems); err != nil {
			return err
		}
		if err := wait.Sleep(ctx, sharedPoll); err != nil {
			return err
		}
	}
}
