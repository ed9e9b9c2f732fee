package store

import (
	"compress/gzip"
	"encoding/json"
	"fmt"

	"dongne/full/internal/backup"
	"dongne/full/logs/catalog"
)

// Counter implements backup.Counter for the logs service. It counts the lines in the splits, and
// the lines in the journal that are not in a split yet.
type Counter struct {
	manifest     *catalog.Manifest // nil if the splits are in a bucket
	writerName   string
	journalLines int
}

// Add implements backup.Counter.
func (c *Counter) Add(item backup.Item) error {
	switch {
	case item.Kind == backup.File && item.Name == "lines/manifest.json.gz":
		text, err := gzip.NewReader(item.Body)
		if err != nil {
			return err
		}
		return json.NewDecoder(text).Decode(&c.manifest)
	case item.Kind == backup.File && item.Name == "journal/writer":
		id, err := item.Bytes()
		c.writerName = fmt.Sprintf("%x", id)
		return err
	case item.Kind != backup.Slot || item.Name != "journal":
		return nil
	case c.manifest != nil && item.Slot <= c.manifest.Published[c.writerName]:
		return nil // the slot's lines are counted with the splits
	}
	data, err := item.Bytes()
	if err != nil {
		return err
	}
	slot, err := readSlot(data)
	c.journalLines += slot.lineCount
	return err
}

// Summary implements backup.Counter.
func (c *Counter) Summary() (string, error) {
	lines := c.journalLines
	if c.manifest == nil {
		return backup.Count(lines, "line") + " in the journal; the bucket is not in the backup", nil
	}
	for _, split := range c.manifest.Splits {
		lines += int(split.Rows)
	}
	return backup.Count(lines, "line"), nil
}
