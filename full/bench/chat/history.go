package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strconv"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	chatroom "dongne/full/chat/room"
)

const (
	smallLogDivisor = 10 // the small log has 1/smallLogDivisor as many messages as the large one
	pageMessages    = 50
	pageReaders     = 4

	memoryGrowthGoal = 1.5 // maximum for memory with the large log ÷ memory with the small log

	readyFigure  = "ready after kill -9"
	replayFigure = "first start"
	anonFigure   = "RssAnon"
	mebibyte     = 1 << 20
)

// An installation is a data directory of chat, which is reused in every round.
type installation struct {
	name     string
	messages int

	dir            string
	log            *bigLog
	cgroup         *proc.Cgroup  // nil if there is no memory limit
	firstStartTime time.Duration // the first start reads the entire log
}

// runHistoryPart measures how chat's memory, startup time and speed depend on the number of messages.
func (b *benchmark) runHistoryPart(ctx context.Context) error {
	if b.messages < smallLogDivisor || b.rooms < 1 {
		return fmt.Errorf("-messages must be at least %d, and -rooms at least 1", smallLogDivisor)
	}
	small := b.messages / smallLogDivisor
	smallLog := &installation{messages: small}
	largeLog := &installation{messages: b.messages}
	smallLog.name = "dongne, " + report.FormatCount(small)
	largeLog.name = "dongne, " + report.FormatCount(b.messages)
	all := []*installation{smallLog, largeLog}
	rows := report.Rows(smallLog.name, largeLog.name)
	for i, inst := range all {
		inst.dir = filepath.Join(b.Dir, fmt.Sprint("history", i))
		if b.limitMiB > 0 {
			var err error
			inst.cgroup, err = proc.NewCgroup(int64(b.limitMiB) * mebibyte)
			if err != nil {
				return fmt.Errorf("-limit: %w", err)
			}
			defer inst.cgroup.Remove()
		}
		if err := b.prepare(ctx, inst); err != nil {
			return fmt.Errorf("%s: %w", inst.name, err)
		}
	}
	results := b.Compare(ctx, b.Rounds, rows,
		func(ctx context.Context, i int, _ string) (report.Figures, error) {
			return b.measureInstallation(ctx, all[i])
		})
	results.Table(b.Title("history: messages in %s rooms, %d writers, %d readers of %d messages",
		report.FormatCount(b.rooms), b.durablePublishers, pageReaders, pageMessages),
		report.Number(replayFigure, "%.1f s"), report.Number(readyFigure, "%.2f s").WithRange(),
		report.Number(anonFigure, "%.0f MiB"),
		report.Integer("writes/s").Of("write "+proc.Rate),
		report.Integer("newest pages/s").Of("page "+proc.Rate),
		report.Integer("old pages/s").Of("old page "+proc.Rate))
	if b.limitMiB > 0 && len(results.Row(largeLog.name).Rounds) > 0 {
		fmt.Fprintf(b.Out, "  dongne ran under a memory limit of %d MiB\n\n", b.limitMiB)
	}
	b.Goal("RssAnon, large log ÷ small log", "≤",
		results.Ratio(largeLog.name, smallLog.name, anonFigure), memoryGrowthGoal)
	return nil
}

// prepare generates an installation's log. It then starts chat once, so that chat reads the entire
// log, and stops it cleanly.
func (b *benchmark) prepare(ctx context.Context, inst *installation) error {
	b.Step("%s: writing the log", inst.name)
	var err error
	inst.log, err = writeBigLog(ctx, inst.dir, b.rooms, inst.messages)
	if err != nil {
		return err
	}
	b.Step("%s: first start", inst.name)
	s, startupTime, err := b.startInstallation(ctx, inst)
	if err != nil {
		return err
	}
	defer s.Kill()
	inst.firstStartTime = startupTime
	return s.Terminate(ctx)
}

// startInstallation starts the server, and returns it with the time that it took to become ready.
func (b *benchmark) startInstallation(
	ctx context.Context, inst *installation,
) (*proc.Server, time.Duration, error) {
	start := time.Now()
	env := []string{"SENDS_PER_SECOND=1000000"}
	s, err := proc.StartService(ctx, inst.dir, env, inst.cgroup.Command(b.program)...)
	return s, time.Since(start), err
}

// measureInstallation measures reads and writes, kills the server, and measures its restart time.
// It fails unless the server then has every message that it acknowledged.
func (b *benchmark) measureInstallation(ctx context.Context, inst *installation) (report.Figures, error) {
	s, _, err := b.startInstallation(ctx, inst)
	if err != nil {
		return nil, err
	}
	figures, err := b.measureRequests(ctx, s, inst)
	if err != nil {
		return nil, s.StopOnError(err)
	}
	before, err := load.Metrics(ctx, s.Addr, "chat_log_entries")
	s.Kill()
	if err != nil {
		return nil, err
	}
	s, startupTime, err := b.startInstallation(ctx, inst)
	if err != nil {
		return nil, err
	}
	defer s.Kill()
	figures[readyFigure] = startupTime.Seconds()
	figures[replayFigure] = inst.firstStartTime.Seconds()
	after, err := load.Metrics(ctx, s.Addr, "chat_log_entries")
	if err == nil && after[0] != before[0] {
		err = fmt.Errorf("the log had %.0f entries before the kill, and %.0f after it", before[0], after[0])
	}
	return figures, err
}

// measureRequests measures each kind of request in turn. It also reads the server's memory use
// after each kind, and reports the highest value.
func (b *benchmark) measureRequests(
	ctx context.Context, s *proc.Server, inst *installation,
) (report.Figures, error) {
	if err := inst.log.warmUp(ctx, s.Addr); err != nil {
		return nil, err
	}
	figures := report.Figures{}
	for _, kind := range []struct {
		name    string
		clients int
		send    func(*load.HTTP, *rand.Rand) error
	}{
		{"page", pageReaders, inst.log.readNewestPage},
		{"old page", pageReaders, inst.log.readOldPage},
		{"write", b.durablePublishers, inst.log.post},
	} {
		conns, err := load.DialAll(ctx, s.Addr, kind.clients)
		if err != nil {
			return nil, err
		}
		randoms := make([]*rand.Rand, kind.clients)
		for i := range randoms {
			randoms[i] = rand.New(rand.NewPCG(rand.Uint64(), 0))
		}
		send := func(client, _ int) error { return kind.send(conns[client], randoms[client]) }
		measured, err := s.MeasureSteadyState(ctx, kind.clients, 1, b.Duration(), send)
		conns.Close()
		if err != nil {
			return nil, err
		}
		figures.Add(kind.name+" ", measured)
		anonymous, err := s.AnonymousMemory()
		if err != nil {
			return nil, err
		}
		figures[anonFigure] = max(figures[anonFigure], anonymous/mebibyte)
	}
	return figures, nil
}

// warmUp reads the newest page of messages in each busy room once. Those messages are then in the
// kernel's cache, as they would be on a server that has been running for a while. Old pages are not
// read in advance, so their figures show the speed of uncached reads.
func (l *bigLog) warmUp(ctx context.Context, addr string) error {
	conn, err := load.DialHTTP(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for room := range l.busyRooms() {
		if err := l.readPage(conn, room, ""); err != nil {
			return err
		}
	}
	return nil
}

// post sends a message with a new idempotency key.
func (l *bigLog) post(conn *load.HTTP, random *rand.Rand) error {
	i := l.nextRoom(random)
	key := strconv.FormatUint(random.Uint64(), 36)
	headers := "X-User: " + userName(i) + "\r\nIdempotency-Key: " + key + "\r\n" + load.JSON
	body := []byte(`{"text":"` + messageText + `"}`)
	_, err := conn.Expect(http.StatusCreated, "POST", "/rooms/"+l.rooms[i].String()+"/messages",
		headers, body)
	return err
}

// readNewestPage reads the latest messages of a busy room.
func (l *bigLog) readNewestPage(conn *load.HTTP, random *rand.Rand) error {
	return l.readPage(conn, l.busyRoom(random), "")
}

// readOldPage picks a random time in the second half of the log, and reads the page of a busy
// room's messages that ends at that time.
func (l *bigLog) readOldPage(conn *load.HTTP, random *rand.Rand) error {
	before := l.last - chatroom.ID(random.Uint64N(uint64(l.last-l.first)/2))
	return l.readPage(conn, l.busyRoom(random), "&before="+before.String())
}

func (l *bigLog) readPage(conn *load.HTTP, room int, query string) error {
	path := fmt.Sprintf("/rooms/%s/messages?limit=%d%s", l.rooms[room], pageMessages, query)
	_, err := conn.Expect(http.StatusOK, "GET", path, "X-User: "+userName(room)+"\r\n", nil)
	return err
}
