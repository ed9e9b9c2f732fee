package node

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"dongne/full/chat/room"
	"dongne/full/internal/gossip"
	"dongne/full/internal/history"
	"dongne/full/internal/wire"
)

// A journal lists the entries of the logs in the order in which this node applied them. That order
// is causal, and preserves the order within each origin. The journal also has a copy of each entry,
// so the node never needs random access to the logs. The journal keeps the following parts in a
// history.Store:
//
//	commands   a blob for each entry, as it is in the log
//	records    a row for each entry; see record
//	origin-N   a row for each entry of origin number N, with its record number (4 bytes)
//
// A journal is guarded by Node.mu. Call the methods that look at records inside Node.guard.
type journal struct {
	store    *history.Store
	commands *history.Blobs
	records  *history.Table
	origins  []originLog
	numbers  map[gossip.Origin]uint16 // index of each origin in origins
	have     gossip.Vector            // last sequence number of each origin
	cache    *replayCache
}

// defaultMaxRecords is the number of records at which a node stops accepting writes. Record numbers
// have 32 bits. The last 1<<24 numbers are reserved for entries that other nodes have already
// accepted, which this node cannot reject.
const defaultMaxRecords = min(math.MaxUint32, math.MaxInt) - 1<<24

// A record describes one entry. Its row in the records table contains all fields except number, in
// this order, little endian.
type record struct {
	number       uint32  // index of the row
	command      uint64  // reference into journal.commands
	room         room.ID // 0 if the event concerns several rooms, or none
	commandBytes uint32  // size of the command in bytes
	eventBytes   uint32  // size of the encoded event, which is the end of the command
	seq          uint32  // sequence number within the origin
	origin       uint16  // index in journal.origins
	checksum     uint16  // short checksum of the encoded event
}

const (
	recordBytes       = 32
	recordNumberBytes = 4
)

// An originLog lists the entries of one origin.
type originLog struct {
	origin  gossip.Origin
	records *history.Table
}

func (l originLog) lastSeq() uint64 { return uint64(l.records.Len()) }

// recordNumber returns the number of the record with a sequence number, which must exist.
func (l originLog) recordNumber(seq uint64) uint32 {
	return binary.LittleEndian.Uint32(l.records.Row(int(seq - 1)))
}

// newJournal returns the journal that is stored in h. If h is not empty, call readOrigins next.
func newJournal(h *history.Store) *journal {
	return &journal{
		store:    h,
		commands: h.Blobs("commands"),
		records:  h.Table("records", recordBytes),
		numbers:  make(map[gossip.Origin]uint16),
		have:     make(gossip.Vector),
		cache:    newReplayCache(),
	}
}

// appendOrigins appends the encoded list of origins to b. This list is the only part of the journal
// that the history files do not contain.
func (j *journal) appendOrigins(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(j.origins)))
	for _, log := range j.origins {
		b = wire.AppendString(b, log.origin.Node)
		b = binary.AppendUvarint(b, log.origin.Incarnation)
	}
	return b
}

// readOrigins decodes the output of appendOrigins.
func (j *journal) readOrigins(r *wire.Reader) {
	for range r.Count(1) {
		o := gossip.Origin{Node: r.Text(), Incarnation: r.Uvarint()}
		number := j.originNumber(o)
		j.have[o] = j.origins[number].lastSeq()
	}
}

// originNumber returns the index of an origin in j.origins, and adds the origin if it is new.
func (j *journal) originNumber(o gossip.Origin) uint16 {
	number, known := j.numbers[o]
	if !known {
		number = uint16(len(j.origins))
		j.numbers[o] = number
		records := j.store.Table(fmt.Sprintf("origin-%d", number), recordNumberBytes)
		j.origins = append(j.origins, originLog{origin: o, records: records})
	}
	return number
}

// len returns the number of records.
func (j *journal) len() int { return j.records.Len() }

// add appends an entry and returns its record. The encoded event must be a suffix of the command.
// add panics if the entry is not the next one of its origin.
func (j *journal) add(id entryID, roomID room.ID, command, event []byte) record {
	origin := j.originNumber(id.origin)
	log := j.origins[origin]
	if id.seq != log.lastSeq()+1 {
		panic(fmt.Sprintf("node: entry %d of %v follows entry %d", id.seq, id.origin, log.lastSeq()))
	}
	r := record{
		number:       uint32(j.len()),
		command:      j.commands.Append(command),
		room:         roomID,
		commandBytes: uint32(len(command)),
		eventBytes:   uint32(len(event)),
		seq:          uint32(id.seq),
		origin:       origin,
		checksum:     room.ShortChecksum(event),
	}
	var row [recordBytes]byte
	j.records.Append(r.appendRow(row[:0]))
	log.records.Append(binary.LittleEndian.AppendUint32(row[:0], r.number))
	j.have[id.origin] = id.seq
	return r
}

func (r record) appendRow(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, r.command)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.room))
	b = binary.LittleEndian.AppendUint32(b, r.commandBytes)
	b = binary.LittleEndian.AppendUint32(b, r.eventBytes)
	b = binary.LittleEndian.AppendUint32(b, r.seq)
	b = binary.LittleEndian.AppendUint16(b, r.origin)
	return binary.LittleEndian.AppendUint16(b, r.checksum)
}

// record returns the record with the given number, which must exist.
func (j *journal) record(number uint32) record {
	row := j.records.Row(int(number))
	return record{
		number:       number,
		command:      binary.LittleEndian.Uint64(row),
		room:         room.ID(binary.LittleEndian.Uint64(row[8:])),
		commandBytes: binary.LittleEndian.Uint32(row[16:]),
		eventBytes:   binary.LittleEndian.Uint32(row[20:]),
		seq:          binary.LittleEndian.Uint32(row[24:]),
		origin:       binary.LittleEndian.Uint16(row[28:]),
		checksum:     binary.LittleEndian.Uint16(row[30:]),
	}
}

// copyEvent returns a copy of the encoded event with the given record number. Decoding is slower
// than copying, so most callers decode the copy after they have released Node.mu.
func (j *journal) copyEvent(number uint32) []byte {
	return bytes.Clone(j.event(j.record(number)))
}

// event returns the encoded event of a record. The result is valid only inside Node.guard.
func (j *journal) event(r record) []byte {
	return j.commands.Get(r.command)[r.commandBytes-r.eventBytes:]
}

// checksum takes the last entry that a vector covers in each origin, and returns one checksum over
// these entries. Different entries under the same sequence numbers give a different checksum. It
// returns 0 if the journal lacks one of the entries.
func (j *journal) checksum(seen gossip.Vector) uint64 {
	var sum uint64
	for o, seq := range seen {
		if seq > j.have[o] {
			return 0
		}
		sum += checksumTerm(hashOrigin(o), seq, j.entryChecksum(o, seq))
	}
	return sum
}

// entryChecksum returns the short checksum of an entry, which must be in the journal.
func (j *journal) entryChecksum(o gossip.Origin, seq uint64) uint16 {
	log := j.origins[j.numbers[o]]
	return j.record(log.recordNumber(seq)).checksum
}

// contradicts reports whether the client that sent a cursor saw other entries than this journal has
// under the same sequence numbers. It returns false if either checksum is unknown.
func (j *journal) contradicts(at cursor) bool {
	sum := j.checksum(at.seen)
	return at.sum != 0 && sum != 0 && sum != at.sum
}

// originCommands returns copies of an origin's commands after the given sequence number. It returns
// as many as fit into maxBytes, but at least one if there are any.
func (j *journal) originCommands(o gossip.Origin, after uint64, maxBytes int) [][]byte {
	if after >= j.have[o] {
		return nil
	}
	log := j.origins[j.numbers[o]]
	var commands [][]byte
	size := 0
	for seq := after + 1; seq <= log.lastSeq(); seq++ {
		r := j.record(log.recordNumber(seq))
		size += int(r.commandBytes)
		if size > maxBytes && len(commands) > 0 {
			break
		}
		commands = append(commands, bytes.Clone(j.commands.Get(r.command)))
	}
	return commands
}

// coveredBy returns the values of room.Event.HadRecord and HadBelow for an encoded version vector.
// The result covers is a function that reports whether the vector includes the record with a given
// number. The result below is an ID such that the vector includes every event with a smaller ID.
//
// If the vector is empty or invalid, covers is nil, which means that all records count as included.
func (j *journal) coveredBy(vector string) (covers func(number uint32) bool, below room.ID) {
	if vector == "" {
		return nil, 0
	}
	seen, err := gossip.ParseVector(vector)
	if err != nil { // another node wrote an invalid vector
		return nil, 0
	}
	below = math.MaxUint64
	for _, log := range j.origins {
		if seq := seen[log.origin]; seq < log.lastSeq() {
			// The IDs of an origin increase, so its first uncovered event has the lowest uncovered
			// ID. A corrupt event decodes with the ID 0, which is a safe lower bound, so the error
			// is ignored.
			e, _ := room.DecodeEvent(j.copyEvent(log.recordNumber(seq + 1)))
			below = min(below, e.ID)
		}
	}
	covers = func(number uint32) bool {
		r := j.record(number)
		return uint64(r.seq) <= seen[j.origins[r.origin].origin]
	}
	return covers, below
}

// countAfter returns the number of records that a vector does not cover.
func (j *journal) countAfter(seen gossip.Vector) (count uint64) {
	for _, log := range j.origins {
		count += log.lastSeq() - min(seen[log.origin], log.lastSeq())
	}
	return count
}

// recordsAfter returns the numbers of all records that a vector does not cover, oldest first. ok is
// false if the number of such records exceeds the limit.
func (j *journal) recordsAfter(seen gossip.Vector, limit int) (numbers []uint32, ok bool) {
	if j.countAfter(seen) > uint64(limit) {
		return nil, false
	}
	for _, log := range j.origins {
		for seq := min(seen[log.origin], log.lastSeq()) + 1; seq <= log.lastSeq(); seq++ {
			numbers = append(numbers, log.recordNumber(seq))
		}
	}
	slices.Sort(numbers)
	return numbers, true
}

// positionAt returns the position of a client that has seen the entries that a vector covers. The
// journal must contain all of these entries. The result's text field is not filled in, so call its
// appendText method to get the text.
func (j *journal) positionAt(seen gossip.Vector) position {
	p := newPosition()
	for o, seq := range seen {
		p.set(o, seq, j.entryChecksum(o, seq))
	}
	return p
}

// endPosition returns the position after the last entry.
func (j *journal) endPosition() position {
	p := newPosition()
	for o, seq := range j.have {
		p.advance(o, seq, j.entryChecksum(o, seq))
	}
	return p
}
