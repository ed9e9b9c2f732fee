package backup

import (
	"archive/tar"
	"context"
	"fmt"
	"path"

	"dongne/full/internal/sharedlog/store"
)

// A key has the form <log>/<part>/<rest>. These are the parts, in the order in which they appear in
// an archive.
const (
	basePart      = "base"
	floorPart     = "floor"
	ownerPart     = "owner" // only in archives of earlier versions
	slotPart      = "slot"
	snapshotsPart = "snapshots"
)

func numberedKey(log, part string, number uint64) string {
	return fmt.Sprintf("%s/%s/%020d", log, part, number)
}

// writeShared writes a service's data from a shared store to the archive, and counts it.
func (s *scan) writeShared(ctx context.Context, source *store.Source, archive *tar.Writer) error {
	printWarnings(s.warnings, source.Warnings)
	put := func(key string, value []byte) error {
		name := path.Join(keysDir, s.service, key)
		header := &tar.Header{Format: tar.FormatPAX, Name: name, Mode: 0o600, Size: int64(len(value))}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err := archive.Write(value)
		return err
	}
	marker := store.EncodeMarker(s.service, source.ID)
	if err := put(numberedKey(store.MarkerLog(s.service), slotPart, 1), marker); err != nil {
		return err
	}
	for _, setting := range source.SettingLogs() {
		err := setting.Read(ctx, func(slot uint64, value []byte) error {
			s.add(itemOf(File, setting.Name, 0, value))
			return put(numberedKey(setting.Name, slotPart, slot), value)
		})
		if err != nil {
			return err
		}
	}
	// Write the logs that have a snapshot first. A running service can trim those logs at any time,
	// which would delete slots that the backup still needs.
	for _, withSnapshot := range []bool{true, false} {
		for _, log := range source.Logs {
			if withSnapshot != (log.Snapshot != nil) {
				continue
			}
			if err := s.writeSharedLog(ctx, log, put); err != nil {
				return fmt.Errorf("back up %s: %w", s.service, err)
			}
		}
	}
	return nil
}

func (s *scan) writeSharedLog(
	ctx context.Context, log *store.SourceLog, put func(string, []byte) error,
) error {
	export := func(part string, blob *store.Blob) error {
		if blob == nil {
			return nil
		}
		return blob.Export(ctx, func(name string, data []byte) error {
			return put(path.Join(log.Name, part, name), data)
		})
	}
	if err := export(basePart, log.Base); err != nil {
		return err
	}
	if log.First > 1 {
		s.addBlob(ctx, Item{Kind: File, Name: log.Name + "/" + basePart}, log.Base)
		s.addBlob(ctx, Item{Kind: Snapshot, Name: log.Name}, log.Snapshot)
		if err := put(numberedKey(log.Name, floorPart, log.First), nil); err != nil {
			return err
		}
	}
	err := log.Read(ctx, func(slot uint64, data []byte) error {
		if err := s.addSlot(log.Name, slot, data); err != nil {
			return err
		}
		return put(numberedKey(log.Name, slotPart, slot), data)
	})
	if err != nil {
		return err
	}
	return export(snapshotsPart, log.Snapshot)
}

// addBlob counts a snapshot or a base as the given item. It does nothing if blob is nil.
func (s *scan) addBlob(ctx context.Context, item Item, blob *store.Blob) {
	if blob == nil {
		return
	}
	content := blob.Open(ctx)
	defer content.Close()
	item.Size, item.Body = blob.Size, content
	s.add(item)
}
