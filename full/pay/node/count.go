package node

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"dongne/full/internal/backup"
	"dongne/full/pay/ledger"
)

// Counter implements backup.Counter. It counts the accounts and transfers in a backup by replaying
// one shard at a time. Counting log entries would be wrong, because they include rejected requests.
// Always call Summary, which deletes the temporary files.
type Counter struct {
	accounts, transfers int // totals of the shards that have been replayed

	shards  int
	logName string         // the name of the log that is being replayed
	ledger  *scratchLedger // the ledger that the log is replayed into, or nil
	replay  func(backup.Item) error
}

// Add implements backup.Counter.
func (c *Counter) Add(item backup.Item) error {
	err := c.add(item)
	if err != nil && c.ledger != nil {
		err = errors.Join(err, c.takeLedger().remove()) // free the space now, in case the disk is full
	}
	return err
}

// takeLedger returns c.ledger, which may be nil, and clears that field.
func (c *Counter) takeLedger() *scratchLedger {
	l := c.ledger
	c.ledger = nil
	c.logName = ""
	return l
}

func (c *Counter) add(item backup.Item) error {
	if item.Kind == backup.File && item.Name == "settings/shards" {
		text, err := item.Bytes()
		if err != nil {
			return err
		}
		c.shards, err = strconv.Atoi(string(text))
		return err
	}
	suffix, isShard := strings.CutPrefix(item.Name, "shard-")
	if item.Kind == backup.File || !isShard {
		return nil
	}
	if item.Name != c.logName {
		shardNumber, err := strconv.Atoi(suffix)
		if err != nil || shardNumber < 0 || shardNumber >= c.shards {
			return fmt.Errorf("%s is not one of the ledger's %d shards", item.Name, c.shards)
		}
		if err := c.finishShard(); err != nil {
			return err
		}
		c.ledger, err = openScratch(shardNumber, c.shards, 0, slog.New(slog.DiscardHandler))
		if err != nil {
			return err
		}
		c.logName = item.Name
		c.replay = backup.Replay(c.ledger)
	}
	return c.ledger.explain(c.replay(item))
}

// finishShard adds the counts of the shard that is being replayed to the totals, and deletes the
// shard's temporary files. It does nothing if no shard is being replayed.
func (c *Counter) finishShard() error {
	l := c.takeLedger()
	if l == nil {
		return nil
	}
	err := l.read(func(s *ledger.State) {
		accounts, transfers := s.Totals()
		c.accounts += accounts
		c.transfers += transfers
	})
	return errors.Join(err, l.remove())
}

// Summary implements backup.Counter.
func (c *Counter) Summary() (string, error) {
	if err := c.finishShard(); err != nil {
		return "", err
	}
	return backup.Count(c.accounts, "account") + ", " + backup.Count(c.transfers, "transfer"), nil
}
