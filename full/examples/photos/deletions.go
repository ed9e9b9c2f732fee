package main

import (
	"context"
	"errors"
	"log/slog"

	"dongne/full/examples/photos/album"
	"dongne/full/internal/people"
)

// followDeletions reads the auth service's feed of deleted users, and deletes the photos of each
// such user. It runs until ctx is done.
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

// deletePhotosOf withdraws all uploads of a user. A photo that another user has also uploaded stays
// in the album.
func deletePhotosOf(ctx context.Context, a *album.Album, p purger, user string) error {
	ids, err := a.PhotosOf(ctx, user)
	if err != nil {
		return err
	}
	var gone []album.ID
	for _, id := range ids {
		const asOperator = false
		isGone, err := a.Delete(ctx, id, user, asOperator)
		// ErrSender means that the user is no longer one of the photo's uploaders, because another
		// process has already withdrawn the upload.
		if err != nil && !errors.Is(err, album.ErrSender) {
			return err
		}
		if isGone {
			gone = append(gone, id)
		}
	}
	// Purge the CDN only after all deletions, so that a CDN outage cannot prevent a deletion.
	for _, id := range gone {
		if err := p.purge(ctx, id.String()); err != nil {
			return err
		}
	}
	return nil
}
