// This file gives each feature of the shop a journal, and notices a journal that is lost.

package shop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"dongne/internal/gateway"
	"dongne/internal/journal"
)

var journalName = regexp.MustCompile(`^[a-z][a-z0-9_-]*$`) // Some disks ignore case.

// openFeatureJournal reads or creates DATA_DIR/NAME/journal, which BACKUP covers, and calls apply
// for each record. It fails if the name is invalid or in use, if the file is damaged, or if T has a
// field that would not be stored.
func openFeatureJournal[T any](
	g *gateway.Gateway, name string, apply func(T),
) (*journal.Journal[T], error) {
	if !journalName.MatchString(name) {
		return nil, fmt.Errorf("the journal's name %q must match %s", name, journalName)
	}
	if g.IsReserved(name) {
		return nil, fmt.Errorf("the journal's name %q is in use; choose another", name)
	}
	return journal.Open(g.Journals, filepath.Join(name, "journal"), apply)
}

// CheckJournals fails if a feature's journal is empty, while no feature has opened another one that
// has records. A renamed journal looks like that, and its feature would start without its data.
func CheckJournals(g *gateway.Gateway) error {
	entries, err := os.ReadDir(g.DataDir)
	if err != nil {
		return err
	}
	var empty, unused string
	for _, entry := range entries {
		name := entry.Name()
		if !journalName.MatchString(name) || g.IsReserved(name) {
			continue
		}
		path := filepath.Join(name, "journal")
		hasRecords := journal.FileSize(filepath.Join(g.DataDir, path)) > 0
		switch isOpen := g.Journals.IsOpen(path); {
		case isOpen && !hasRecords && name != "shop": // A shop need not have sold anything.
			empty = name
		case !isOpen && hasRecords:
			unused = name
		}
	}
	if empty == "" || unused == "" {
		return nil
	}
	return fmt.Errorf("the journal %q is empty, and no feature opens %q, which has records; if you "+
		"have renamed it, use the old name, or else see Remove a feature in docs/add-a-feature.md",
		empty, unused)
}

// CheckData fails if the users or the wallets are lost, which a new backup would not show. If auth
// started empty, a stranger could sign up as anna, and get her wallet. Call it before the services
// start. If you replace auth or pay with a service that has no journal, remove it from this check.
func CheckData(dataDir string) error {
	pathOf := func(name string) string { return filepath.Join(dataDir, name, "journal") }
	var needed []string
	if journal.FileSize(pathOf("pay"))+journal.FileSize(pathOf("chat")) > 0 {
		needed = append(needed, "auth")
	}
	if _, err := os.Stat(pathOf("shop")); err == nil { // Add creates it after the cash account.
		needed = append(needed, "pay")
	}
	for _, name := range needed {
		const maxFirstRecordBytes = 64 << 10
		end, err := journal.Read(pathOf(name), maxFirstRecordBytes, func(any) {})
		if end == 0 {
			const format = "%s has no intact first record, but the other journals depend on it; " +
				"see Recover in docs/backup.md"
			return errors.Join(fmt.Errorf(format, pathOf(name)), err)
		}
	}
	return nil
}
