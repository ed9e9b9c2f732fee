package album

import (
	"context"
	"slices"
)

// isHidden reports whether all uploads of the photo are hidden.
func (p photo) isHidden() bool { return len(p.Hidden) > 0 && len(p.Hidden) == len(p.Users) }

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
	_, err := a.db.Propose(ctx, change{Hide: id.String(), Show: !hide, By: user})
	if err != nil {
		return false, err
	}
	return a.IsHidden(ctx, id)
}

// applyHide applies an entry that hides or shows an upload, or returns why it is rejected.
func (s *state) applyHide(c change) error {
	id, _ := ParseID(c.Hide) // SetHidden writes only valid IDs
	p, exists := s.Photos[id.String()]
	switch {
	case !exists:
		return ErrUnknown
	case p.Deleted:
		return ErrDeleted
	case !slices.Contains(p.Users, c.By):
		return ErrSender
	}
	p.Hidden = without(p.Hidden, c.By)
	if !c.Show {
		p.Hidden = append(p.Hidden, c.By)
	}
	s.Photos[id.String()] = p
	return nil
}
