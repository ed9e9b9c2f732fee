package outbox

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/webhook/webhooktest"

	"github.com/google/go-cmp/cmp"
)

func openFile(t *testing.T, dir string) *filelog.Log {
	t.Helper()
	engine, _, err := filelog.Open(dir, filelog.Options{})
	testcheck.NoError(t, err)
	return engine
}

// An endpoint receives only the events that match its filter and occur after its registration. They
// are signed with the secret that Create returned.
func TestNewEventsAreDeliveredOnceInOrderAndSigned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := newFakeOutbox()
		source.add(3, "pay.transfer.created")
		r := newReceiver(nil)
		h := open(t, configFor(openFile(t, t.TempDir()), source, r))
		e := create(t, h, "k1", "http://a.example/", "pay.transfer.*")
		var want []string
		for range 40 { // more than one page, and half of the events are filtered out
			want = append(want, source.add(1, "pay.transfer.created")...)
			source.add(1, "pay.account.created")
		}
		arrivals := r.awaitAccepted(t, want[len(want)-1])
		r.wantDelivered(t, want)
		if len(arrivals) != len(want) {
			t.Errorf("%d requests, want %d", len(arrivals), len(want))
		}
		for _, a := range arrivals {
			if err := webhooktest.Verify(e.Secret, a.Header, []byte(a.Body)); err != nil {
				t.Error(err)
			}
			if !strings.Contains(a.Body, a.ID) {
				t.Errorf("event %s has the body %s, want it to contain the ID", a.ID, a.Body)
			}
		}
		synctest.Wait()
		got := h.List()[0]
		if got.LastEventID != want[39] || got.LastSuccessAt.IsZero() || got.Status != StatusEnabled ||
			got.LastFailure != nil || got.Secret != "" {
			t.Errorf("List() = %+v, want enabled, the last event delivered, no failure and no secret", got)
		}
		var metrics bytes.Buffer
		h.Metrics(&metrics)
		for _, line := range []string{
			`webhook_attempts_total{outcome="delivered"} 40`, `webhook_endpoints{status="enabled"} 1`,
			"webhook_leader 1",
		} {
			if !strings.Contains(metrics.String(), "\n"+line+"\n") {
				t.Errorf("metrics lack %q:\n%s", line, metrics.String())
			}
		}
	})
}

func TestBothSecretsSignAfterRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := newFakeOutbox()
		r := newReceiver(nil)
		h := open(t, configFor(enginetest.NewMemory(), source, r))
		first := create(t, h, "k1", "http://a.example/")
		second, err := h.Rotate(t.Context(), "ann", "k2", first.ID)
		if err != nil || second.Secret == first.Secret || second.ID != first.ID || second.OldSecretUntil.IsZero() {
			t.Fatalf("Rotate = %+v, %v; want the same endpoint with a new secret and OldSecretUntil",
				second, err)
		}
		again, err := h.Rotate(t.Context(), "ann", "k2", first.ID)
		if diff := cmp.Diff(second, again); diff != "" || err != nil {
			t.Errorf("Rotate again: %v (-first +again):\n%s", err, diff)
		}
		id := source.add(1, "t")[0]
		a := r.awaitAccepted(t, id)[0]
		for _, secret := range []string{first.Secret, second.Secret} {
			if err := webhooktest.Verify(secret, a.Header, []byte(a.Body)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestRequestValidationAndIdempotency(t *testing.T) {
	h := open(t, Config{Engine: openFile(t, t.TempDir()), Source: newFakeOutbox()})
	e := create(t, h, "k1", "https://a.example/", "a.*")
	again, replayed, err := h.Create(t.Context(), "ann", "k1", "https://a.example/", []string{"a.*"})
	if diff := cmp.Diff(e, again); diff != "" || !replayed || err != nil {
		t.Errorf("Create again: replayed %v, %v (-first +again):\n%s", replayed, err, diff)
	}
	_, _, err = h.Create(t.Context(), "ann", "k1", "https://b.example/", nil)
	wantErr(t, "another request with the key", err, ErrKeyReused)
	// Each map key names the invalid field. Each value lists the arguments of Create: the user, the
	// idempotency key, the URL and then any types.
	for field, request := range map[string][]string{
		"user":     {"", "k", "https://a.example/"},
		"key":      {"ann", "", "https://a.example/"},
		"url":      {"ann", "k", "http://a.example/"},
		"types[1]": {"ann", "k", "https://a.example/", "ok", "*"},
	} {
		user, key, url, types := request[0], request[1], request[2], request[3:]
		_, _, err := h.Create(t.Context(), user, key, url, types)
		var invalid *InvalidError
		if !errors.As(err, &invalid) || invalid.Field != field {
			t.Errorf("Create(%q): %v, want %s to be invalid", request, err, field)
		}
	}
	_, err = h.Rotate(t.Context(), "ann", "", e.ID)
	wantErr(t, "Rotate without a key", err, ErrInvalid)
	wantErr(t, "Skip without a key", h.Skip(t.Context(), "ann", "", e.ID, "e"), ErrInvalid)
	wantErr(t, "Skip of an event that is not failing", h.Skip(t.Context(), "ann", "k", e.ID, "e"), ErrNotFailing)
	e.Secret = ""
	if diff := cmp.Diff([]Endpoint{e}, h.List()); diff != "" {
		t.Errorf("List (-want +got):\n%s", diff)
	}
	text, err := json.Marshal(e)
	want := fmt.Sprintf(
		`{"id":%q,"user":"ann","url":"https://a.example/","types":["a.*"],"created_at":%q,"status":"enabled"}`,
		e.ID, e.CreatedAt.Format(time.RFC3339Nano))
	if string(text) != want || err != nil {
		t.Errorf("JSON %s, %v, want %s", text, err, want)
	}
	wantErr(t, "Delete", h.Delete(t.Context(), "ann", e.ID), nil)
	wantErr(t, "Delete again", h.Delete(t.Context(), "ann", e.ID), ErrUnknown)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err = h.Create(ctx, "ann", "k9", "https://a.example/", nil)
	if sharedlog.OutcomeOf(err) == sharedlog.Applied || !errors.Is(err, context.Canceled) {
		t.Errorf("Create with a canceled context = %v, outcome %v; want context.Canceled and not applied",
			err, sharedlog.OutcomeOf(err))
	}
}

// No event is lost after Close or a crash. After Close, the only duplicate is the request that
// Close canceled.
func TestRestartResumesFromSavedPosition(t *testing.T) {
	for _, graceful := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			dir, source := t.TempDir(), newFakeOutbox()
			r := newReceiver(func(http.ResponseWriter, *http.Request, string) { time.Sleep(30 * time.Millisecond) })
			h := open(t, configFor(openFile(t, dir), source, r))
			create(t, h, "k", "http://a.example/")
			var want []string
			for range 6 {
				ids := source.add(50, "t")
				want = append(want, ids...)
				r.awaitAccepted(t, ids[20]) // in the middle of a page
				if graceful {
					testcheck.NoError(t, h.Close())
				} else {
					kill(h)
				}
				h = open(t, configFor(openFile(t, dir), source, r))
			}
			advance(time.Minute)
			r.wantDelivered(t, want)
			// In each of the 6 rounds, one request that Close canceled might have arrived.
			if duplicates := len(r.requests()) - len(want); graceful && duplicates > 6 {
				t.Errorf("%d of %d events were sent twice, want at most 6", duplicates, len(want))
			}
		})
	}
}

// A private address is not contacted without AllowPrivate, even if the endpoint was registered
// while AllowPrivate was set.
func TestPrivateAddressesAreRefused(t *testing.T) {
	dir, source, r := t.TempDir(), newFakeOutbox(), newReceiver(nil)
	server := httptest.NewServer(r)
	defer server.Close()
	h := open(t, Config{Engine: openFile(t, dir), Source: source, AllowPrivate: true})
	port := server.URL[strings.LastIndex(server.URL, ":"):]
	create(t, h, "k1", server.URL)
	create(t, h, "k2", "https://localhost"+port)
	testcheck.NoError(t, h.Close())
	source.add(1, "t")
	h = open(t, Config{Engine: openFile(t, dir), Source: source})
	testwait.Eventually(t, "both endpoints have a failed attempt", func() bool {
		return !slices.ContainsFunc(h.List(), func(e Endpoint) bool { return e.LastFailure == nil })
	})
	for i, want := range []string{"the URL must start with https://", "the address is not public"} {
		if got := h.List()[i]; got.LastFailure.Error != want || got.NextAttemptAt.IsZero() {
			t.Errorf("endpoint %s has the last failure %+v, want the error %q and a scheduled retry", got.URL, got.LastFailure, want)
		}
	}
	if n := len(r.requests()); n != 0 {
		t.Errorf("%d requests arrived, want 0", n)
	}
}

// trimmable is an exclusive engine that can be trimmed like a log in files, but needs no fsync.
type trimmable struct{ *enginetest.Memory }

func (trimmable) Exclusive() bool          { return true }
func (e trimmable) Trim(slot uint64) error { return e.Memory.Trim(context.Background(), slot) }

// After snapshotSlots slots, the log is trimmed. A process that then starts from the snapshot must
// have the same endpoints.
func TestLogIsTrimmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := trimmable{enginetest.NewMemory()}
		h := open(t, configFor(engine, newFakeOutbox(), nil))
		e := create(t, h, "k", "https://a.example/")
		for range snapshotSlots {
			testcheck.NoError(t, h.Enable(t.Context(), "ann", e.ID))
		}
		synctest.Wait()
		if _, err := engine.Get(t.Context(), 1); !errors.Is(err, sharedlog.ErrTrimmed) {
			t.Errorf("Get of the first slot: %v, want ErrTrimmed", err)
		}
		kill(h)
		if diff := cmp.Diff(h.List(), open(t, configFor(engine, newFakeOutbox(), nil)).List()); diff != "" {
			t.Errorf("List of a process that starts from the snapshot (-want +got):\n%s", diff)
		}
	})
}
