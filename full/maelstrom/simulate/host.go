package simulate

import (
	"fmt"
	"math/rand/v2"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// A host is the simulated machine of one node, with its process, clock and disk.
type host struct {
	*world
	name        string
	diskRand    *rand.Rand
	incarnation uint64
	program     node.Program // nil while it is down
	clock       clock
	paused      bool
	damaged     bool // a faulty store has sent the node a damaged value
	// deferred holds the events that occurred while the process was paused.
	deferred []func()

	records      [][]byte // the records on disk
	writeQueue   [][]byte // the records that are not on disk yet
	writingCount int      // how many records of writeQueue are being written
	diskDelay    time.Duration
	wakeAt       time.Duration // the scheduled wake-up in virtual time, or -1 if there is none
}

// A clock is the monotonic clock of a process. It never goes backward, but a fault can put it ahead
// of virtual time and make it run too fast.
type clock struct {
	baseTime, baseReading time.Duration // the clock showed baseReading at the virtual time baseTime
	speed                 time.Duration // the rate relative to virtual time; 0 means 1
}

const faultyClockSpeed = 2 // the speed of a clock during a clock fault

// readingAt returns the time that the clock shows at a virtual time.
func (c clock) readingAt(virtual time.Duration) time.Duration {
	return c.baseReading + (virtual-c.baseTime)*max(1, c.speed)
}

// timeOf returns the earliest virtual time at which the clock shows at least the given reading.
func (c clock) timeOf(reading time.Duration) time.Duration {
	speed := max(1, c.speed)
	return c.baseTime + (reading-c.baseReading+speed-1)/speed
}

// setClock moves the clock forward by jump, and sets its speed.
func (h *host) setClock(jump, speed time.Duration) {
	now := h.sim.Now()
	h.clock = clock{baseTime: now, baseReading: h.clock.readingAt(now) + jump, speed: speed}
	h.wakeAt = -1
	h.whenRunning(h.runProgram)
}

// now returns the time on the process's clock.
func (h *host) now() time.Duration { return h.clock.readingAt(h.sim.Now()) }

func (h *host) start() {
	h.incarnation++
	h.diskDelay = h.Disk
	h.wakeAt = -1
	h.paused = false
	program, err := h.spec.New(node.Start{
		ID:          h.name,
		Nodes:       h.Nodes,
		Args:        h.Args,
		Incarnation: h.incarnation * 1000,
		Disk:        h.records,
		Durable:     true,
		Rand:        h.sim.Rand(fmt.Sprint(h.name, " ", h.incarnation)),
	})
	if err != nil {
		h.err = fmt.Errorf("%s failed to start: %w", h.name, err)
		return
	}
	h.program = program
	h.runProgram()
}

func (h *host) startIfDown() {
	if h.program == nil {
		h.start()
	}
}

// kill stops the process. The disk keeps all completed writes. If a batch of records is being
// written, the disk also keeps a random prefix of that batch.
func (h *host) kill() {
	if h.program == nil {
		return
	}
	if h.writingCount > 0 {
		h.records = append(h.records, h.writeQueue[:h.diskRand.IntN(h.writingCount+1)]...)
	}
	h.program = nil
	h.writeQueue, h.writingCount = nil, 0
	h.deferred = nil
	if h.name == h.Restored {
		h.restoreBackup()
	}
}

// restoreBackup simulates a restore from an old backup. It removes some of the newest records from
// the disk, but only records that another node has too. A correct cluster therefore loses nothing.
func (h *host) restoreBackup() {
	copies := map[string]int{}
	for _, other := range h.hosts {
		for _, record := range other.records {
			copies[string(record)]++
		}
	}
	keepAtLeast := len(h.records) * h.diskRand.IntN(4) / 4 // 0%, 25%, 50% or 75% of the records
	for len(h.records) > keepAtLeast && copies[string(h.records[len(h.records)-1])] > 1 {
		h.records = h.records[:len(h.records)-1]
	}
}

func (h *host) resume() {
	h.paused = false
	deferred := h.deferred
	h.deferred = nil
	for _, do := range deferred {
		do()
	}
}

// whenRunning calls do immediately if the process is running. If the process is paused, the call is
// deferred until the process resumes. The call is dropped if the process is down, or is killed
// while it is paused.
func (h *host) whenRunning(do func()) {
	switch incarnation := h.incarnation; {
	case h.program == nil:
	case h.paused:
		h.deferred = append(h.deferred, func() {
			if h.program != nil && h.incarnation == incarnation {
				do()
			}
		})
	default:
		do()
	}
}

// receivePacket handles a message from another node or a service.
func (h *host) receivePacket(from string, data []byte) {
	h.whenRunning(func() { h.deliver(h.recordArrival(from, h.name, data)) })
}

// receiveRequest handles a message from a client.
func (h *host) receiveRequest(m network.Message) {
	network.Record(&h.journal, h.sim.Now(), &m, true)
	h.deliver(m)
}

func (h *host) deliver(m network.Message) {
	h.program.Receive(h.now(), m.Src, m.Body)
	h.runProgram()
}

// maxCallsPerSlice limits how often the programs' Ready methods are called during one timeSlice, on
// all nodes together. Exceeding it means that a program is in a busy loop. The limit applies only
// if Rules.Progress is set. A correct cluster stays far below it.
const maxCallsPerSlice = 10_000

// runProgram repeatedly calls the program's Ready method and performs the sends and writes that it
// returns, until there are none. It then schedules the program's next wake-up.
func (h *host) runProgram() {
	for h.program != nil {
		h.readyCalls++
		if h.Rules.Progress && h.readyCalls > maxCallsPerSlice {
			h.err = fmt.Errorf("the nodes are in a busy loop: they ran more than %d times within %v",
				maxCallsPerSlice, timeSlice)
			h.kill()
			return
		}
		out := h.program.Ready(h.now())
		if len(out.Write)+len(out.Send)+len(out.Print) == 0 && !out.Exit {
			break
		}
		h.performOutput(out)
	}
	if h.program == nil {
		return
	}
	wake := h.program.Wake()
	if wake < 0 || wake == network.Never {
		return
	}
	now := h.sim.Now()
	wake = max(h.clock.timeOf(wake), now+time.Microsecond)
	if h.wakeAt > now && h.wakeAt <= wake {
		return // an earlier wake-up is already scheduled
	}
	h.wakeAt = wake
	incarnation := h.incarnation
	h.sim.At(wake, func() {
		if h.incarnation == incarnation && h.wakeAt == wake {
			h.wakeAt = -1
			h.whenRunning(h.runProgram)
		}
	})
}

func (h *host) performOutput(out node.Output) {
	for _, m := range out.Send {
		h.sendOrReport(network.Message{Src: h.name, Dest: m.To, Body: rawjson.Append(nil, m.Body)})
	}
	for _, line := range out.Print {
		m, finding := network.Inspect(h.name, []byte(line), false, h)
		if finding != nil {
			h.addFinding(finding)
		}
		// By is set if the node forwards a request in a client's name. Such a message is sent
		// despite the finding.
		if finding == nil || m.By != "" {
			h.send(m)
		}
	}
	h.writeQueue = append(h.writeQueue, out.Write...)
	if out.Exit {
		h.kill()
		h.addFinding(&history.Finding{Node: h.name, Kind: history.Exited, Text: fmt.Sprintf(
			"%s exited unexpectedly. A node must keep running until the harness stops it.", h.name)})
		return
	}
	h.startWrite()
}

// sendOrReport sends a message, or records a finding if its receiver is not in the network.
func (h *host) sendOrReport(m network.Message) {
	if h.Presence(m.Dest) == network.Present {
		h.send(m)
		return
	}
	_, finding := network.Inspect(h.name, m.AppendLine(nil), false, h)
	h.addFinding(finding)
}

func (w *world) addFinding(f *history.Finding) {
	f.Time = w.sim.Now()
	w.findings = append(w.findings, *f)
}

// startWrite starts to write all queued records as one batch, unless a write is in progress.
func (h *host) startWrite() {
	if h.writingCount > 0 || len(h.writeQueue) == 0 {
		return
	}
	h.writingCount = len(h.writeQueue)
	incarnation := h.incarnation
	h.sim.After(h.diskDelay, func() {
		if h.incarnation == incarnation {
			h.whenRunning(h.finishWrite)
		}
	})
}

// finishWrite completes the write in progress. If the disk is full, the write fails instead, but
// only for programs that implement node.DiskWriter. Other programs cannot be told about a failed
// write.
func (h *host) finishWrite() {
	if writer, ok := h.program.(node.DiskWriter); ok && h.disksFull {
		h.writeQueue, h.writingCount = nil, 0
		writer.WriteFailed()
		h.runProgram()
		return
	}
	count := h.writingCount
	h.records = append(h.records, h.writeQueue[:count]...)
	h.writeQueue, h.writingCount = h.writeQueue[count:], 0
	h.sim.Note("written", h.name, "", h.records[len(h.records)-1])
	h.program.Persisted(h.now(), count)
	h.startWrite()
	h.runProgram()
}
