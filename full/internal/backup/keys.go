package backup

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/sharedlog/store"
)

// maxValueBytes limits the size of a value in an archive. No store accepts a larger value.
const maxValueBytes = 4 << 20

// splitKey splits a key into the name of a log, a part and the rest. For example,
// shard-0/slot/00000000000000000007 has the log "shard-0" and the part "slot". All results are ""
// if the key does not belong to a log. A setting is stored as a log whose name has two elements,
// settings/<setting>.
func splitKey(key string) (log, part, rest string) {
	elements := strings.Split(key, "/")
	nameElements := 1
	if elements[0] == "settings" {
		nameElements = 2
	}
	parts := []string{basePart, floorPart, ownerPart, slotPart, snapshotsPart}
	if len(elements) < nameElements+2 || !slices.Contains(parts, elements[nameElements]) {
		return "", "", ""
	}
	log = strings.Join(elements[:nameElements], "/")
	rest = strings.Join(elements[nameElements+1:], "/")
	return log, elements[nameElements], rest
}

// stagedLog is one log that the archive lists under one service, unpacked into its own directory.
// That directory has a file for each object of the log's snapshots and bases. It also has a file
// named "slot" that holds all slots, each as a 4-byte length followed by the data.
type stagedLog struct {
	service, name  string
	dir            string
	bounds         sharedlog.Bounds
	objects        []string       // the keys of the objects, without the log's name
	damageErr      error          // reported only if this log is restored
	firstValueHash sharedlog.Hash // distinguishes different logs that have the same name
}

// keyStager writes the keys of an archive to the staging directory. It handles one log at a time,
// because the keys of a log are consecutive and sorted in an archive.
type keyStager struct {
	dir      string
	unpacked *unpackedArchive
	log      *stagedLog // the log that is being staged
	file     *os.File   // receives that log's slots
	buffer   *bufio.Writer
}

func (w *keyStager) add(service, key string, body io.Reader) error {
	log, part, rest := splitKey(key)
	if log == "" {
		w.unpacked.foreignKeys++
		return nil
	}
	value, err := io.ReadAll(io.LimitReader(body, maxValueBytes+1))
	switch {
	case err != nil:
		return err
	case len(value) > maxValueBytes || !fs.ValidPath(key):
		return fmt.Errorf("the backup has an invalid key %q", key)
	case log == store.MarkerLog(service):
		w.unpacked.ids[service], err = store.MarkerID(value)
		return err
	case strings.HasPrefix(log, store.MarkerLog("")), part == ownerPart:
		return nil // these keys are bookkeeping and not data; only earlier versions backed them up
	case log == store.ShardsLog:
		w.unpacked.shards[service] = string(value)
	}
	if w.log == nil || w.log.service != service || w.log.name != log {
		if err := w.open(service, log); err != nil {
			return err
		}
		w.log.firstValueHash = sharedlog.Sum(value)
	}
	if part == basePart || part == snapshotsPart {
		return w.log.addObject(part+"/"+rest, value)
	}
	return w.addNumbered(part, rest, value)
}

// addNumbered stages a key that ends in a slot number. Such a key is either a slot or a floor. A
// floor records the first slot that remains after the log was trimmed.
func (w *keyStager) addNumbered(part, digits string, value []byte) error {
	log := w.log
	number, err := strconv.ParseUint(digits, 10, 64)
	switch {
	case err != nil:
		w.unpacked.foreignKeys++
	case number < log.bounds.First: // a trimmed slot that had not been deleted yet
	case part == floorPart && log.bounds.Empty():
		log.bounds = sharedlog.Bounds{First: number, Last: number - 1}
	case part == slotPart && number == log.bounds.Last+1:
		log.bounds.Last = number
		// bufio.Writer remembers an error, so checking the second Write is enough.
		w.buffer.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(value))))
		_, err := w.buffer.Write(value)
		return err
	default:
		log.damageErr = fmt.Errorf("%w: slot %d of the log %s is missing",
			sharedlog.ErrDamaged, log.bounds.Last+1, log.name)
	}
	return nil
}

func (w *keyStager) open(service, name string) (err error) {
	if err := w.close(); err != nil {
		return err
	}
	dir := filepath.Join(w.dir, strconv.Itoa(len(w.unpacked.logs)))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	w.file, err = os.Create(filepath.Join(dir, slotPart))
	if err != nil {
		return err
	}
	w.buffer = bufio.NewWriter(w.file)
	w.log = &stagedLog{service: service, name: name, dir: dir, bounds: sharedlog.Bounds{First: 1}}
	w.unpacked.logs = append(w.unpacked.logs, w.log)
	return nil
}

func (w *keyStager) close() error {
	if w.log == nil {
		return nil
	}
	w.log = nil
	return errors.Join(w.buffer.Flush(), w.file.Close())
}

func (l *stagedLog) addObject(key string, value []byte) error {
	l.objects = append(l.objects, key)
	path := filepath.Join(l.dir, filepath.FromSlash(key))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, value, 0o600)
}

// openStaged returns the staged logs of a service as a source.
func openStaged(ctx context.Context, service, id string, logs []*stagedLog) (*store.Source, error) {
	source := &store.Source{Shared: true, ID: id, Settings: map[string]string{}}
	for _, log := range logs {
		if log.damageErr != nil {
			return nil, log.damageErr
		}
		if log.bounds.Last == 0 {
			continue
		}
		stored := store.StoredLog{
			Name: log.name, Bounds: log.bounds, Read: log.read,
			Snapshots: log.snapshotSet(snapshotsPart), Bases: log.snapshotSet(basePart),
		}
		if err := source.AddStored(ctx, service, stored); err != nil {
			return nil, err
		}
	}
	return source, nil
}

func (l *stagedLog) read(ctx context.Context, each func(slot uint64, data []byte) error) error {
	file, err := os.Open(filepath.Join(l.dir, slotPart))
	if err != nil {
		return err
	}
	defer file.Close()
	slots := bufio.NewReader(file)
	for slot := l.bounds.First; slot <= l.bounds.Last; slot++ {
		var length uint32
		if err := errors.Join(ctx.Err(), binary.Read(slots, binary.LittleEndian, &length)); err != nil {
			return err
		}
		data := make([]byte, length)
		if _, err := io.ReadFull(slots, data); err != nil {
			return err
		}
		if err := each(slot, data); err != nil {
			return err
		}
	}
	return nil
}

// Get implements snapshots.Log. It scans the whole log to find one slot, which is acceptable
// because it is called only once for each snapshot.
func (l *stagedLog) Get(ctx context.Context, wanted uint64) (found []byte, err error) {
	err = l.read(ctx, func(slot uint64, data []byte) error {
		if slot == wanted {
			found = data
		}
		return nil
	})
	if err == nil && found == nil {
		err = sharedlog.ErrAbsent
	}
	return found, err
}

// Trim implements snapshots.Log.
func (l *stagedLog) Trim(context.Context, uint64) error { return errors.ErrUnsupported }

func (l *stagedLog) snapshotSet(part string) snapshots.Set {
	return snapshots.Set{
		Objects: stagedObjects{log: l, prefix: part + "/"},
		Log:     func() snapshots.Log { return l },
	}
}

// stagedObjects is a snapshots.Objects that can only be read.
type stagedObjects struct {
	log    *stagedLog
	prefix string
}

func (o stagedObjects) Get(_ context.Context, name string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(o.log.dir, filepath.FromSlash(o.prefix+name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, sharedlog.ErrAbsent
	}
	return data, err
}

func (o stagedObjects) Names(_ context.Context, from, to string) (names []string, err error) {
	for _, key := range o.log.objects {
		name, ok := strings.CutPrefix(key, o.prefix)
		if ok && from <= name && name < to {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

func (stagedObjects) Put(context.Context, string, []byte) error { return errors.ErrUnsupported }

func (stagedObjects) Delete(context.Context, string, string) error { return errors.ErrUnsupported }
