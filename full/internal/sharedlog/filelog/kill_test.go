//go:build system

package filelog_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testsize"
)

const (
	writerEnv     = "DONGNE_FILELOG_WRITER"
	writerKindEnv = "DONGNE_FILELOG_WRITER_KIND"
)

// TestKilledWriter repeatedly kills a process while it writes. The log must then have all
// acknowledged slots and at most one more, which must be complete. While the process runs, no other
// process can open the log. The test runs twice as many rounds as DONGNE_KILLS (default 1).
func TestKilledWriter(t *testing.T) {
	rounds := 2 * testsize.Kills(t)
	must(t, killRounds(t, rounds, "correct"))
}

// The test must catch a mutant writer that acknowledges slots before it writes them.
func TestKilledWriterCatchesEarlyAck(t *testing.T) {
	if killRounds(t, 10, "early-ack") == nil {
		t.Error("killRounds() found no violation for a writer that acknowledges too early")
	}
}

// killRounds starts and kills a writer the given number of times, and returns the first violation.
func killRounds(t *testing.T, rounds int, kind string) error {
	var slots uint64
	dir := t.TempDir()
	rng := rand.New(rand.NewPCG(1, 9))
	for round := range rounds {
		tail := killWriter(t, dir, kind, slots, rng.IntN(200))
		log, report := open(t, dir, writerOptions)
		if log.Tail() < tail || log.Tail() > tail+1 {
			return fmt.Errorf("round %d: the writer acknowledged slot %d, the tail is %d (%v)",
				round, tail, log.Tail(), report)
		}
		for slot := slots + 1; slot <= log.Tail(); slot++ {
			if data, err := log.Get(t.Context(), slot); err != nil || !bytes.Equal(data, slotData(slot)) {
				return fmt.Errorf("round %d: Get(%d): %v", round, slot, err)
			}
		}
		slots = log.Tail()
		log.Close()
	}
	return nil
}

var writerOptions = filelog.Options{SegmentBytes: 1 << 18}

// TestMain runs the writer process instead of the tests if writerEnv is set.
func TestMain(m *testing.M) {
	if dir := os.Getenv(writerEnv); dir != "" {
		writeUntilKilled(dir, os.Getenv(writerKindEnv))
	}
	os.Exit(m.Run())
}

// writeUntilKilled appends slots and prints the number of each once it is acknowledged.
func writeUntilKilled(dir, kind string) {
	log, _, err := filelog.Open(dir, writerOptions)
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	for slot := log.Tail() + 1; ; slot++ {
		if kind == "early-ack" {
			fmt.Println(slot)
			// The mutant writes its slots only after acknowledging every 50th.
			if slot%50 > 0 {
				continue
			}
		}
		for next := log.Tail() + 1; next <= slot; next++ {
			outcome, err := log.Create(context.Background(), next, slotData(next))
			if outcome != sharedlog.Created {
				fmt.Println(outcome, err)
				os.Exit(1)
			}
		}
		if kind != "early-ack" {
			fmt.Println(slot)
		}
	}
}

// killWriter starts a writer process on a log with the given tail, and kills it once it has
// acknowledged acks+1 slots. It returns the last acknowledged slot.
func killWriter(t *testing.T, dir, kind string, tail uint64, acks int) uint64 {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), writerEnv+"="+dir, writerKindEnv+"="+kind)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewScanner(out)
	for i := 0; lines.Scan(); i++ {
		slot, err := strconv.ParseUint(lines.Text(), 10, 64)
		if err != nil || slot != tail+1 {
			cmd.Process.Kill()
			t.Fatalf("the writer printed %q after slot %d, want the next slot number", lines.Text(), tail)
		}
		tail = slot
		if i == 0 {
			_, _, err := filelog.Open(dir, writerOptions)
			if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("process %d", cmd.Process.Pid)) {
				t.Errorf("Open() while process %d has the log open = %v, "+
					"want an error with that process ID", cmd.Process.Pid, err)
			}
		}
		if i == acks {
			cmd.Process.Kill()
		}
	}
	io.Copy(io.Discard, out)
	cmd.Wait()
	return tail
}
