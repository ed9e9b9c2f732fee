package shop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/journal"
)

func TestFeatureJournalRejectsNames(t *testing.T) {
	g := openShop(t, t.TempDir(), nil).gateway
	for name, want := range map[string]string{
		"pay": "in use", "shop": "in use", "backup-id": "in use", "restoring": "in use",
		"access-key": "in use",
		"Pay":        "must match", "": "must match", "..": "must match", "a/b": "must match",
	} {
		_, err := openFeatureJournal(g, name, func(int) {})
		wantError(t, err, want)
	}
	if entries, _ := os.ReadDir(g.DataDir); len(entries) != 2 {
		t.Errorf("DATA_DIR has %v, want only auth and the sales", entries)
	}
}

func TestRenamedJournalStopsTheStart(t *testing.T) {
	for _, test := range []struct{ stored, opened, want string }{
		{"notes", "memos", `"memos" is empty, and no feature opens "notes"`},
		{"notes pins", "pins memos", `"memos" is empty, and no feature opens "notes"`},
		{"notes", "notes memos", ""}, // a new feature
		{"notes pins", "pins", ""},   // a removed feature
		{"notes", "", ""},
		{"pay pay.copy", "memos", ""},
	} {
		dataDir := t.TempDir()
		for name := range strings.FieldsSeq(test.stored) {
			must(t, journal.CreateFile(filepath.Join(dataDir, name, "journal"), journal.Line([]byte("1"))))
		}
		for range 2 { // An automatic restart must fail too.
			g := openShop(t, dataDir, nil).gateway
			for name := range strings.FieldsSeq(test.opened) {
				_, err := openFeatureJournal(g, name, func(any) {})
				must(t, err)
			}
			err := CheckJournals(g)
			if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("CheckJournals() = %v for %+v", err, test)
			}
			g.Journals.Close()
		}
	}
}

func TestLostUsersOrWalletsStopTheStart(t *testing.T) {
	for _, test := range []struct{ intact, lost string }{
		{"pay shop", "auth"}, {"pay", "auth"}, {"chat", "auth"}, {"auth shop", "pay"},
	} {
		for _, content := range []string{"missing", "", "\x00\x00\x00", "00000000 {}\n"} {
			dataDir := t.TempDir()
			lost := filepath.Join(dataDir, test.lost, "journal")
			if content != "missing" {
				must(t, journal.CreateFile(lost, []byte(content)))
			}
			if test.lost == "auth" { // A killed first start can leave this.
				must(t, CheckData(dataDir))
			}

			for name := range strings.FieldsSeq(test.intact) {
				record := journal.Line([]byte("{}"))
				if name == "shop" {
					record = nil // It has deposits, but no sales.
				}
				must(t, journal.CreateFile(filepath.Join(dataDir, name, "journal"), record))
			}
			wantError(t, CheckData(dataDir), lost+" has no intact first record")
			os.Remove(lost)
			must(t, journal.CreateFile(lost, journal.Line([]byte("{}"))))
			must(t, CheckData(dataDir))
		}
	}
}
