package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/wait"
)

const (
	shardPrefix = "shard-"
	// snapshotsName is the name of a log's shared snapshots.
	snapshotsName = "snapshots"
	// maxListedShards limits the shard count that findUnlistedLogs accepts from the setting
	// "shards".
	maxListedShards = 1024

	copyAttempts   = 20
	copyRetryPause = time.Second
)

// OpenShared returns the data that several services had at one instant. All of them must use the same
// shared store. It writes nothing, and the services may be running.
func OpenShared(ctx context.Context, stores []*Store) ([]*Source, error) {
	cuts, err := cutAndPrefetch(ctx, stores)
	if err != nil {
		return nil, err
	}
	var sources []*Source
	for i, s := range stores {
		source := &Source{
			Shared:    true,
			ID:        cuts[i].id,
			Settings:  map[string]string{},
			lastSlots: cuts[i].lastSlots(),
		}
		for _, log := range cuts[i].logs {
			if err := source.AddStored(ctx, s.service, log); err != nil {
				return nil, fmt.Errorf("read %s from %s: %w", s.service, s.Place(), err)
			}
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// A cut is a consistent view of a service's nonempty logs in a shared store at one instant.
type cut struct {
	id    string
	moved bool // the data is marked as moved, so the logs may be sealed
	logs  []StoredLog
}

func (c cut) lastSlots() map[string]uint64 {
	ends := map[string]uint64{}
	for _, log := range c.logs {
		ends[log.Name] = log.Bounds.Last
	}
	return ends
}

// cutLogs returns a cut for each store, all taken at the same instant.
func cutLogs(ctx context.Context, stores []*Store) ([]cut, error) {
	if len(stores) == 0 {
		return nil, nil
	}
	cuts, names := make([]cut, len(stores)), make([][]string, len(stores))
	var paths []string
	for i, s := range stores {
		_, loc, err := s.verifyPairing(ctx)
		if err != nil {
			return nil, err
		}
		cuts[i].id = loc.marker.ID
		cuts[i].moved = loc.marker.Moved != ""
		names[i], err = s.listLogs(ctx)
		if err != nil {
			return nil, err
		}
		paths = append(paths, s.paths(names[i])...)
	}
	bounds, err := stores[0].remote.bulk().Bounds(ctx, paths)
	if err != nil {
		return nil, err
	}
	// bounds has one element for each path, so consume it in the same order.
	for i, s := range stores {
		for _, name := range names[i] {
			if cuts[i].moved {
				bounds[0], err = s.boundsWithoutSeal(ctx, name, bounds[0])
				if err != nil {
					return nil, err
				}
			}
			// A trimmed log without slots has lost them. Include it, so that AddStored rejects it.
			if !bounds[0].Empty() || bounds[0].First > 1 {
				cuts[i].logs = append(cuts[i].logs, s.storedLog(name, bounds[0]))
			}
			bounds = bounds[1:]
		}
	}
	return cuts, nil
}

func (s *Store) paths(logs []string) (paths []string) {
	for _, log := range logs {
		paths = append(paths, s.prefix+"/"+log)
	}
	return paths
}

// listLogs returns the names of the service's logs and settings, some of which may be empty.
func (s *Store) listLogs(ctx context.Context) ([]string, error) {
	logs, err := s.logIndex().Names(ctx, "!", "~") // a range that includes every valid name
	if err != nil {
		return nil, err
	}
	unlisted, err := s.findUnlistedLogs(ctx, logs)
	logs = append(logs, unlisted...)
	slices.Sort(logs)
	return logs, err
}

// findUnlistedLogs returns the service's logs that are missing from the index. Earlier versions
// kept no index, so the function tries the names that those versions may have used.
func (s *Store) findUnlistedLogs(ctx context.Context, listed []string) (logs []string, err error) {
	shards, err := s.readSlot(ctx, s.prefix, ShardsLog, 1)
	if err != nil {
		return nil, err
	}
	var local []string // each open log has a subdirectory for its snapshot
	if s.dir != "" {
		local, err = subdirectories(s.dir)
		if err != nil {
			return nil, err
		}
	}
	names := slices.Clone(builtIn[s.service].directories)
	if !IsBuiltIn(s.service) {
		names = slices.Concat(s.journalNames(), local)
	}
	number, _, _ := strings.Cut(string(shards), " ")
	count, _ := strconv.Atoi(number) // 0 if the service has no shards
	for i := range min(count, maxListedShards) {
		names = append(names, shardPrefix+strconv.Itoa(i))
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return checkName(name) != nil || name == lostWritesDirName
	})
	for _, name := range append(names, ShardsLog) {
		if slices.Contains(listed, name) || slices.Contains(logs, name) {
			continue
		}
		owner, err := s.readSlot(ctx, s.prefix, ownerLog(name), 1)
		if err != nil {
			return nil, err
		}
		if string(owner) == s.service || owner == nil && s.wroteUnmarked(name, string(shards), local) {
			logs = append(logs, name)
		}
	}
	return logs, nil
}

// wroteUnmarked reports whether a log without a recorded owner belongs to this service. shards is
// the value in ShardsLog, and local lists the subdirectories of the service's data directory.
func (s *Store) wroteUnmarked(log, shards string, local []string) bool {
	owner := LegacyOwner(log, shards)
	switch {
	case owner == s.service || !s.hasPrefix:
		return true
	case log == journalName:
		return path.Base(s.prefix) == s.service
	case IsBuiltIn(s.service):
		return false
	}
	return owner == "" || slices.Contains(local, log)
}

// A StoredLog is a log in the form that a shared store has, with its snapshots and bases as objects.
type StoredLog struct {
	Name             string
	Bounds           sharedlog.Bounds
	Read             func(ctx context.Context, visit func(slot uint64, data []byte) error) error
	Snapshots, Bases snapshots.Set
}

func (s *Store) storedLog(name string, bounds sharedlog.Bounds) StoredLog {
	read := func(ctx context.Context, visit func(uint64, []byte) error) error {
		engine, err := s.openEngine(name)
		if err != nil {
			return err
		}
		get := func(ctx context.Context, slot uint64) (data []byte, err error) {
			err = retryRequest(ctx, func() error {
				data, err = engine.Get(ctx, slot)
				return err
			})
			return data, describeReadError(name, slot, err)
		}
		return readRange(bounds, get)(ctx, visit)
	}
	return StoredLog{
		Name: name, Bounds: bounds, Read: read,
		Snapshots: s.snapshotSet(name, snapshotsName), Bases: s.snapshotSet(name, baseName),
	}
}

func describeReadError(log string, slot uint64, err error) error {
	switch {
	case errors.Is(err, sharedlog.ErrAbsent):
		return fmt.Errorf("%w: slot %d of the log %s is missing", sharedlog.ErrDamaged, slot, log)
	case errors.Is(err, sharedlog.ErrTrimmed):
		return fmt.Errorf("log %s: %w", log, errTrimmedDuringCopy)
	}
	return err
}

// retryRequest calls request until it succeeds or fails permanently, but at most copyAttempts
// times. This lets a long copy survive a short outage.
func retryRequest(ctx context.Context, request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		if err == nil || isPermanent(err) || attempt == copyAttempts {
			return err
		}
		if wait.Sleep(ctx, copyRetryPause) != nil {
			return err
		}
	}
}

// isPermanent reports whether repeating the request that returned err cannot help.
func isPermanent(err error) bool {
	permanent := []error{
		sharedlog.ErrAbsent, sharedlog.ErrTrimmed, sharedlog.ErrDamaged, sharedlog.ErrStopped,
		sharedlog.ErrRefused, sharedlog.ErrFull, sharedlog.ErrTooLarge, sharedlog.ErrAhead,
		errNewerFormat,
	}
	return slices.ContainsFunc(permanent, func(target error) bool { return errors.Is(err, target) })
}

// AddStored adds a log or a setting of a service. It selects the newest intact snapshot and base
// within the log's bounds, and fails if the log is trimmed and lacks them.
func (s *Source) AddStored(ctx context.Context, service string, stored StoredLog) error {
	if name, ok := strings.CutPrefix(stored.Name, settingsName+"/"); ok {
		if stored.Bounds != (sharedlog.Bounds{First: 1, Last: 1}) {
			return fmt.Errorf("%w: the setting %s has several values", sharedlog.ErrDamaged, name)
		}
		return stored.Read(ctx, func(_ uint64, value []byte) error {
			s.Settings[name] = string(value)
			return nil
		})
	}
	log := &SourceLog{Name: stored.Name, First: stored.Bounds.First, Read: stored.Read}
	s.Logs = append(s.Logs, log)
	if needsNoSnapshot(service, log) {
		return nil
	}
	var err error
	log.Snapshot, err = s.selectBlob(ctx, stored, snapshotsName)
	if err != nil {
		return err
	}
	log.Base, err = s.selectBlob(ctx, stored, baseName)
	needsBase := service == "search"
	lacksBlob := log.Snapshot == nil || needsBase && log.Base == nil
	if err == nil && log.First > 1 && lacksBlob {
		return fmt.Errorf("the snapshot or base of %s is missing or damaged, and its log was trimmed, so "+
			"%s could not start from a copy. Keep your last backup; if %[2]s is running, try again later",
			log.Name, service)
	}
	return err
}

// selectBlob returns the newest intact snapshot or base within the bounds of a log, or nil.
func (s *Source) selectBlob(ctx context.Context, log StoredLog, kind string) (*Blob, error) {
	set := log.Snapshots
	if kind == baseName {
		set = log.Bases
	}
	set.Damaged = func(name string, err error) { s.warnDamaged(path.Join(log.Name, kind, name), err) }
	intact, err := set.Verify(ctx)
	i := slices.IndexFunc(intact, func(stored *snapshots.Stored) bool {
		return stored.Slot <= log.Bounds.Last
	})
	if err != nil || i < 0 {
		return nil, err
	}
	stored := intact[i]
	var head []byte
	if kind == snapshotsName {
		head = stored.Encode()
	}
	describe := func(err error) error {
		if errors.Is(err, sharedlog.ErrAbsent) {
			return fmt.Errorf("a running service replaced %s/%s during the copy; try again", log.Name, kind)
		}
		return err
	}
	return &Blob{
		Size: int64(len(head)) + stored.StateBytes,
		Copy: func(ctx context.Context, to io.Writer) error {
			if _, err := to.Write(head); err != nil {
				return err
			}
			return describe(set.Read(ctx, stored, to))
		},
		Export: func(ctx context.Context, visit func(string, []byte) error) error {
			return describe(set.Export(ctx, stored, visit))
		},
	}, nil
}
