package node

import (
	"errors"
	"io"
	"os"

	"dongne/full/internal/backup"
	"dongne/full/search/base"
)

// Counter counts the listings in a backup. It implements backup.Counter.
type Counter struct{ ids map[string]struct{} }

// NewCounter returns a Counter for an empty collection.
func NewCounter() *Counter { return &Counter{ids: map[string]struct{}{}} }

// Add implements backup.Counter. A backup can contain a write twice, in the base and in a log slot.
// That does not affect the count, because only the last write of each listing matters.
func (c *Counter) Add(item backup.Item) error {
	if item.Kind == backup.File && item.Name == "log/base" {
		return c.addBase(item.Body)
	}
	if item.Kind != backup.Slot || item.Name != "log" {
		return nil
	}
	commands, err := backup.Commands(item)
	if err != nil {
		return err
	}
	for _, command := range commands {
		if err := c.apply(command.Data); err != nil {
			return err
		}
	}
	return nil
}

// addBase counts the listings in a base. It copies the base to a temporary file, because package
// base needs random access.
func (c *Counter) addBase(content io.Reader) error {
	temporary, err := os.CreateTemp("", "dongne-base-")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	_, err = io.Copy(temporary, content)
	if err := errors.Join(err, temporary.Close()); err != nil {
		return err
	}
	file, err := base.Open(temporary.Name())
	if err != nil {
		return err
	}
	defer file.Close()
	for slot := uint64(0); slot < file.Slot(); {
		var writes []base.Write
		slot, writes, err = file.Read(slot + 1)
		if err != nil {
			return err
		}
		for _, write := range writes {
			if err := c.apply(write.Data); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Counter) apply(command []byte) error {
	id, err := listingIDOf(command)
	if err != nil {
		return err
	}
	switch command[0] {
	case documentCommand:
		c.ids[string(id)] = struct{}{}
	case deleteCommand:
		delete(c.ids, string(id))
	}
	return nil
}

// Summary implements backup.Counter.
func (c *Counter) Summary() (string, error) { return backup.Count(len(c.ids), "listing"), nil }
