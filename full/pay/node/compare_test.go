package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// A comparison has what a node has logged about its shards.
type comparison struct {
	errorsByShard map[int]int
	isDone        bool
	done          chan struct{}
}

// Write receives one log line.
func (c *comparison) Write(text []byte) (int, error) {
	var line struct {
		Level, Msg string
		Shard      int
	}
	err := json.Unmarshal(text, &line)
	if line.Level == "ERROR" && strings.HasPrefix(line.Msg, "the shards disagree") {
		c.errorsByShard[line.Shard]++
	}
	if line.Msg == "shards compared" {
		c.isDone = true
		close(c.done)
	}
	return len(text), err
}

// startComparison starts the node. Read the result only after done is closed, or after a stop.
func (c *client) startComparison() *comparison {
	c.t.Helper()
	result := &comparison{errorsByShard: map[int]int{}, done: make(chan struct{})}
	c.config.Logger = slog.New(slog.NewJSONHandler(result, nil))
	c.start()
	c.config.Logger = slog.New(slog.DiscardHandler)
	return result
}

// startAndCompare starts the node, and reports whether it finds that its shards disagree.
func (c *client) startAndCompare() (disagree bool) {
	c.t.Helper()
	result := c.startComparison()
	<-result.done
	for shard, count := range result.errorsByShard {
		if count > 1 {
			c.t.Errorf("the node logged %d errors for shard %d, want at most one", count, shard)
		}
	}
	disagree = len(result.errorsByShard) > 0
	c.wantGauge(disagree)
	return disagree
}

func (c *client) wantGauge(disagree bool) {
	c.t.Helper()
	want := "\npay_shards_disagree 0\n"
	if disagree {
		want = "\npay_shards_disagree 1\n"
	}
	var metrics strings.Builder
	c.Metrics(&metrics)
	if !strings.Contains(metrics.String(), want) {
		c.t.Errorf("the metrics lack %q:\n%s", want, &metrics)
	}
}

// accountIn returns an account ID that belongs to a shard.
func accountIn(shard, shards int) string {
	for n := 0; ; n++ {
		if id := fmt.Sprint("user", n); ledger.ShardOf(id, shards) == shard {
			return id
		}
	}
}

// openInEachShard opens one account in each shard, which may be overdrawn.
func (c *client) openInEachShard() (accounts []string) {
	for shard := range c.config.Shards {
		accounts = append(accounts, accountIn(shard, c.config.Shards))
		c.openAccount(accounts[shard], ledger.Settings{Overdraft: true})
	}
	return accounts
}

// copyLogs stops the node, and returns a copy of its directory without the history files.
func (c *client) copyLogs() (dir string) {
	c.stop()
	must(c.t, os.RemoveAll(historyDir(c.config)))
	dir = c.t.TempDir()
	must(c.t, os.CopyFS(dir, os.DirFS(c.config.Dir)))
	return dir
}

func TestEveryStartReportsALostHalf(t *testing.T) {
	for lost, role := range []string{"the payer's shard", "the payee's shard"} {
		t.Run(role, func(t *testing.T) {
			c := openNode(t, config(t.TempDir(), 2))
			accounts := c.openInEachShard()
			pay := func() {
				for range 3 {
					c.do(moveRequest(accounts[0], accounts[1], 10))
				}
			}
			early := c.copyLogs()
			c.start()
			pay()
			c.copyLogs()
			name := fmt.Sprint("shard-", lost)
			replaceDir(t, filepath.Join(c.config.Dir, name), filepath.Join(early, name))

			for start := range 2 { // The new transfers reuse the lost record numbers.
				if !c.startAndCompare() {
					t.Errorf("start %d did not report the loss", start+1)
				}
				pay()
				c.stop()
			}
		})
	}
}

// Each shard is taken from a random one of several copies. The start must agree with Verify, which
// compares all states of each transfer.
func TestStartAgreesWithVerify(t *testing.T) {
	const shards = 3
	for _, seed := range testsize.Seeds(t, 1, 16) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := openNode(t, config(t.TempDir(), shards))
		accounts := append(c.openInEachShard(), "nobody") // A transfer to that one is aborted.
		copies := []string{c.copyLogs()}
		for range 3 {
			c.start()
			for range 2 {
				from, to := accounts[random.IntN(shards)], accounts[random.IntN(shards+1)]
				c.do(moveRequest(from, to, 10))
			}
			copies = append(copies, c.copyLogs())
		}
		for range 8 {
			must(t, os.RemoveAll(historyDir(c.config)))
			for shard := range shards {
				name, source := fmt.Sprint("shard-", shard), copies[random.IntN(len(copies))]
				replaceDir(t, filepath.Join(c.config.Dir, name), filepath.Join(source, name))
			}
			err := node.Verify(t.Context(), c.config, io.Discard)
			// A lost transfer that the other shard has rejected has moved no money.
			isHarmless := strings.HasSuffix(fmt.Sprint(err), "has rejected it")
			if got := c.startAndCompare(); got != (err != nil) && !isHarmless {
				t.Errorf("seed %d: the shards disagree = %v, but Verify = %v", seed, got, err)
			}
			c.stop()
		}
	}
}

// A crash can stop a transfer after any of its steps, and the next start finishes it.
func TestUnfinishedTransferIsNoLoss(t *testing.T) {
	for steps := 1; steps <= 3; steps++ {
		c := openNode(t, config(t.TempDir(), 2))
		accounts := c.openInEachShard()
		c.StopLoops()
		c.RunFirstSteps(t, withKey(moveRequest(accounts[0], accounts[1], 10), "pay"), steps)
		c.stop()
		if c.startAndCompare() {
			t.Errorf("after %d steps of a transfer, the shards disagree", steps)
		}
		c.stop()
	}
}

// WebhooksPrivate is false, so nothing is delivered to a stored webhook.
func TestStoredShardsAgree(t *testing.T) {
	archives, _ := filepath.Glob("../testdata/*.tar.gz") // the pattern is valid
	if len(archives) == 0 {
		t.Fatal("found no released ledgers")
	}
	for _, archive := range archives {
		c := &client{t: t, config: config(servetest.Stored(t, archive), 2)}
		if c.startAndCompare() {
			t.Errorf("the shards in %s disagree", archive)
		}
		c.stop()
	}
}

func TestOneShardIsNotCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &client{t: t, config: config(t.TempDir(), 1)}
		result := c.startComparison()
		synctest.Wait()
		c.wantGauge(false)
		c.stop()
		if result.isDone {
			t.Error("the node has compared its only shard")
		}
	})
}

func TestStopEndsTheComparison(t *testing.T) {
	c := openNode(t, config(t.TempDir(), 2))
	accounts := c.openInEachShard()
	c.do(moveRequest(accounts[0], accounts[1], 10))
	c.stop()
	result := c.startComparison()
	<-result.done
	result.isDone = false
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c.CompareShards(ctx)
	c.stop()
	if result.isDone {
		t.Error("a canceled comparison has continued")
	}

	for range 5 { // The race detector checks these stops.
		c.start()
		c.stop()
	}
}

var comparedTransfers = flag.Int("transfers", 100_000, "number of transfers in BenchmarkCompareShards")

// BenchmarkCompareShards measures the check of four shards, with transfers between random accounts.
func BenchmarkCompareShards(b *testing.B) {
	const accounts, batchSize = 1000, 1000
	c := openNode(b, config(b.TempDir(), 4))
	for n := range accounts {
		c.openAccount(fmt.Sprint("user", n), ledger.Settings{Overdraft: true})
	}
	random := rand.New(rand.NewPCG(1, 2))
	for sent := 0; sent < *comparedTransfers; sent += batchSize {
		var batch []ledger.Request
		for n := range batchSize {
			from := random.IntN(accounts)
			to := (from + 1 + random.IntN(accounts-1)) % accounts
			request := moveRequest(fmt.Sprint("user", from), fmt.Sprint("user", to), 1)
			batch = append(batch, withKey(request, sent+n))
		}
		_, errs := c.Batch(b.Context(), batch)
		must(b, errors.Join(errs...))
	}
	c.stop()
	c.start()
	defer c.stop()
	c.StopLoops()
	for b.Loop() {
		c.CompareShards(b.Context())
	}
	c.wantGauge(false)
}
