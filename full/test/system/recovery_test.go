//go:build system

package system

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

const (
	sectorBytes = 512
	ledgerFile  = "data/pay/shard-0/00000000000000000001.log"
)

// These are the differences from intactTown after a service is restored and corrected.
var (
	afterAuth   = townFacts{"dana logs in": "false", "root has the new password": "false"}
	afterMarket = townFacts{"bike": "deleted", "sofa": "deleted", "kettle": "listing-unknown"}
	// Bea has the money for the three later purchases back, and sam owes the bike's price.
	afterPay = townFacts{"acct_bea:KRW": "160000", "receivable:sam": "30000", "bike": "reserved"}
	// If pay and the market are both restored, no service knows of the later purchases.
	afterBoth = townFacts{"bike": "on_sale", "sofa": "on_sale", "kettle": "listing-unknown"}
)

// A recovery is an operator who follows docs/operate-backups.md in a stopped town.
type recovery struct {
	*town
	shell *operatorShell
	page  manual
	// newSector is the first sector of the ledger that is entirely newer than the backup.
	newSector int
}

// TestRecovery damages a town, and runs the commands of docs/operate-backups.md. Each case happens
// twice in a row, first in bash and then in zsh.
func TestRecovery(t *testing.T) {
	page := readManual(t, "docs/operate-backups.md", "Keep and test backups", "Repair", "Restore",
		"Restore one service", "Before users return", "Correct the users",
		"Correct the ledger", "Remove the sold items")
	original := newTown(t)
	original.start()
	original.fillBeforeBackup()
	backup := &servetest.Process{Binary: original.binary, Dir: original.dir}
	hash := strings.TrimSpace(backup.MustRun(t, "backup", "monday.backup"))
	newSector := original.lastSector() + 1
	original.fillAfterBackup()
	original.gateway.stop()

	for name, follow := range map[string]func(*recovery){
		"repair":               (*recovery).repair,
		"auth":                 (*recovery).restoreAuth,
		"auth, undone":         (*recovery).undoRestoreOfAuth,
		"pay":                  (*recovery).restorePay,
		"market":               (*recovery).restoreMarket,
		"everything but pay":   (*recovery).restoreAroundLedger,
		"everything":           (*recovery).restoreEverything,
		"everything, new disk": (*recovery).restoreLostDisk,
	} {
		t.Run(name, func(t *testing.T) {
			w := *original
			w.t, w.dir = t, t.TempDir()
			(&servetest.Process{Binary: "cp"}).MustRun(t, "-a", original.dir+"/.", w.dir)
			for _, shellName := range []string{"bash", "zsh"} {
				shell := w.openShell(shellName)
				shell.values[exampleHash] = hash
				shell.values[exampleTransfer] = w.payments["table"]
				follow(&recovery{&w, shell, page, newSector})
			}
		})
	}
}

func (r *recovery) repair() {
	r.shell.run(r.page["Keep and test backups"]...)
	r.shell.run("DATA_DIR=backup-test/pay pay verify && rm -r backup-test")
	r.zeroSector(r.path(ledgerFile), 1)
	r.shell.wantFailure("dongne backup damaged.backup")
	r.shell.run(r.page["Repair"]...)
	r.start()
	r.want(intactTown)
	r.wantNothingTwice()
	r.finish()
}

func (r *recovery) restoreAuth() {
	r.damage("auth")
	r.restoreOne("auth")
	r.startPrivately()
	r.shell.wantFailure(r.replaceCommand("auth")) // It is running.
	r.want(intactTown.with(afterAuth, townFacts{"cy logs in": "true", "chair": "on_sale"}))
	r.shell.run(r.page["Correct the users"]...)
	r.want(intactTown.with(afterAuth))
	r.wantNothingTwice()

	r.signUp("dana") // a stranger
	r.as("dana").Get("/pay/accounts/" + r.danasWallet).Want(404)
	r.finish()
}

func (r *recovery) undoRestoreOfAuth() {
	r.shell.run("rm -f tuesday.backup; dongne backup tuesday.backup")
	r.restoreOne("auth")
	undoReplace(r.t, r.shell, "auth")
	r.start()
	r.want(intactTown)
	r.finish()
}

func (r *recovery) restorePay() {
	r.zeroSector(r.path(ledgerFile), r.newSector)
	r.shell.wantFailure(r.page["Repair"][0])
	r.restoreOne("pay")
	r.startPrivately()
	r.as("root").Post("/desk/cases/1/actions/refund", `{}`).Want(200) // moves no money
	r.shell.run(r.page["Correct the ledger"]...)
	r.shell.run(r.page["Correct the ledger"]...) // the keys make this harmless
	r.want(intactTown.with(afterPay))
	r.wantNothingTwice()
	r.finish()
}

func (r *recovery) restoreMarket() {
	r.damage("market")
	r.restoreOne("market")
	r.startPrivately()
	r.as("eve").Get(r.listings["bike"]).WantText(`"status":"on_sale"`)
	r.shell.run("GOOD=$TOKEN TOKEN=expired")
	for _, command := range r.page["Remove the sold items"] {
		r.shell.wantFailure(command)
	}
	r.shell.run("TOKEN=$GOOD")
	r.shell.run(r.page["Remove the sold items"]...)
	r.as("sam").Get(r.listings["lamp"]).WantText(`"status":"sold"`) // The backup has this sale.
	r.want(intactTown.with(afterMarket))
	r.wantNothingTwice()
	r.settleInPay()
	r.finish()
}

// settleInPay checks that an escrow whose purchase the market has lost can still pay the seller. It
// then returns to the previous balances, with a new escrow for the same listing.
func (r *recovery) settleInPay() {
	query := "/pay/transfers?status=held&reference=" + filepath.Base(r.listings["sofa"])
	held := servetest.Decode[struct{ Items []struct{ ID string } }](r.as("bea").Get(query).Want(200))
	if len(held.Items) != 1 {
		r.t.Fatalf("pay holds %v for the sofa, want one escrow", held.Items)
	}
	escrow := "/pay/transfers/" + held.Items[0].ID
	r.as("bea").Post(escrow+"/capture", `{}`).Want(201)
	r.want(intactTown.with(afterMarket, townFacts{"acct_sam:KRW": "40000"}))

	r.as("sam").Post(escrow+"/refund", `{}`).Want(201)
	r.as("bea").Post("/pay/transfers", map[string]any{
		"from": "acct_bea:KRW", "to": "acct_sam:KRW", "escrow": true,
		"amount":    map[string]string{"amount": "40000", "currency": "KRW"},
		"reference": filepath.Base(r.listings["sofa"]),
	}).Want(201)
}

func (r *recovery) restoreAroundLedger() {
	r.damage("auth")
	r.damage("market")
	r.shell.wantFailure(r.replaceCommand("pay"))
	r.restoreOne("auth")
	r.restoreOne("market")
	r.startPrivately()
	r.shell.run(slices.Concat(r.page["Correct the users"], r.page["Remove the sold items"])...)
	r.want(intactTown.with(afterAuth, afterMarket))
	r.wantNothingTwice()
	r.finish()
}

func (r *recovery) restoreEverything() {
	r.damage("auth")
	r.zeroSector(r.path(ledgerFile), r.newSector)
	for service := range strings.FieldsSeq("auth chat desk gateway geo logs market pay photos search") {
		r.restoreOne(service)
	}
	r.correctEverything()
}

func (r *recovery) restoreLostDisk() {
	testcheck.NoError(r.t, os.RemoveAll(r.path("data")))
	r.shell.run(r.page["Restore"]...)
	r.correctEverything()
}

func (r *recovery) correctEverything() {
	r.startPrivately()
	r.shell.run(slices.Concat(r.page["Correct the users"], r.page["Correct the ledger"])...)
	r.want(intactTown.with(afterAuth, afterPay, afterBoth))
	r.finish()
}

func (r *recovery) replaceCommand(service string) string {
	return strings.ReplaceAll(r.page["Restore one service"][0], "auth", service)
}

func (r *recovery) restoreOne(service string) {
	r.t.Helper()
	r.shell.run(r.replaceCommand(service) + " 2> restore.out")
	if service == "market" {
		_, rest, _ := strings.Cut(readFile(r.t, r.path("restore.out")), "changes after ")
		r.shell.values[exampleTime], _, _ = strings.Cut(rest, "\n")
	}
}

// startPrivately follows "Before users return". The gateway runs in the checkout, because only
// there does it start the examples.
func (r *recovery) startPrivately() {
	r.t.Helper()
	commands := r.page["Before users return"]
	settings, ok := strings.CutSuffix(r.shell.localize(commands[0]), " dongne")
	if !ok {
		r.t.Fatalf("%q does not start the gateway", commands[0])
	}
	r.start(strings.Fields(settings)...)
	r.shell.values[exampleGateway] = r.client.URL
	r.shell.run("TOKEN=" + r.tokens["root"])
	r.shell.run(commands[1:]...)
}

// finish stops the town, and checks that no damaged file is left to fail the next backup.
func (r *recovery) finish() {
	r.t.Helper()
	r.gateway.stop()
	r.shell.run("dongne backup - > /dev/null")
}

// damage zeroes the first sector of each segment and snapshot of a service.
func (r *recovery) damage(service string) {
	r.t.Helper()
	files, _ := filepath.Glob(r.path("data/" + service + "/*/0*")) // the pattern is valid
	for _, file := range files {
		r.zeroSector(file, 0)
	}
	r.shell.wantFailure("dongne backup damaged.backup")
}

func (w *town) zeroSector(path string, sector int) {
	w.t.Helper()
	data := []byte(readFile(w.t, path))
	start := sector * sectorBytes
	clear(data[start:min(start+sectorBytes, len(data))])
	testcheck.NoError(w.t, os.WriteFile(path, data, 0o600))
}

// lastSector returns the last sector of the ledger that has data.
func (w *town) lastSector() int {
	used := bytes.TrimRight([]byte(readFile(w.t, w.path(ledgerFile))), "\x00")
	return (len(used) - 1) / sectorBytes
}
