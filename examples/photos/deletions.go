package main

import (
	"context"
	"errors"
	"log/slog"

	"dongne/examples/photos/album"
	"dongne/internal/people"
)

// followDeletions deletes the photos of each user who is deleted in auth, until ctx is done.
func followDeletions(ctx context.Context, a *album.Album, c config, log *slog.Logger) {
	people.Deletions{
		Credentials: c.credentials,
		Log:         log,
		Position:    a.Position,
		Save:        a.SavePosition,
		Users:       a.Users,
		Remove: func(ctx context.Context, user string) error {
			return deletePhotosOf(ctx, a, c.purger, user)
		},
	}.Run(ctx)
}

// deletePhotosOf withdraws all uploads of a user. A photo that another user has uploaded too stays.
func deletePhotosOf(ctx context.Context, a *album.Album, p purger, user string) error {
	ids, err := a.PhotosOf(ctx, user)
	if err != nil {
		return err
	}
	var gone []album.ID
	for _, id := range ids {
		isGone, err := a.Delete(ctx, id, user, false)
		if err != nil && !errors.Is(err, album.ErrSender) { // another process may have been first
			return err
		}
		if isGone {
			gone = append(gone, id)
		}
	}
	// The photos are deleted first, so that a CDN that is down does not keep any of them here.
	for _, id := range gone {
		if err := p.purge(ctx, id.String()); err != nil {
			return err
		}
	}
	return nil
}
