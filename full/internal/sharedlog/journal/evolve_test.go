package journal_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/sharedlog/journal"
	_ "dongne/full/internal/testsize" // gives rapid a fixed seed
)

// These are the item types of five releases. The second release has two variants: item2Omitting
// omits zero values from its JSON, and item2 does not.
type (
	item1 struct {
		Text string `json:"text"`
	}
	item2 struct {
		item1
		Stars int       `json:"stars"`
		Meta  rank[int] `json:"meta"`
		Tags  []string  `json:"tags"`
		Price *int      `json:"price"`
		Draft bool      `json:"draft"`
	}
	item2Omitting struct {
		item1
		Stars int       `json:"stars,omitempty"`
		Meta  rank[int] `json:"meta,omitzero"`
		Tags  []string  `json:"tags,omitempty"`
		Price *int      `json:"price,omitempty"`
		Draft bool      `json:"draft,omitempty"`
	}
	item3 struct { // version 2 converts four fields
		item1
		Stars string       `json:"stars,omitempty"`
		Meta  rank[string] `json:"meta"`
		Tags  string       `json:"tags"`
		Price *string      `json:"price,omitempty"`
		Draft bool         `json:"draft,omitempty"`
	}
	item4 struct {
		item3
		Likes int `json:"likes,omitempty"`
	}
	item5 struct { // version 3 renames two fields, converts one of them, and removes draft
		item1
		Label string       `json:"label"`
		Meta  rank[string] `json:"meta"`
		Tags  string       `json:"tags"`
		Price *string      `json:"price"`
		Fans  string       `json:"fans"`
	}
	rank[T any] struct {
		Rank T `json:"rank"`
	}

	// A book is the state of a release. I is the type of its items, and L is the type of Limit.
	// Apply never sets Limit, so only migrations change it.
	book[I, L any] struct {
		Items map[int]I `json:"items"`
		Limit L         `json:"limit"`
	}
	// A revision replaces an item, or deletes it.
	revision[I any] struct {
		ID   int `json:"id"`
		Item *I  `json:"item,omitempty"`
	}
)

func formatLabel(number int) (string, error) { return fmt.Sprint("#", number), nil }
func joinTags(tags []string) (string, error) { return "[" + strings.Join(tags, " ") + "]", nil }

func bookMigrations() map[int]journal.Migration {
	to2 := func(item string) []journal.Step {
		return []journal.Step{journal.Convert(item+".stars", formatLabel), journal.Convert(item+".meta.rank", formatLabel),
			journal.Convert(item+".tags", joinTags), journal.Convert(item+".price", formatLabel)}
	}
	to3 := func(item string) []journal.Step {
		return []journal.Step{journal.Rename(item+".stars", "label"), journal.Remove(item + ".draft"),
			journal.Rename(item+".likes", "fans"), journal.Convert(item+".fans", formatLabel)}
	}
	return map[int]journal.Migration{
		2: {Change: to2("item"), State: append(to2("items.*"), journal.Convert("limit", formatLabel))},
		3: {Change: to3("item"), State: to3("items.*")},
	}
}

// A modelItem has the fields of all releases, with the values that the writing release gave them.
// Fields that this release lacked are zero.
type modelItem struct {
	text               string
	stars, rank, likes int
	tags               []string
	price              *int
	draft              bool
}

// fieldsInVersion returns the JSON fields that the item should have in the given version.
func (m modelItem) fieldsInVersion(version int) map[string]any {
	fields := map[string]any{"text": m.text, "stars": m.stars, "meta": rank[int]{m.rank}, "tags": m.tags,
		"price": m.price, "draft": m.draft, "likes": m.likes}
	if version >= 2 {
		fields["stars"], fields["meta"] = fmt.Sprint("#", m.stars), rank[string]{fmt.Sprint("#", m.rank)}
		fields["tags"] = fmt.Sprint(m.tags)
		if m.price != nil {
			fields["price"] = fmt.Sprint("#", *m.price)
		}
	}
	if version >= 3 {
		fields["label"], fields["fans"] = fields["stars"], fmt.Sprint("#", m.likes)
	}
	return fields
}

// convertViaJSON converts fields to the type T through JSON, which drops the fields that T lacks.
func convertViaJSON[T any](t *testing.T, fields any) (value T) {
	data, _ := json.Marshal(fields)
	if err := json.Unmarshal(data, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// A bookProcess is a running release.
type bookProcess struct {
	put   func(id int, item *modelItem) error
	diff  func(items map[int]modelItem, limit string) string
	close func() error
}

type bookRelease struct {
	version int
	start   func(t *testing.T, e env) (bookProcess, error)
}

func newBookRelease[I, L any](version int) bookRelease {
	config := journal.Config[book[I, L], revision[I], bool]{
		Service: "notes", Version: version, Migrations: bookMigrations(), Logger: correctConfig().Logger,
		Apply: func(b *book[I, L], _ time.Time, r revision[I]) (bool, error) {
			delete(b.Items, r.ID)
			if r.Item != nil {
				b.Items[r.ID] = *r.Item
			}
			return true, nil
		},
	}
	maps.DeleteFunc(config.Migrations, func(to int, _ journal.Migration) bool { return to > version })
	return bookRelease{version, func(t *testing.T, e env) (bookProcess, error) {
		db, err := journal.OpenDB(t.Context(), e.get, config)
		put := func(id int, item *modelItem) error {
			change := revision[I]{ID: id}
			if item != nil {
				change.Item = new(convertViaJSON[I](t, item.fieldsInVersion(version)))
			}
			_, err := db.Propose(t.Context(), change)
			return err
		}
		diff := func(items map[int]modelItem, limit string) (diff string) {
			want := book[I, L]{Items: map[int]I{}}
			for id, item := range items {
				want.Items[id] = convertViaJSON[I](t, item.fieldsInVersion(version))
			}
			if version > 1 {
				want.Limit = convertViaJSON[L](t, limit)
			}
			err := db.Read(t.Context(), func(got *book[I, L]) error {
				diff = cmp.Diff(convertViaJSON[any](t, want), convertViaJSON[any](t, got))
				return nil
			})
			if err != nil {
				return err.Error()
			}
			return diff
		}
		return bookProcess{put, diff, db.Close}, err
	}}
}

// drawItem returns a random item for the release with this index.
func drawItem(t *rapid.T, release int) modelItem {
	number := rapid.IntRange(0, 1)
	item := modelItem{text: rapid.SampledFrom([]string{"", "a"}).Draw(t, "text")}
	if release >= 1 {
		item.stars, item.rank = number.Draw(t, "stars"), number.Draw(t, "rank")
		item.tags = rapid.SampledFrom([][]string{nil, {}, {"x", "y"}}).Draw(t, "tags")
		item.price = rapid.Ptr(number, true).Draw(t, "price")
		item.draft = rapid.Bool().Draw(t, "draft")
	}
	if release >= 3 {
		item.likes = number.Draw(t, "likes")
	}
	return item
}

// checkInBubble is rapid.Check for a test in virtual time. It hides the method Deadline from rapid,
// because that method panics in a bubble.
func checkInBubble(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	rapid.Check(struct{ testing.TB }{t}, property)
}

// The state depends only on the writes. It does not depend on snapshots, crashes, skipped releases,
// rollbacks or omitted zero values.
func TestReleasesAgreeWithModel(t *testing.T) { synctest.Test(t, testReleasesAgreeWithModel) }

func testReleasesAgreeWithModel(t *testing.T) {
	checkInBubble(t, func(rt *rapid.T) {
		releases := []bookRelease{newBookRelease[item1, int](1), newBookRelease[item2, int](1),
			newBookRelease[item3, string](2), newBookRelease[item4, string](2), newBookRelease[item5, string](3)}
		if rapid.Bool().Draw(rt, "omitempty") {
			releases[1] = newBookRelease[item2Omitting, int](1)
		}
		e := newFileEnv(t)
		items := map[int]modelItem{}
		limit := ""
		var started []int // the indexes of the releases that have run
		for range rapid.IntRange(2, 5).Draw(rt, "starts") {
			// Start any later release, or roll back to one of the same version that has run before.
			var choices []int
			for i, r := range releases {
				newest := slices.Max(append([]int{0}, started...))
				isRollback := slices.Contains(started, i) && r.version == releases[newest].version
				if i >= newest || isRollback {
					choices = append(choices, i)
				}
			}
			current := rapid.SampledFrom(choices).Draw(rt, "release")
			started = append(started, current)
			p, err := releases[current].start(t, e)
			if err != nil {
				rt.Fatalf("start release %d: %v", current, err)
			}
			defer p.close()
			for range rapid.IntRange(0, 2).Draw(rt, "writes") {
				id, item := rapid.IntRange(1, 3).Draw(rt, "id"), new(drawItem(rt, current))
				items[id] = *item
				// One in four writes deletes the item.
				if rapid.IntRange(0, 3).Draw(rt, "kind") == 3 {
					item = nil
					delete(items, id)
				}
				if err := p.put(id, item); err != nil {
					rt.Fatalf("write: %v", err)
				}
				if releases[current].version == 1 {
					limit = "#0" // the migration to version 2 converts the stored limit 0
				}
			}
			if diff := p.diff(items, limit); diff != "" {
				rt.Fatalf("state of release %d mismatch (-want +got):\n%s", current, diff)
			}
			if rapid.Bool().Draw(rt, "kill") {
				e = e.copyAfterCrash(t)
			} else if err := p.close(); err != nil { // saves a snapshot
				rt.Fatalf("close: %v", err)
			}
		}
	})
}
