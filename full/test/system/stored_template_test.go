//go:build system

package system

// These tests open the data of the services that the command "new reviews" generated in earlier
// releases. From 0.3.0 on, the data has a snapshot with items 1 and 2, and a log that deletes item 2
// and creates item 3. Items 1 and 3 were created with their text as the idempotency key.

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"
)

func unpackReviews(t *testing.T, commit string) (dir string) {
	return servetest.Stored(t, "test/system/testdata/"+commit+"/reviews-data.tar.gz")
}

// Today's template has the same types as those of 0.4.0 and 0.5.0.
func TestStoredReviews(t *testing.T) {
	_, tool := newWorkspace(t)
	binary := filepath.Join(t.TempDir(), "reviews")
	tool.MustRun(t, "build", "-ldflags=-s -w", "-o", binary, "./reviews")
	for commit, items := range map[string][]string{
		"52a2603a": {
			`{"id":"1","by":"minji","text":"snapshot","created_at":"2026-12-29T22:15:28.097047741Z",`,
			`{"id":"3","by":"junho","text":"log","created_at":"2026-12-29T22:15:30.131155758Z",`,
		},
		"c12b911c": { // its log also has outcome records, and a rejected deletion of item 1
			`{"id":"1","by":"minji","text":"snapshot","created_at":"2026-12-30T23:01:29.931994845Z",`,
			`{"id":"3","by":"junho","text":"log","created_at":"2026-12-30T23:01:30.102705894Z",`,
		},
	} {
		t.Run(commit, func(t *testing.T) {
			p := newProcess(t, binary, "DATA_DIR="+unpackReviews(t, commit))
			p.Start(t)
			p.Client(t).As("minji").Post("/items", `{"text":"later"}`).Want(201)
			p.End(t)

			p.Start(t)
			c := p.Client(t)
			c.Get("/items/2").Want(404)
			c.Get("/items/4").Want(200).WantText(`"later"`)
			c.As("minji").Post("/items", `{"text":"snapshot"}`, "Idempotency-Key", "snapshot").
				Want(201).WantText(items[0])
			c.As("junho").Post("/items", `{"text":"log"}`, "Idempotency-Key", "log").
				Want(201).WantText(items[1])
			p.End(t)
		})
	}
}

// reviewsSettings returns the settings of a service on a copy of a release's data.
func reviewsSettings(t *testing.T, commit string) (getenv func(string) string) {
	values := map[string]string{"DATA_DIR": unpackReviews(t, commit)}
	vars := slices.Concat(serve.Common("reviews", 0), store.Vars, journal.Vars)
	return serve.Env(vars, func(name string) string { return values[name] })
}

func parseTime(t *testing.T, text string) time.Time {
	at, err := time.Parse(time.RFC3339, text)
	testcheck.NoError(t, err)
	return at
}

// The template of 0.2.0 stored items without IDs, with journal.Open.
func TestStoredReviewsWithoutIDs(t *testing.T) {
	type item struct {
		By   string    `json:"by"`
		Text string    `json:"text"`
		At   time.Time `json:"at"`
	}
	var items []item
	add := func(at time.Time, i item) item {
		i.At = at
		items = append(items, i)
		return i
	}
	log, err := journal.Open(t.Context(), reviewsSettings(t, "69627d4"), "reviews", add)
	testcheck.NoError(t, err)
	later, err := log.Propose(t.Context(), item{By: "minji", Text: "later"})
	testcheck.NoError(t, err)
	testcheck.NoError(t, log.Close())

	want := []item{
		{"minji", "안녕", parseTime(t, "2026-12-26T12:32:56.182807343Z")},
		{"junho", "hello", parseTime(t, "2026-12-26T12:32:56.202921167Z")},
		{"minji", "later", later.At},
	}
	if diff := cmp.Diff(want, items); diff != "" {
		t.Errorf("the items (-want +got):\n%s", diff)
	}
}

// The template of 0.3.0 had numbers as IDs.
func TestStoredReviewsWithNumericIDs(t *testing.T) {
	type item struct {
		ID   uint64    `json:"id"`
		By   string    `json:"by"`
		Text string    `json:"text"`
		At   time.Time `json:"at"`
	}
	type usedKey struct {
		ID     uint64 `json:"id"`
		Digest string `json:"digest"`
	}
	type state struct {
		Items    []item             `json:"items"`
		LastID   uint64             `json:"last_id"`
		Keys     map[string]usedKey `json:"keys"`
		KeyOrder []string           `json:"key_order"`
	}
	type change struct {
		Op     string `json:"op"`
		Item   item   `json:"item"`
		Key    string `json:"key,omitempty"`
		Digest string `json:"digest,omitempty"`
	}
	apply := func(s *state, at time.Time, c change) (struct{}, error) {
		if c.Op == "delete" {
			s.Items = slices.DeleteFunc(s.Items, func(i item) bool { return i.ID == c.Item.ID })
			return struct{}{}, nil
		}
		s.LastID++
		s.Items = append(s.Items, item{s.LastID, c.Item.By, c.Item.Text, at})
		s.Keys[c.Key] = usedKey{s.LastID, c.Digest}
		s.KeyOrder = append(s.KeyOrder, c.Key)
		return struct{}{}, nil
	}
	config := journal.Config[state, change, struct{}]{Service: "reviews", Apply: apply, Version: 1}
	getenv := reviewsSettings(t, "99e0cae3")
	want := []item{
		{1, "minji", "snapshot", parseTime(t, "2026-12-28T23:23:06.359879223Z")},
		{3, "junho", "log", parseTime(t, "2026-12-28T23:23:06.849468814Z")},
	}
	for range 2 { // the second start reads today's snapshot
		db, err := journal.OpenDB(t.Context(), getenv, config)
		testcheck.NoError(t, err)
		db.ReadLocal(func(s *state) {
			if diff := cmp.Diff(want, s.Items); diff != "" || len(s.Keys) != 2 {
				t.Errorf("the state has the keys %v, want two; its items (-want +got):\n%s", s.Keys, diff)
			}
		})
		testcheck.NoError(t, db.Close())
	}
}
