package journal

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
)

// A release is a program's set of stored fields.
//
// A stored field can be unknown to a program for two reasons: a later release has added it, or this
// release has renamed or removed it. The data does not show which. The store therefore lists the
// releases that have opened the journal. A new release is added to the list only if it can read
// every stored field. A release that is already listed ignores unknown fields. However, it refuses
// to start on data with unknown fields unless the list also has a release with more fields, which
// could have written them.
type release struct {
	service    string
	version    int
	fieldCount int    // the number of stored fields
	hash       string // of their paths
	optional   int    // see fieldList
	logger     *slog.Logger

	store       *store.Store
	recordsRead int         // the number of list entries that have been read
	listed      atomic.Bool // the list has this release
	hasLarger   atomic.Bool // the list has a release with more fields
	zerosMatter atomic.Bool // some of those fields may be optional

	// These fields record what the process has read.
	sawData     atomic.Bool // a value in an unknown field, or an entry from a larger release
	sawZero     atomic.Bool // a zero in an unknown field
	sawUnmarked atomic.Bool // an entry whose writer has an unknown number of fields
}

// writerMark starts the Writer of a DB's slots, and is followed by its version and number of fields.
const writerMark = "jdb1"

func newRelease[S, C, R any](config Config[S, C, R]) *release {
	var fields fieldList
	fields.add(reflect.TypeFor[S](), string(stateKind), nil)
	fields.add(reflect.TypeFor[C](), string(changeKind), nil)
	paths := fields.paths
	slices.Sort(paths)
	sum := sha256.Sum256([]byte(strings.Join(paths, "\n")))
	return &release{
		service:    config.Service,
		version:    config.Version,
		fieldCount: len(paths),
		hash:       fmt.Sprintf("%x", sum),
		optional:   fields.optional,
		logger:     config.Logger,
	}
}

// isOutdated reports whether a snapshot could drop values that another release has stored.
func (r *release) isOutdated() bool {
	return r.sawData.Load() ||
		r.sawZero.Load() && r.zerosMatter.Load() ||
		r.sawUnmarked.Load() && r.hasLarger.Load()
}

func (r *release) markWriter(w *sharedlog.Writer) {
	copy(w[:], writerMark)
	binary.LittleEndian.PutUint16(w[4:], uint16(r.version))
	binary.LittleEndian.PutUint16(w[6:], uint16(r.fieldCount))
}

// noteWriter handles the writer of an entry. An entry from a larger release counts as data even if
// it has no unknown field, because that release's Apply may set such fields in the state.
func (r *release) noteWriter(w sharedlog.Writer) {
	version := binary.LittleEndian.Uint16(w[4:])
	fields := binary.LittleEndian.Uint16(w[6:])
	if string(w[:4]) != writerMark {
		r.sawUnmarked.Store(true)
	} else if version == uint16(r.version) && int(fields) > r.fieldCount {
		r.sawData.Store(true)
	}
}

// noteUnread handles the content of an unknown field, and reports whether the release is outdated.
func (r *release) noteUnread(c content) bool {
	switch c {
	case dataContent:
		r.sawData.Store(true)
	case zeroContent:
		r.sawZero.Store(true)
	}
	return r.isOutdated()
}

// readReleases reads the journal's settings, before the log is replayed.
func (c *codec) readReleases(ctx context.Context, st *store.Store) error {
	c.release.store = st
	legacy, err := st.ReadSetting(ctx, c.release.settingName("legacy"))
	if err != nil {
		return err
	}
	c.legacyVersion, _ = strconv.Atoi(legacy) // 0 if there is no setting
	return c.release.readList(ctx)
}

// recordRelease writes the journal's settings, after the log was replayed. It fails if the replay
// ignored an unknown field, unless the list has a larger release that could have written that
// field.
func (j *Journal[C, R]) recordRelease(ctx context.Context) error {
	release := j.machine.codec.release
	var unread error
	j.Read(func() { unread = j.machine.codec.unreadErr })
	if err := release.readList(ctx); err != nil { // a release may have started during the replay
		return err
	}
	if unread != nil && !release.hasLarger.Load() {
		return fmt.Errorf("journal: %w", unread)
	}
	err := j.recordLegacyVersion(ctx)
	if err == nil {
		err = release.register(ctx)
	}
	if release.isOutdated() && unread == nil { // otherwise decode has already logged this warning
		release.warnOutdated()
	}
	if disk.IsFull(err) || errors.Is(err, sharedlog.ErrFull) {
		return nil // the service still serves reads, and a later start writes the settings
	}
	return err
}

// recordLegacyVersion stores the highest version found in the journal as legacyVersion, unless the
// store already has this setting. Because the setting was missing, the replay has used the old
// behavior of Convert in all migrations, and skipped missing fields. That is wrong for migrations
// to versions above legacyVersion. If the program has such migrations, recordLegacyVersion also
// rebuilds the state.
func (j *Journal[C, R]) recordLegacyVersion(ctx context.Context) error {
	c := j.machine.codec
	if c.legacyVersion > 0 {
		return nil
	}
	var newestRead int
	j.Read(func() { newestRead = max(c.newestRead, 1) })
	legacy, err := j.store.Setting(ctx, c.release.settingName("legacy"), strconv.Itoa(newestRead))
	if err != nil {
		return err
	}
	err = j.Update(func() {
		c.legacyVersion, _ = strconv.Atoi(legacy)
		if c.legacyVersion < c.version {
			j.machine.rebuild()
		}
	})
	return cmp.Or(err, j.blockedErr())
}

// settingName returns the full name of one of the journal's settings. It includes the service,
// because several services may share a prefix in the store.
func (r *release) settingName(name string) string {
	return fmt.Sprintf("journal-%.40s-%s", r.service, name)
}

func (r *release) nextSettingName() string {
	return r.settingName(fmt.Sprintf("v%d-%d", r.version, r.recordsRead+1))
}

// readList reads the list entries that were added since the last call.
func (r *release) readList(ctx context.Context) error {
	for {
		record, err := r.store.ReadSetting(ctx, r.nextSettingName())
		if err != nil || record == "" {
			return err
		}
		r.addRecord(record)
	}
}

// register adds the release to the list, unless it is there.
func (r *release) register(ctx context.Context) error {
	own := fmt.Sprintf("%d %s %d", r.fieldCount, r.hash, r.optional)
	for !r.listed.Load() {
		record, err := r.store.Setting(ctx, r.nextSettingName(), own)
		if err != nil {
			return err
		}
		r.addRecord(record)
	}
	return nil
}

// addRecord handles the next entry of the list.
func (r *release) addRecord(record string) {
	r.recordsRead++
	number, rest, _ := strings.Cut(record, " ")
	hash, optional, _ := strings.Cut(rest, " ")
	if hash == r.hash {
		r.listed.Store(true)
	}
	fields, _ := strconv.Atoi(number) // register wrote the record, so the number is valid
	if fields > r.fieldCount {
		r.hasLarger.Store(true)
		if optional != strconv.Itoa(r.optional) {
			r.zerosMatter.Store(true)
		}
	}
}

// warnOutdated logs why the journal is not compacted, with the given log attributes.
func (r *release) warnOutdated(attributes ...any) {
	r.logger.Warn(fmt.Sprintf("another release stores fields that this program lacks, so the journal "+
		"is not compacted; run that release, or set Version to %d and add a migration that removes "+
		"or renames any of those fields that are stored", r.version+1), attributes...)
}
