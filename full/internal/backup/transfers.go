package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

func isLedgerShard(log string) bool { return strings.HasPrefix(log, ledgerService+"/shard-") }

// A shardComparison finds out whether a live shard of the ledger has a transfer that the backup
// lacks. Each slot has the hash of the previous one, so only the last transfer's slot is compared.
type shardComparison struct {
	live, backup logEnd
	transferSlot uint64 // 0 if there is no transfer, or once the backup has shown it
	transferHash sharedlog.Hash
}

func (c *shardComparison) addLive(slot uint64, data []byte) {
	batch, err := sharedlog.DecodeBatch(data)
	if err != nil {
		return
	}
	c.live.add(batch)
	for _, command := range batch.Commands {
		if mayMoveMoney(command.Data) {
			c.transferSlot, c.transferHash = slot, sharedlog.Sum(data)
			break
		}
	}
}

func (c *shardComparison) addBackup(slot uint64, data []byte) {
	batch, err := sharedlog.DecodeBatch(data)
	if err != nil {
		return
	}
	c.backup.add(batch)
	if slot == c.transferSlot && sharedlog.Sum(data) == c.transferHash {
		c.transferSlot = 0
	}
}

// mayMoveMoney returns false for the commands that pay writes by itself after a start, and for those
// that only open or change an account. The gateway does not contain pay's code, so this repeats the
// start of ledger.Request.Append. A test compares the two.
func mayMoveMoney(command []byte) bool {
	const hasKey, hasBy, hasOriginal = 1 << 0, 1 << 1, 1 << 25
	const openAccount, changeAccount = 1, 2
	const expire, decide, finish, retire, advanceFeed = 10, 13, 14, 17, 18
	r := wire.NewReader(command)
	count, bits := r.Uvarint(), r.Uvarint()
	if bits&hasKey != 0 {
		r.Next(16)
	}
	if bits&hasBy != 0 {
		r.Bytes()
	}
	if bits&hasOriginal != 0 {
		r.Next(8)
	}
	switch r.Byte() {
	case expire, decide, finish, retire, advanceFeed:
		return false
	case openAccount, changeAccount:
		return count > 1 // A client's batch can continue with a transfer.
	}
	return true
}

// findLaterTransfers describes both sides if the ledger has a transfer that the backup lacks. It
// returns "" if it has none, or if it is damaged and needs this backup to start at all.
func (r *repairRun) findLaterTransfers() string {
	var liveEnd, backupEnd int64
	var hasTransfer, isDamaged, isNewLog bool
	for _, log := range r.ledgerShards() {
		hasTransfer = hasTransfer || log.shard.transferSlot != 0
		isDamaged = isDamaged || log.repair.Damage() != nil
		isNewLog = isNewLog || log.repair.IsNewLog()
		liveEnd, backupEnd = max(liveEnd, log.shard.live.time), max(backupEnd, log.shard.backup.time)
	}
	for _, history := range r.histories[ledgerService] {
		log := r.logs[ledgerService+"/"+history.log]
		isDamaged = isDamaged || log == nil || log.repair.Tail() < history.slot
	}
	if isDamaged { // The damage can hide its transfers, and the backup of another log has none of them.
		hasTransfer = isNewLog
	}
	if !hasTransfer {
		return ""
	}
	return fmt.Sprintf("the ledger has transfers that the backup lacks. Its last readable entry is "+
		"from %s, and the backup's from %s", formatTime(liveEnd), formatTime(backupEnd))
}

func (r *repairRun) ledgerShards() []*liveLog {
	logs := slices.Collect(maps.Values(r.logs))
	return slices.DeleteFunc(logs, func(log *liveLog) bool { return !isLedgerShard(log.name) })
}

// divergedLedger follows the result of findLaterTransfers if the ledger also lacks part of the backup.
const divergedLedger = ". Either this is the wrong backup, or the ledger lost data and was used again. " +
	`See "Two histories" in docs/operate-backups.md`
