package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"dongne/full/internal/bucket"
)

// checkedName is the object that lists the IDs from MarkChecked, one per line. It is not part of the
// manifest, because older releases reject unknown fields there. A split never changes, so every
// version of the list stays true, and a lost update only causes another check.
const checkedName = "checked"

// IndexIsCurrent reports whether a split's index is known to have the words that package line finds
// today. That is true if its ID has fixedWordsMark, or if it has passed MarkChecked.
func (c *Catalog) IndexIsCurrent(id string) bool {
	if strings.Contains(id, fixedWordsMark) {
		return true
	}
	_, checked := c.checked.Load(id)
	return checked
}

// LoadChecked reads the IDs that this or any other process has passed to MarkChecked.
func (c *Catalog) LoadChecked(ctx context.Context) error {
	data, _, err := c.bucket.Get(ctx, checkedName, 0, -1)
	if err != nil && !errors.Is(err, bucket.ErrAbsent) {
		return fmt.Errorf("catalog: read the list of checked splits: %w", err)
	}
	for id := range strings.FieldsSeq(string(data)) {
		c.checked.Store(strings.Clone(id), true)
	}
	return nil
}

// MarkChecked records that the indexes of some older splits are current. If it fails, only this
// Catalog remembers them.
func (c *Catalog) MarkChecked(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	for _, id := range ids {
		c.checked.Store(id, true)
	}
	var list []byte
	for _, s := range c.Manifest().Splits {
		if _, checked := c.checked.Load(s.ID); checked {
			list = fmt.Appendln(list, s.ID)
		}
	}
	if _, err := c.bucket.Put(ctx, checkedName, list, bucket.When{}); err != nil {
		return fmt.Errorf("catalog: write the list of checked splits: %w", err)
	}
	return nil
}
