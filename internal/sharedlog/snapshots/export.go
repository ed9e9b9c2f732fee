package snapshots

import "context"

// Export calls each for the objects of a snapshot, as they are stored.
func (s *Set) Export(ctx context.Context, stored *Stored, each func(name string, data []byte) error) error {
	if err := each(heads+stored.name, stored.encode()); err != nil {
		return err
	}
	for i := int64(0); i*partBytes < stored.stream; i++ {
		data, err := s.Objects.Get(ctx, stored.part(i))
		if err != nil {
			return err
		}
		if err := each(stored.part(i), data); err != nil {
			return err
		}
	}
	return nil
}

// Clear deletes all snapshots.
func (s *Set) Clear(ctx context.Context) error {
	if err := s.Objects.Delete(ctx, heads, heads+":"); err != nil {
		return err
	}
	return s.Objects.Delete(ctx, states, states+":")
}
