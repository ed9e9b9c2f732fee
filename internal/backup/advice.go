package backup

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"dongne/internal/sharedlog/filelog"
)

// advise returns one line for each service that has one of the failed logs.
func (r *repairRun) advise(failed map[string]error) string {
	lines := map[string]string{}
	for log := range failed {
		service, _, _ := strings.Cut(log, "/")
		lines[service] = "  " + service + ": " + r.adviseService(service, failed)
	}
	return strings.Join(slices.Sorted(maps.Values(lines)), "\n")
}

// adviseService returns the remedy that loses the least for a service that has a failed log.
func (r *repairRun) adviseService(service string, failed map[string]error) string {
	if r.isShared {
		return `see "Restore with a shared store" in docs/operate-stores.md`
	}
	replace := "run restore -replace " + service + ". That loses its changes since the backup"
	condition := conditionToReplace(service, failed)
	if condition != "" {
		replace = "this may be the wrong backup. Only if " + condition + ", " + replace
	}

	if service == ledgerService {
		laterTransfers := r.findLaterTransfers()
		switch {
		case !slices.ContainsFunc(slices.Collect(maps.Keys(failed)), isLedgerShard):
			return "keep the ledger. Delete its directory webhooks, and register the webhooks again"
		case len(r.ledgerShards()) == 1 && errors.Is(failed["pay/shard-0"], errLostEnd):
			return `keep the rest of the ledger, as in "Damaged logs" in docs/operate-backups.md`
		case laterTransfers != "":
			return laterTransfers + divergedLedger
		}
	}
	// A new log of notifications is the sign of a chat that has started without its messages.
	hasMessages := r.logs["chat/log"] != nil && failed["chat/log"] == nil && condition == ""
	if service == "chat" && hasMessages {
		switch {
		case failed["chat/notify"] != nil: // That log has the key for Web Push.
			return "keep the messages. Delete its directories notify and notify-webhooks, register " +
				"the webhooks again, and create a new backup. Users must turn notifications off and on"
		case failed["chat/notify-webhooks"] != nil:
			return "keep the messages. Delete its directory notify-webhooks, register the webhooks " +
				"again, and create a new backup"
		}
	}
	return replace
}

// conditionToReplace returns what must be true before a backup replaces a service, if the backup
// may be from another installation. Its users could then log in here, and spend our users' money.
// It returns "" if no failed log of the service suggests that.
func conditionToReplace(service string, failed map[string]error) (condition string) {
	for log, err := range failed {
		switch {
		case !strings.HasPrefix(log, service+"/"):
		case errors.Is(err, filelog.ErrOtherLog):
			return "it is from this installation"
		case errors.Is(err, filelog.ErrNewLog):
			condition = service + " has started without its data"
		}
	}
	return condition
}
