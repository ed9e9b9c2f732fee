package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

// verified is what the version that wrote the stored ledger said of it: the same log must lead to the same state.
const verified = `shard 0: 21 slots, 2 accounts, 5 records, 4 postings, 484 keys; state 1a3cf7ba3f51cf5339f396549a22591d62582f458afd4115b7b9f5b5d36e3c36
shard 1: 29 slots, 6 accounts, 1024 records, 2025 postings, 1023 keys; state 935d9d4bbf9bf1016bebe3b6176917ba40896c641dc59a84d01eaba789d12d0f
valid
`

// TestStored: the ledger that an earlier version wrote opens, and everything is answered as that did: what is read, and each change
// sent again under its key, also those that would be refused today. answers.jsonl in the archive has its answers, in order.
func TestStored(t *testing.T) {
	dir := servetest.Stored(t, "testdata/aa7bca6.tar.gz")
	env := map[string]string{"DATA_DIR": dir, "SHARDS": "2"}
	var out bytes.Buffer
	if _, err := offline([]string{"verify"}, func(name string) string { return env[name] }, &out); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(verified, out.String()); diff != "" {
		t.Errorf("verify mismatch (-want +got):\n%s", diff)
	}
	p := start(t, "DATA_DIR", dir, "SHARDS", "2", "WEBHOOKS_PRIVATE", "false") // nothing is sent to the URL that stands there
	text, err := os.ReadFile(filepath.Join(dir, "answers.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var q struct {
			User, Method, Path, Key, Answer string
			Status                          int
			Body                            json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &q); err != nil {
			t.Fatal(err)
		}
		var body any
		if q.Body != nil {
			body = string(q.Body)
		}
		got := p.as(q.User).do(q.Method, q.Path, body, "Idempotency-Key", q.Key)
		want := answer{t: t, status: q.Status, body: q.Answer}
		switch {
		case strings.HasPrefix(q.Path, "/events"):
			want.body = strings.ReplaceAll(want.body, `\u0000`, "\uFFFD")                                  // as webhooks get them now
			got.body = regexp.MustCompile(`("next":"[^"~]*)~[0-9a-f]+"`).ReplaceAllString(got.body, `$1"`) // which says more now
		case strings.Contains(q.Path, "/entries"):
			got.body = regexp.MustCompile(`,"(counterparties|recipient|range)":("[^"]*"|\[[^\]]*\]|{[^}]*})`).ReplaceAllString(got.body, "") // which are new
			got.body = regexp.MustCompile(`("kind":"(?:capture|refund)"[^}]*),"reference":"order-7"`).ReplaceAllString(got.body, "$1")       // their parent's
		case q.Path == "/transfers:batch":
			want.body = strings.ReplaceAll(want.body, `"replayed":false`, `"replayed":true`)
		}
		if diff := cmp.Diff(untraced(want), strings.TrimSpace(untraced(got))); diff != "" || got.status != q.Status {
			t.Errorf("%s %s under %q: %d, want %d; mismatch (-want +got):\n%s", q.Method, q.Path, q.Key, got.status, q.Status, diff)
		}
		if replayed := got.header.Get("Idempotency-Replayed"); (replayed == "true") != (q.Key != "") {
			t.Errorf("%s %s under %q: replayed %q", q.Method, q.Path, q.Key, replayed)
		}
	}
	ana := p.as("ana")
	ana.wantBalances("bank", "100001 0 100001", "ana", "92471 3002 89469", "bo", "2610 0 2610", "shop", "4020 0 4020")
	ana.transfer(object{"from": "ana", "to": "bo", "amount": won(1)})
	ana.wantBalances("ana", "92470 3002 89468", "bo", "2611 0 2611")
}

// TestStoredWithDamagedSnapshot: pay rebuilds the ledger from its log, and replaces the snapshot.
func TestStoredWithDamagedSnapshot(t *testing.T) {
	dir := servetest.Stored(t, "testdata/aa7bca6.tar.gz")
	if err := os.Truncate(filepath.Join(dir, "shard-1", "00000000000000000029.snapshot"), 5000); err != nil {
		t.Fatal(err)
	}
	t.Run("start", func(t *testing.T) {
		p := start(t, "DATA_DIR", dir, "SHARDS", "2", "WEBHOOKS_PRIVATE", "false")
		p.as("ana").wantBalances("bank", "100001 0 100001", "bo", "2610 0 2610", "shop", "4020 0 4020")
	})
	env := map[string]string{"DATA_DIR": dir, "SHARDS": "2"}
	if _, err := offline([]string{"verify"}, func(name string) string { return env[name] }, io.Discard); err != nil {
		t.Errorf("verify after the start: %v", err)
	}
}
