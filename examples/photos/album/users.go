package album

import (
	"context"
	"errors"
	"maps"
	"slices"

	"dongne/internal/feed"
)

// Users returns the IDs of all users who have uploaded or deleted a photo, in no particular order.
func (a *Album) Users(ctx context.Context) ([]string, error) {
	err := a.journal.Fresh(ctx)
	users := map[string]bool{}
	a.journal.Read(func() {
		for _, p := range a.photos {
			for _, user := range p.users {
				users[user] = true
			}
		}
	})
	return slices.Collect(maps.Keys(users)), err
}

// PhotosOf returns the photos that a user has uploaded. The result includes the photos that the
// user has already deleted, so that an interrupted cleanup can be repeated.
func (a *Album) PhotosOf(ctx context.Context, user string) ([]ID, error) {
	err := a.journal.Fresh(ctx)
	var ids []ID
	a.journal.Read(func() {
		for id, p := range a.photos {
			if slices.Contains(p.users, user) {
				ids = append(ids, id)
			}
		}
	})
	return ids, err
}

// Position returns the stored position in the auth service's feed of deleted users. For every user
// who appears in the feed before that position, the photos have already been removed.
func (a *Album) Position(ctx context.Context) (position string, err error) {
	err = a.journal.Fresh(ctx)
	a.journal.Read(func() { position = a.position })
	return position, err
}

// SavePosition stores a new position in the auth service's feed of deleted users. It returns
// feed.ErrMoved if another process has changed the position first.
func (a *Album) SavePosition(ctx context.Context, step feed.Step) error {
	rejection, err := a.journal.Propose(ctx, change{Step: &step})
	return errors.Join(rejection, err)
}
