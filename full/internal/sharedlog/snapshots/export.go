package snapshots

import "context"

// Export calls visit with the name and the stored bytes of each object of a snapshot.
func (s *Set) Export(ctx context.Context, stored *Stored, visit func(name string, data []byte) error) error {
	if err := visit(headPrefix+stored.name, stored.encode()); err != nil {
		return err
	}
	for i := int64(0); i*partBytes < stored.streamBytes; i++ {
		data, err := s.Objects.Get(ctx, stored.partName(i))
		if err != nil {
			return err
		}
		if err := visit(stored.partName(i), data); err != nil {
			return err
		}
	}
	return nil
}

// Clear deletes all snapshots.
func (s *Set) Clear(ctx context.Context) error {
	// In each name, a slot number follows the prefix. ":" sorts after all digits, so these ranges
	// cover all names.
	if err := s.Objects.Delete(ctx, headPrefix, headPrefix+":"); err != nil {
		return err
	}
	return s.Objects.Delete(ctx, statePrefix, statePrefix+":")
}
