package simulate

import (
	"fmt"
	"math/rand/v2"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/node"
	"dongne/maelstrom/raw"
)

// A host is the machine of one node: its process, its disk, and whether it runs.
type host struct {
	*world
	name        string
	diskRand    *rand.Rand
	incarnation uint64
	program     node.Program // nil while it is down
	clock       clock
	paused      bool
	damaged     bool // a store has sent it a damaged value
	// deferred is what happened to a paused process.
	deferred []func()

	records      [][]byte // on disk
	writeQueue   [][]byte // to be written
	writingCount int      // so many of queue are on their way
	diskDelay    time.Duration
	wakeAt       time.Duration // of the world
}

// A clock is what a process takes for the time: a monotonic clock, which never goes back, but may be ahead and too fast.
type clock struct {
	baseTime, baseReading time.Duration // what it showed at the world's time since
	speed                 time.Duration // how many times too fast it runs; 0: as 1
}

const faultyClockSpeed = 2 // while a clock is wrong

func (c clock) readingAt(virtual time.Duration) time.Duration {
	return c.baseReading + (virtual-c.baseTime)*max(1, c.speed)
}

// timeOf returns the first time of the world at which the clock shows that.
func (c clock) timeOf(reading time.Duration) time.Duration {
	speed := max(1, c.speed)
	return c.baseTime + (reading-c.baseReading+speed-1)/speed
}

// setClock puts the clock ahead, and says how fast it runs from now on.
func (h *host) setClock(jump, speed time.Duration) {
	now := h.sim.Now()
	h.clock = clock{now, h.clock.readingAt(now) + jump, speed}
	h.wakeAt = -1
	h.whenRunning(h.runProgram)
}

// now returns what the process takes for the time.
func (h *host) now() time.Duration { return h.clock.readingAt(h.sim.Now()) }

func (h *host) start() {
	h.incarnation++
	h.diskDelay, h.wakeAt, h.paused = h.Disk, -1, false
	program, err := h.spec.New(node.Start{ID: h.name, Nodes: h.Nodes, Args: h.Args,
		Incarnation: h.incarnation * 1000, Disk: h.records,
		Durable: true, Rand: h.sim.Rand(fmt.Sprint(h.name, " ", h.incarnation))})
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

// kill leaves on the disk what was written, and of what was being written a beginning.
func (h *host) kill() {
	if h.program == nil {
		return
	}
	if h.writingCount > 0 {
		h.records = append(h.records, h.writeQueue[:h.diskRand.IntN(h.writingCount+1)]...)
	}
	h.program, h.writeQueue, h.writingCount, h.deferred = nil, nil, 0, nil
	if h.name == h.Restored {
		h.restoreBackup()
	}
}

// restoreBackup removes some of the newest records from the disk, but only records that another
// node has too. A correct cluster therefore loses nothing.
func (h *host) restoreBackup() {
	copies := map[string]int{}
	for _, other := range h.hosts {
		for _, record := range other.records {
			copies[string(record)]++
		}
	}
	keepAtLeast := len(h.records) * h.diskRand.IntN(4) / 4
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

// whenRunning lets do happen now, after the pause, or never if the process is killed before.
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

func (h *host) receivePacket(from string, data []byte) {
	h.whenRunning(func() { h.deliver(h.recordArrival(from, h.name, data)) })
}

func (h *host) receiveRequest(m network.Message) {
	network.Note(&h.journal, h.sim.Now(), &m, true)
	h.deliver(m)
}

func (h *host) deliver(m network.Message) {
	h.program.Receive(h.now(), m.Src, m.Body)
	h.runProgram()
}

// maxCallsPerSlice limits the calls of Ready during one slice of virtual time, if the run must make
// progress. A correct cluster stays far below it.
const maxCallsPerSlice = 10_000

// runProgram performs the program's output, and schedules its next wake-up.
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
	if wake = max(h.clock.timeOf(wake), now+time.Microsecond); h.wakeAt > now && h.wakeAt <= wake {
		return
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
		h.sendOrReport(network.Message{Src: h.name, Dest: m.To, Body: raw.Append(nil, m.Body)})
	}
	for _, line := range out.Print {
		m, finding := network.Inspect(h.name, []byte(line), false, h)
		if finding != nil {
			h.addFinding(finding)
		}
		if finding == nil || m.By != "" {
			h.send(m)
		}
	}
	if h.writeQueue = append(h.writeQueue, out.Write...); out.Exit {
		h.kill()
		h.addFinding(&history.Finding{Node: h.name, Kind: history.Exited, Text: fmt.Sprintf(
			"%s exited unexpectedly. A node must keep running until the harness stops it.", h.name)})
		return
	}
	h.startWrite()
}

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

// startWrite writes everything that waits, as one.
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
