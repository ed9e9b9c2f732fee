package album

import (
	"context"
	"errors"
	"slices"
)

// isHidden reports whether all uploads of the photo are hidden.
func (p photo) isHidden() bool { return len(p.hidden) > 0 && len(p.hidden) == len(p.users) }

// IsHidden reports whether a photo is hidden, which means that only operators can view it. It
// returns ErrUnknown or ErrDeleted if the photo does not exist.
func (a *Album) IsHidden(ctx context.Context, id ID) (bool, error) {
	p, err := a.find(ctx, id)
	return p.isHidden(), err
}

// SetHidden hides or shows the given user's upload of a photo, and reports whether the photo is now
// hidden. It returns ErrUnknown or ErrDeleted if the photo does not exist, and ErrSender if the
// user did not upload it.
func (a *Album) SetHidden(ctx context.Context, id ID, user string, hide bool) (bool, error) {
	rejection, err := a.journal.Propose(ctx, change{Hide: id.String(), Show: !hide, By: user})
	if err := errors.Join(rejection, err); err != nil {
		return false, err
	}
	return a.IsHidden(ctx, id)
}

// applyHide applies an entry that hides or shows an upload, or returns why it is rejected.
func (a *Album) applyHide(c change) error {
	id, _ := ParseID(c.Hide) // SetHidden writes only valid IDs
	p, exists := a.photos[id]
	switch {
	case !exists:
		return ErrUnknown
	case p.deleted:
		return ErrDeleted
	case !slices.Contains(p.users, c.By):
		return ErrSender
	}
	p.hidden = without(p.hidden, c.By)
	if !c.Show {
		p.hidden = append(p.hidden, c.By)
	}
	a.photos[id] = p
	return nil
}
