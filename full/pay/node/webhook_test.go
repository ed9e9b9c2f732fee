package node_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"
)

// TestNULInMemoDoesNotBlockWebhook covers memos with U+0000, which old ledgers may contain. A
// receiver that stores events in PostgreSQL would reject such an event, and so block all later
// ones.
func TestNULInMemoDoesNotBlockWebhook(t *testing.T) {
	deliveries := make(chan string, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e struct {
			Data struct{ Memo, Reference string }
		}
		err := json.NewDecoder(r.Body).Decode(&e)
		if text := e.Data.Memo + " " + e.Data.Reference; err != nil || strings.Contains(text, "\x00") {
			// PostgreSQL reports "unsupported Unicode escape sequence".
			w.WriteHeader(http.StatusInternalServerError)
			deliveries <- "rejected"
		} else {
			deliveries <- text
		}
	}))
	defer receiver.Close()
	conf := config(t.TempDir(), 1)
	conf.WebhooksPrivate = true
	c := openBank(t, conf)
	if _, _, err := c.Webhooks().Create(t.Context(), "bank", "w", receiver.URL, nil); err != nil {
		t.Fatal(err)
	}
	for _, memo := range []string{"for\x00you", `\u0000`, "later"} {
		m := newMove("cash", "a", 1)
		m.Memo, m.Reference = memo, "r"+memo
		created := c.do(ledger.Request{Action: &m}).Transfer
		if created.Memo != memo || created.Reference != "r"+memo {
			t.Errorf("the response for %q has the memo %q and the reference %q, want them unchanged",
				memo, created.Memo, created.Reference)
		}
	}
	// Each delivery is the memo, a space and the reference. Only an actual U+0000 is replaced.
	for _, want := range []string{"for\uFFFDyou rfor\uFFFDyou", `\u0000 r\u0000`, "later rlater"} {
		if got := testwait.Receive(t, "a delivery", deliveries); got != want {
			t.Fatalf("the webhook got %q, want %q", got, want)
		}
	}
	c.stop()
}
