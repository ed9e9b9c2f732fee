// This file gives each feature of the shop a journal.

package shop

import (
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
