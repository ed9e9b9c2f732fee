package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	_ "dongne/full/internal/testsize" // fixes the seed of rapid
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// TestAmountAcceptsOnlyCanonicalIntegers checks that an amount is accepted only if it is a decimal
// integer within range, in canonical form, and that its value is then correct.
func TestAmountAcceptsOnlyCanonicalIntegers(t *testing.T) {
	canonical := regexp.MustCompile(`^("(0|-?[1-9][0-9]*)"|0|-?[1-9][0-9]*)$`)
	maxAmount := big.NewInt(ledger.MaxAmount)
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(
			rapid.StringMatching(`"?[-+]?[0-9]{0,20}(\.[0-9])?(e[0-9])?"?`),
			rapid.Map(rapid.Int64(), func(n int64) string { return fmt.Sprint(n) }),
			rapid.Map(rapid.Int64Range(-3, 3), func(n int64) string {
				return new(big.Int).Add(maxAmount, big.NewInt(n)).String()
			}),
		).Draw(t, "text")
		if !json.Valid([]byte(text)) {
			return // encoding/json rejects it before calling UnmarshalJSON
		}
		n, isInteger := new(big.Int).SetString(strings.Trim(text, `"`), 10)
		valid := canonical.MatchString(text) && isInteger && n.CmpAbs(maxAmount) <= 0
		var got amount
		if err := json.Unmarshal([]byte(text), &got); (err == nil) != valid {
			t.Fatalf("Unmarshal(%s) = %v, want accepted = %v", text, err, valid)
		}
		if valid && big.NewInt(int64(got)).Cmp(n) != 0 {
			t.Fatalf("Unmarshal(%s) decoded a different number, %d", text, got)
		}
	})
}

// A failure holds the fields of the problem that a client receives.
type failure struct {
	Status    int
	Code      string
	Outcome   string
	Retryable bool
}

// failureOf returns the problem that a client receives when a write handler returns err.
func failureOf(t *testing.T, err error) failure {
	t.Helper()
	env := servetest.Env(nil, func(string) string { return "" })
	s, newErr := serve.New(t.Context(), env, io.Discard, serve.Service{Routes: map[string]serve.Handler{
		"POST /": writeHandler(noScope,
			func(http.ResponseWriter, *http.Request, serve.Identity, string) error { return err }),
	}})
	if newErr != nil {
		t.Fatal(newErr)
	}
	r := httptest.NewRequest("POST", "http://127.0.0.1/", nil)
	r.Header.Set("X-User", "ana")
	r.Header.Set("Idempotency-Key", "k")
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	var f failure
	if err := json.Unmarshal(w.Body.Bytes(), &f); err != nil {
		t.Fatalf("decoding the problem %s: %v", w.Body, err)
	}
	if strings.Contains(w.Body.String(), "secret") {
		t.Errorf("%v: the response reveals the internal error: %s", err, w.Body)
	}
	if f.Retryable != (w.Header().Get("Retry-After") != "") {
		t.Errorf("%v: retryable = %v but Retry-After = %q, want both or neither",
			err, f.Retryable, w.Header().Get("Retry-After"))
	}
	return f
}

// TestErrorsMapToOutcomes checks the problem that a client gets for each error from a write. The
// outcome must be "unknown", unless the error proves that the write was or was not applied.
func TestErrorsMapToOutcomes(t *testing.T) {
	failed := func(outcome sharedlog.Outcome, err error) error {
		return fmt.Errorf("secret: %w", &sharedlog.Error{Outcome: outcome, Err: err})
	}
	eio := errors.New("secret file: input/output error")
	// The fields of each failure are the status, the code, the outcome and whether a retry can
	// succeed. The word "secret" marks internal details, and failureOf checks that no response
	// contains it.
	for _, test := range []struct {
		err  error
		want failure
	}{
		{serve.Problem(400, "request-invalid", ""), failure{400, "request-invalid", "not_applied", false}},
		{rejectionProblem(ledger.InsufficientFunds, ""), failure{409, "insufficient-funds", "not_applied", false}},
		{node.ErrInFlight, failure{409, "idempotency-key-in-flight", "unknown", true}},
		{failed(sharedlog.Unknown, eio), failure{503, "outcome-unknown", "unknown", true}},
		{failed(sharedlog.Unknown, sharedlog.ErrStopped), failure{503, "outcome-unknown", "unknown", true}},
		{failed(sharedlog.Unknown, sharedlog.ErrFull), failure{503, "outcome-unknown", "unknown", true}},
		{failed(sharedlog.Unknown, context.DeadlineExceeded), failure{503, "outcome-unknown", "unknown", true}},
		{failed(sharedlog.Applied, eio), failure{503, "answer-lost", "applied", true}},
		{failed(sharedlog.NotApplied, sharedlog.ErrFull), failure{507, "disk-full", "not_applied", false}},
		{failed(sharedlog.NotApplied, sharedlog.ErrTooLarge), failure{413, "too-large", "not_applied", false}},
		{failed(sharedlog.NotApplied, sharedlog.ErrStopped), failure{503, "log-stopped", "not_applied", true}},
		{failed(sharedlog.NotApplied, sharedlog.ErrClosed), failure{503, "closing", "not_applied", true}},
		{failed(sharedlog.NotApplied, sharedlog.ErrBusy), failure{503, "busy", "not_applied", true}},
		{failed(sharedlog.NotApplied, context.DeadlineExceeded), failure{503, "busy", "not_applied", true}},
		{failed(sharedlog.NotApplied, eio), failure{503, "store-unreachable", "not_applied", true}},
		{&outbox.InvalidError{Field: "url", Detail: "has no host"},
			failure{400, "request-invalid", "not_applied", false}},
		{outbox.ErrLimit, failure{409, "limit-reached", "not_applied", false}},
		{eio, failure{500, "internal", "unknown", false}},
	} {
		if diff := cmp.Diff(test.want, failureOf(t, test.err)); diff != "" {
			t.Errorf("%v: mismatch (-want +got):\n%s", test.err, diff)
		}
	}
}

// TestRejectionStatuses checks the HTTP status of every ledger rejection.
func TestRejectionStatuses(t *testing.T) {
	want := map[string]int{
		"account-unknown": 404, "transfer-unknown": 404,
		"account-exists": 409, "account-closed": 409, "account-not-empty": 409,
		"insufficient-funds": 409, "limit-exceeded": 409,
		"hold-expired": 409, "not-pending": 409, "amount-exceeds": 409, "refund-legs-needed": 409,
		"balance-overflow": 409,
		"linked-failed":    409, "cancelled": 409,
		"precondition-failed": 412, "forbidden": 403, "currency-mismatch": 400, "legs-invalid": 400,
		"idempotency-key-reused": 422, "linked-across-shards": 422,
	}
	got := map[string]int{}
	for _, code := range ledger.Codes() {
		got[code.String()] = rejectionProblem(code, "").Status
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("statuses mismatch (-want +got):\n%s", diff)
	}
}

// TestBatchResults checks that the entire batch fails only if none of its items has a result.
func TestBatchResults(t *testing.T) {
	keys := []string{"a", "b"}
	unknown := &sharedlog.Error{Outcome: sharedlog.Unknown, Err: errors.New("cut")}
	_, _, err := batchResults(keys, make([]node.Response, 2), []error{unknown, node.ErrInFlight})
	if f := failureOf(t, err); f.Code != "outcome-unknown" {
		t.Errorf("a batch without any result fails with %+v, want outcome-unknown", f)
	}
	created := node.Response{Transfer: &ledger.Transfer{ID: "tr_1"}, Replayed: true}
	results, replayed, err := batchResults(keys, []node.Response{created, {}}, []error{nil, unknown})
	if err != nil || replayed || results[0].Status != 201 || results[1].Status != 503 ||
		results[1].Problem.Outcome != "unknown" || results[1].Transfer != nil {
		t.Errorf("batchResults with one result = %+v, %v, %v; want the statuses 201 and 503",
			results, replayed, err)
	}
	rejected := node.Response{Rejection: ledger.NotPending, Replayed: true}
	if _, replayed, _ = batchResults(keys, []node.Response{created, rejected}, make([]error, 2)); !replayed {
		t.Error("batchResults of two replays: replayed = false, want true")
	}
}

// emptySource is an event source without events.
type emptySource struct{}

func (emptySource) Events(after string, _ int) ([]outbox.Event, string, error) {
	return nil, after, nil
}
func (emptySource) End() string                              { return "7" }
func (emptySource) Wait(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() }

// TestIdleStreamSendsHeartbeats checks that a stream without events sends an empty SSE comment
// (":") every 15 seconds.
func TestIdleStreamSendsHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 46*time.Second)
		defer cancel()
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(ctx, "GET", "/events", nil)
		if err := serveStream(w, r, emptySource{}, "", 1200*time.Millisecond); err != nil {
			t.Fatal(err)
		}
		if want := "retry: 1200\n\nid: 7\n\n:\n\n:\n\n:\n\n"; w.Body.String() != want || !w.Flushed {
			t.Errorf("after 46 idle seconds the stream is %q, want %q", w.Body, want)
		}
	})
}

func TestWantsStream(t *testing.T) {
	for accept, want := range map[string]bool{
		"": false, "*/*": false, "application/json": false, "text/event-stream": true,
		"Text/Event-Stream;q=0.9":             true,
		"application/json, text/event-stream": true, "text/event-streams": false,
	} {
		if got := wantsStream(http.Header{"Accept": {accept}}); got != want {
			t.Errorf("wantsStream(%q) = %v, want %v", accept, got, want)
		}
	}
}

func TestPrefersFollowsWeights(t *testing.T) {
	for accept, want := range map[string]bool{
		"":                                 false,
		"*/*":                              false,
		"text/*":                           false,
		"text/csv":                         true,
		"application/json, Text/CSV":       true,
		"text/csv;q=0.5, */*;q=0.5":        true,
		"text/csv;q=0.5, */*":              false,
		"text/csv;header":                  true,
		"text/csv; Q=0":                    false,
		"text/csv;q=0, */*;q=0":            false,
		"text/csv, application/json;q=0.9": true,

		"text/csv;q=0.5, application/json;q=0, */*":                      true,
		"application/json,application/problem+json;q=0.9,text/csv;q=0.8": false,
	} {
		if got := prefers(http.Header{"Accept": {accept}}, "text/csv"); got != want {
			t.Errorf("prefers(%q, text/csv) = %v, want %v", accept, got, want)
		}
	}
}
