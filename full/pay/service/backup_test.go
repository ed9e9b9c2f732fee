//go:build system

package service

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// TestBackupUnderLoad repeatedly backs up a ledger with four shards while it handles about 1,000
// writes per second. The balances in each restored backup must add up. The backup must also replay
// the responses to requests that were acknowledged before it started.
func TestBackupUnderLoad(t *testing.T) {
	proc := startProcess(t, 4)
	var acknowledged atomic.Int64
	var group sync.WaitGroup
	stop := make(chan struct{})
	newest := make([]atomic.Pointer[exchange], 64) // each client's latest acknowledged request
	for i := range newest {
		group.Go(func() {
			generator := &requestGenerator{name: fmt.Sprint("t", i), rng: rand.New(rand.NewPCG(1, uint64(i)))}
			for {
				request := generator.next()
				if !proc.send(request) {
					t.Errorf("%s %s got no definite response", request.path, request.body)
					return
				}
				generator.recordResponse(request)
				acknowledged.Add(1)
				newest[i].Store(request)
				select {
				case <-stop:
					return
				default:
				}
			}
		})
	}
	backups := make([]ledgerBackup, testsize.Fewer(10))
	for n := range backups {
		goal := acknowledged.Load() + 500
		testwait.Eventually(t, "more requests are acknowledged", func() bool { return acknowledged.Load() >= goal })
		b := &backups[n]
		for i := range newest {
			if request := newest[i].Load(); request != nil {
				b.acknowledged = append(b.acknowledged, *request)
			}
		}
		b.file = filepath.Join(t.TempDir(), "backup")
		b.hash = strings.TrimSpace(proc.MustRun(t, "backup", b.file))
	}
	close(stop)
	group.Wait()
	proc.Kill()
	for _, b := range backups {
		proc.Env = []string{"DEMO=true", "DATA_DIR=" + filepath.Join(t.TempDir(), "data"), "SHARDS=4"}
		proc.checkBackup(b)
	}
}

// A ledgerBackup is a backup file, and some requests that were acknowledged before the backup
// started.
type ledgerBackup struct {
	file, hash   string
	acknowledged []exchange
}

// checkBackup restores a backup, verifies it, and retries its acknowledged requests.
func (proc *payProcess) checkBackup(b ledgerBackup) {
	proc.t.Helper()
	proc.MustRun(proc.t, "restore", "-expect", b.hash, b.file)
	proc.verify()
	proc.start()
	defer proc.Kill()
	proc.wantShardsAgree()
	for i := range b.acknowledged {
		if !proc.send(&b.acknowledged[i]) {
			proc.t.Errorf("%s got no definite response from the restored ledger", b.acknowledged[i].path)
		}
	}
	balances := proc.settledBalances()
	if balances["cash"] != balances["a"]+balances["b"]+balances["c"]+balances["d"] {
		proc.t.Errorf("the balances are %v, want cash to equal the sum of the others", balances)
	}
}
