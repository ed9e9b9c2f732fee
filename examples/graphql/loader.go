package main

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const maxBatchIDs = 100 // the limit of auth and the market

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
// in it. The first load then fetches all of them, and the other loads find their item in the cache.
// A loader that collects IDs for a few milliseconds would send more requests on a busy machine.
type loader[T loadable] struct {
	path string // a route that accepts ?ids=a,b

	mu       sync.Mutex
	expected []string
	cache    map[string]*T // nil for an ID that the service does not know
	err      error         // after a failure, the query does not wait for the service again
}

// validID matches the IDs of users and listings. Any user can choose the item ID of a chat room, and
// one with a comma must not break the batch for the other rooms.
var validID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// expect adds an ID to the next batch. It sends no request.
func (l *loader[T]) expect(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if validID.MatchString(id) {
		l.expected = append(l.expected, id)
	}
}

// load returns the item with an ID, or nil if there is none.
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

// nextBatch returns id, and removes as many expected IDs as fit in the same request.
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
