package service

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

// wantVerifyReport is what "pay verify" printed in the version that wrote testdata/aa7bca6.tar.gz.
// The state hashes are left out.
const wantVerifyReport = `shard 0: 21 slots, 2 accounts, 5 records, 4 postings, 484 keys
shard 1: 29 slots, 6 accounts, 1024 records, 2025 postings, 1023 keys
valid
`

// withoutHashes removes the state hashes from the output of "pay verify", because the hashes change
// with ledger.Format.
func withoutHashes(report string) string {
	return regexp.MustCompile(`; state [0-9a-f]{64}`).ReplaceAllString(report, "")
}

// detailField matches the field "detail" in a JSON body. Within that field, detailValue matches a
// quoted name or a transfer ID.
var (
	detailField = regexp.MustCompile(`"detail":"(\\.|[^"\\])*"`)
	detailValue = regexp.MustCompile(`\\"[^"]*"|\btr_\w+`)
)

// withoutWording reduces each problem detail in a body to the accounts and transfers that it names.
func withoutWording(body string) string {
	return detailField.ReplaceAllStringFunc(body, func(detail string) string {
		return `"detail":"` + strings.Join(detailValue.FindAllString(detail, -1), " ") + `"`
	})
}

// childReference matches a transfer's JSON from the field "parent" to the end of the field
// "reference". Group 1 is everything before the reference.
var childReference = regexp.MustCompile(`("parent":"[^\]]*\](?:,"memo":"[^"]*")?),"reference":"[^"]*"`)

// withoutChildReferences removes the reference from each event whose transfer has a parent. Earlier
// versions did not copy the parent's reference into such events.
func withoutChildReferences(events string) string {
	return childReference.ReplaceAllString(events, "$1")
}

// TestLedgerOfEarlierVersion opens a ledger that an earlier version wrote. The archive also
// contains answers.jsonl, which lists requests and that version's responses. The test repeats the
// requests, including writes that would be rejected today, and expects the same responses. It
// ignores the wording of errors, and the changes that are listed in the switch statement below.
func TestLedgerOfEarlierVersion(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/aa7bca6.tar.gz")
	env := map[string]string{"DATA_DIR": dir, "SHARDS": "2"}
	if diff := cmp.Diff(wantVerifyReport, withoutHashes(commandOutput(t, node.Verify, env))); diff != "" {
		t.Errorf("verify mismatch (-want +got):\n%s", diff)
	}
	// WEBHOOKS_PRIVATE=false prevents deliveries to the stored webhook's URL.
	p := start(t, "DATA_DIR", dir, "SHARDS", "2", "WEBHOOKS_PRIVATE", "false")
	text, err := os.ReadFile(filepath.Join(dir, "answers.jsonl"))
	must(t, err)
	for line := range strings.Lines(string(text)) {
		var recorded struct {
			User, Method, Path, Key, Answer string
			Status                          int
			Body                            json.RawMessage
		}
		must(t, json.Unmarshal([]byte(line), &recorded))
		var body any
		if recorded.Body != nil {
			body = string(recorded.Body)
		}
		got := p.as(recorded.User).Do(recorded.Method, recorded.Path, body, "Idempotency-Key", recorded.Key)
		want := &servetest.Reply{T: t, Status: recorded.Status, Body: recorded.Answer}
		switch {
		case strings.HasPrefix(recorded.Path, "/events"):
			// Events now replace NUL with U+FFFD.
			want.Body = strings.ReplaceAll(want.Body, `\u0000`, "\uFFFD")
			// Cursors now end with "~" and a checksum.
			got.Body = regexp.MustCompile(`("next":"[^"~]*)~[0-9a-f]+"`).ReplaceAllString(got.Body, `$1"`)
			want.Body, got.Body = withoutChildReferences(want.Body), withoutChildReferences(got.Body)
		case strings.Contains(recorded.Path, "/entries"):
			// These fields are new.
			newFields := regexp.MustCompile(`,"(counterparties|recipient|range|transfer_kind)":("[^"]*"|\[[^\]]*\]|{[^}]*})`)
			got.Body = newFields.ReplaceAllString(got.Body, "")
			// Captures and refunds now inherit their parent's reference.
			inherited := regexp.MustCompile(`("kind":"(?:capture|refund)"[^}]*),"reference":"order-7"`)
			got.Body = inherited.ReplaceAllString(got.Body, "$1")
			// A cursor now starts with a zero that marks its sort order.
			got.Body = strings.Replace(got.Body, `"next":"0`, `"next":"`, 1)
		case recorded.Path == "/transfers:batch":
			want.Body = strings.ReplaceAll(want.Body, `"replayed":false`, `"replayed":true`)
		}
		want.Body, got.Body = withoutWording(want.Body), withoutWording(got.Body)
		diff := cmp.Diff(withoutTraceID(want), strings.TrimSpace(withoutTraceID(got)))
		if diff != "" || got.Status != recorded.Status {
			t.Errorf("%s %s under %q: %d, want %d; mismatch (-want +got):\n%s",
				recorded.Method, recorded.Path, recorded.Key, got.Status, recorded.Status, diff)
		}
		if isReplay(got) != (recorded.Key != "") {
			t.Errorf("%s %s with the key %q: replayed = %v, want true exactly if there is a key",
				recorded.Method, recorded.Path, recorded.Key, isReplay(got))
		}
	}
	ana := p.as("ana")
	ana.wantPostedHeldAvailable("bank", "100001 0 100001", "ana", "92471 3002 89469",
		"bo", "2610 0 2610", "shop", "4020 0 4020")
	ana.transfer(transferBody("ana", "bo", 1))
	ana.wantPostedHeldAvailable("ana", "92470 3002 89468", "bo", "2611 0 2611")
}

// TestStoredSnapshot opens a ledger that contains a snapshot file from an earlier version. Pay must
// replace the snapshot with a checkpoint, whether the snapshot is intact or damaged.
func TestStoredSnapshot(t *testing.T) {
	// Each case truncates the snapshot to the given size, unless the size is -1.
	for name, size := range map[string]int64{"intact": -1, "truncated state": 5000, "truncated head": 50} {
		dir := servetest.Stored(t, "../testdata/aa7bca6.tar.gz")
		snapshot := filepath.Join(dir, "shard-1", "00000000000000000029.snapshot")
		if size >= 0 {
			must(t, os.Truncate(snapshot, size))
		}
		t.Run(name, func(t *testing.T) {
			p := start(t, "DATA_DIR", dir, "SHARDS", "2", "WEBHOOKS_PRIVATE", "false")
			p.as("ana").wantPostedHeldAvailable("bank", "100001 0 100001", "bo", "2610 0 2610", "shop", "4020 0 4020")
			if _, err := os.Stat(snapshot); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the snapshot was not deleted: %v", err)
			}
			_, err := os.Stat(filepath.Join(dir, "history", "shard-1", "MANIFEST"))
			must(t, err)
		})
		commandOutput(t, node.Verify, map[string]string{"DATA_DIR": dir, "SHARDS": "2"})
	}
}

// TestStoredCommands runs verify and export on the ledgers of earlier versions, and expects the output
// that each one produced. The ledger of 0.2.0 has escrows, a user's wallet, UTC offsets, long
// strings and a snapshot. The ledger of 0.3.0 has format 2, with a payment to a login, and history
// files. The ledger of 0.5.0 is like it, but its history files have a newer format. The ledgers of
// f5eaa1e5 and of 0.17.0 have format 3, each with two escrows that have no deadline.
func TestStoredCommands(t *testing.T) {
	for _, commit := range []string{"69627d4", "99e0cae3", "c12b911c", "f5eaa1e5", "fedf7194"} {
		t.Run(commit, func(t *testing.T) {
			checkStoredCommands(t, servetest.Stored(t, "../testdata/"+commit+".tar.gz"))
		})
	}
}

func checkStoredCommands(t *testing.T, dir string) {
	env := map[string]string{"DATA_DIR": dir, "SHARDS": "2"}
	for file, got := range map[string]string{
		"verify.txt": commandOutput(t, node.Verify, env),
		"export.txt": commandOutput(t, node.Export, env),
	} {
		want, err := os.ReadFile(filepath.Join(dir, file))
		must(t, err)
		normalize := func(text string) string { return withoutChildReferences(withoutHashes(text)) }
		if diff := cmp.Diff(normalize(string(want)), normalize(got)); diff != "" {
			t.Errorf("%s mismatch (-want +got):\n%s", file, diff)
		}
	}
}

func TestStoredHistoryFiles(t *testing.T) {
	for commit, claimable := range map[string]string{
		"99e0cae3": "tr_06hc7g2q6s0000000030",
		"c12b911c": "tr_06hcibvae40000000030",
	} {
		t.Run(commit, func(t *testing.T) {
			dir := servetest.Stored(t, "../testdata/"+commit+".tar.gz")
			admin := start(t, "DATA_DIR", dir, "SHARDS", "2").as("admin")
			for _, account := range []string{"shop", "cafe"} {
				retry := `{"from":"bank","to":"` + account + `","amount":{"amount":"5000","currency":"KRW"}}`
				admin.Post("/transfers", retry, "Idempotency-Key", "to-"+account).Want(201)
				admin.Get("/accounts/"+account).WantText(`"posted":{"amount":"5000"`, `"entries":1`)
			}
			admin.Get("/transfers/" + claimable).Want(200).WantText(`"recipient":"hana"`)
		})
	}
}
