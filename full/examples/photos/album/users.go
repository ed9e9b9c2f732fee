package album

import (
	"context"
	"maps"
	"slices"

	"dongne/full/internal/feed"
)

// Users returns the IDs of all users who have uploaded or deleted a photo, in no particular order.
func (a *Album) Users(ctx context.Context) ([]string, error) {
	err := a.db.Fresh(ctx)
	users := map[string]bool{}
	a.db.ReadLocal(func(s *state) {
		for _, p := range s.Photos {
			for _, user := range p.Users {
				users[user] = true
			}
		}
	})
	return slices.Collect(maps.Keys(users)), err
}

// PhotosOf returns the photos that a user has uploaded. The result includes the photos that the
// user has already deleted, so that an interrupted cleanup can be repeated.
func (a *Album) PhotosOf(ctx context.Context, user string) ([]ID, error) {
	err := a.db.Fresh(ctx)
	var ids []ID
	a.db.ReadLocal(func(s *state) {
		for key, p := range s.Photos {
			if slices.Contains(p.Users, user) {
				id, _ := ParseID(key) // apply stores only valid IDs
				ids = append(ids, id)
			}
		}
	})
	return ids, err
}

// Position returns the stored position in the auth service's feed of deleted users. For every user
// who appears in the feed before that position, the photos have already been removed.
func (a *Album) Position(ctx context.Context) (position string, err error) {
	err = a.db.Fresh(ctx)
	a.db.ReadLocal(func(s *state) { position = s.Position })
	return position, err
}

// SavePosition stores a new position in the auth service's feed of deleted users. It returns
// feed.ErrMoved if another process has changed the position first.
func (a *Album) SavePosition(ctx context.Context, step feed.Step) error {
	_, err := a.db.Propose(ctx, change{Step: &step})
	return err
}
