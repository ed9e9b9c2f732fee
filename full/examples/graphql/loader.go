package main

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const maxBatchIDs = 100 // the most IDs that auth and the market accept in one request

// A referrer is an item that contains the IDs of people or listings.
type referrer interface {
	// expectReferences passes those IDs to the caller's loaders.
	expectReferences(ctx context.Context)
}

// A loadable is a referrer that a loader can fetch by its key.
type loadable interface {
	referrer
	key() string
}

// A loader fetches items by ID in batches. The code that receives a list calls expect with the IDs
// in that list. The first call to load then fetches all of them, and later calls find their item in
// the cache.
//
// Other GraphQL servers usually form a batch by collecting IDs for a few milliseconds. On a busy
// machine, fewer IDs would arrive in that time, so that method would send more requests.
type loader[T loadable] struct {
	path string // a route that accepts ?ids=a,b

	mu       sync.Mutex
	expected []string
	cache    map[string]*T // nil for an ID that the service does not know
	// err is the first failure. Later loads return it instead of calling the service again.
	err error
}

// validID matches the IDs of users and listings. The loader ignores any other ID. This matters
// because the listing ID of a chat room is a string that its creator chose. A comma in it would
// break the comma-separated batch, and with it the listings of all other rooms.
var validID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// expect adds an ID to the next batch. It sends no request.
func (l *loader[T]) expect(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if validID.MatchString(id) {
		l.expected = append(l.expected, id)
	}
}

// load returns the item with the given ID, or nil if there is none.
func (l *loader[T]) load(ctx context.Context, id string) (*T, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if item, ok := l.cache[id]; ok || !validID.MatchString(id) {
		return item, nil
	}
	if l.err == nil {
		l.err = l.fetch(ctx, l.nextBatch(id))
	}
	return l.cache[id], l.err
}

// nextBatch returns the IDs for one request: the given ID, followed by as many expected IDs as fit.
// It removes those IDs from l.expected.
func (l *loader[T]) nextBatch(id string) []string {
	ids := []string{id}
	for len(l.expected) > 0 && len(ids) < maxBatchIDs {
		next := l.expected[0]
		l.expected = l.expected[1:]
		if _, cached := l.cache[next]; !cached && !slices.Contains(ids, next) {
			ids = append(ids, next)
		}
	}
	return ids
}

func (l *loader[T]) fetch(ctx context.Context, ids []string) error {
	found, err := get[page[T]](ctx, l.path, url.Values{"ids": {strings.Join(ids, ",")}})
	if err != nil {
		return err
	}
	for _, id := range ids {
		l.cache[id] = nil
	}
	for _, item := range found.Items {
		l.cache[item.key()] = &item
		item.expectReferences(ctx)
	}
	return nil
}
