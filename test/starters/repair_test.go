//go:build system

package starters

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/testsize"
	"dongne/internal/testutil/testcheck"
)

const (
	liveLedger   = "data/live/pay/journal"
	backupLedger = "backup/pay/journal"
)

// TestShopRepairOfOneSector checks that repair returns the original data if the backup has the sector,
// and otherwise fails without a change. The backup can end inside a line, like one of a running shop.
func TestShopRepairOfOneSector(t *testing.T) {
	t.Parallel()
	s := newTradingShop(t, "bash")
	s.trade()
	original := s.read(liveLedger)
	lastRecord := strings.LastIndex(original[:len(original)-1], "\n") + 1
	limit := lastRecord / sectorBytes * sectorBytes
	repair := s.block("repair backup/")

	for _, seed := range testsize.Seeds(t, 8, 1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		s.shell = []string{"bash", "zsh"}[seed%2]
		backup := original[:2*sectorBytes+random.IntN(limit-2*sectorBytes)]
		end := strings.LastIndex(backup, "\n") + 1
		lastLine := strings.LastIndex(backup[:end-1], "\n") + 1
		s.write(backupLedger, backup)
		for _, offset := range []int{0, lastLine - 1, end - 1, end, random.IntN(limit)} {
			t.Logf("seed %d: %d bytes in the backup, damage at %d", seed, len(backup), offset)
			damaged := zeroed(original, offset)
			s.write(liveLedger, damaged)
			if damaged[lastLine:] != original[lastLine:] {
				s.wantFailure(repair, "does not have all", liveLedger)
				continue
			}
			_, copyName, _ := strings.Cut(strings.TrimSpace(s.run(repair)), " is ")
			if s.read(liveLedger) != original || s.read(copyName) != damaged {
				t.Fatalf("the journal is not the original, or %s is not the damaged one", copyName)
			}
		}
	}
}

// journalOf returns a journal with these records.
func journalOf(records ...string) (journal string) {
	for _, record := range records {
		journal += fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(record)), record)
	}
	return journal
}

func TestShopRepairRejectsWrongBackups(t *testing.T) {
	t.Parallel()
	other := newTradingShop(t, "bash")
	other.trade()

	s := newTradingShop(t, "bash")
	s.trade()
	undone := s.read(liveLedger)
	s.run(s.restoreCommand("pay"))
	s.follow(s.stepsFor("pay"), handwork{})
	s.stop()
	live := s.read(liveLedger)

	// Records without a time, such as a new wallet, can be equal in two histories.
	sameEnd := func(amount string) string {
		return live + journalOf(`{"amount":"`+amount+`"}`, `{"account":"acct_bo:KRW"}`)
	}
	s.write(liveLedger, zeroed(sameEnd("10000"), 0))
	for _, s.shell = range []string{"bash", "zsh"} {
		for _, c := range []struct{ backup, reason string }{
			{undone, "another history"},
			{sameEnd("80000"), "another history"},
			{other.read(backupLedger), "another history"},
			{s.read("backup/auth/journal"), "another history"},
			{"", "does not have all"},
			{"no line end", "does not have all"},
			{"some other file\n", "not a journal"},
			{zeroed(live, 0), "is damaged"},
			{sameEnd("10000") + journalOf("{}"), "does not have all"},
		} {
			s.write(backupLedger, c.backup)
			s.wantFailure(s.block("repair backup/"), c.reason, liveLedger)
		}
		s.wantFailure("repair backup "+liveLedger, "backup: ", liveLedger)
	}
}

func TestShopRepairKeepsTheFileAndEachCopy(t *testing.T) {
	o := newOperator(t, "bash", t.TempDir())
	backup := journalOf(`{"a":"`+strings.Repeat("x", sectorBytes)+`"}`, `{"b":2}`)
	original := backup + journalOf(`{"c":3}`) + "an interrupted wri"
	o.write(backupLedger, backup)
	o.write(liveLedger, original)
	before, err := os.Stat(filepath.Join(o.dir, liveLedger))
	testcheck.NoError(t, err)
	for range 2 {
		o.write(liveLedger, zeroed(original, 0))
		o.run(o.block("repair backup/"))
	}
	after, err := os.Stat(filepath.Join(o.dir, liveLedger))
	testcheck.NoError(t, err)
	copies := strings.Fields(o.run("ls data/live/pay/journal.*"))
	if o.read(liveLedger) != original || !os.SameFile(before, after) || len(copies) != 2 {
		t.Errorf("the journal is %q, with the copies %q; want the original in the same file, and two copies",
			o.read(liveLedger), copies)
	}
}
