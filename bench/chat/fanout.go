package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dongne/bench/load"
	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/wait"
)

const (
	// maxLead is how many texts all publishers together may be ahead of the slowest stream. It closes the loop: no server
	// has to drop anything, and none is idle. It is no more than the streams get in a second, so that they soon have the rest, but for minLead.
	maxLead = 2048
	minLead = 64
	// latencyRate is the modest rate at which latency is measured.
	latencyRate   = 50 // texts per second
	trialDivisor  = 3  // a number of texts in flight is tried out for one part in so many of a measurement
	minTrialsLeft = 8  // no other is, when there is less time than for so many of them
)

// inFlightChoices are how many texts a publisher may have in flight; each system gets what suits it best.
var inFlightChoices = []int{8, 64, 256}

// fanOutRooms is one room with everybody in it.
func fanOutRooms(o options) []room {
	r := room{name: "room"}
	for i := range o.streams {
		r.members = append(r.members, fmt.Sprintf("u%d", i))
	}
	for i := range max(o.publishers, o.durablePublishers) {
		r.members = append(r.members, fmt.Sprintf("p%d", i))
	}
	return []room{r}
}

// measureFanOut starts the system, opens the streams, and measures. It fails unless every text came once on every stream. inFlight is how many texts
// a publisher has in flight; 0: what suits the system best is tried out before.
func measureFanOut(ctx context.Context, log *report.Report, sys system, dir string, o options,
	inFlight int) (report.Figures, error) {
	s, err := sys.start(ctx, dir, fanOutRooms(o))
	if err != nil {
		return nil, err
	}
	defer s.Stop()
	log.Step("  opening %d streams", o.streams)
	s.streamConfig.Count = o.streams
	streamGroup, err := load.OpenStreams(ctx, s.streamConfig)
	if err != nil {
		return nil, err
	}
	defer streamGroup.Close()
	r := &fanOutRun{Report: log, name: sys.name, server: s, streamGroup: streamGroup}
	latencies, err := r.measureLatency(ctx, o)
	if err != nil {
		return nil, err
	}
	if inFlight == 0 {
		if inFlight, err = r.chooseInFlight(ctx, o); err != nil {
			return nil, err
		}
	}
	figures, err := r.measureThroughput(ctx, o, inFlight)
	if err != nil {
		return nil, err
	}
	figures.Add("", report.Latency(latencies))
	figures["in flight"] = float64(inFlight)
	_, err = streamGroup.Check(r.next)
	return figures, err
}

// fanOutRun hands out the numbers of the texts.
type fanOutRun struct {
	*report.Report
	name        string // of the system
	server      *server
	streamGroup *load.StreamGroup

	mu            sync.Mutex
	next          int           // guarded by mu
	stopped       bool          // guarded by mu
	startProgress load.Progress // guarded by mu; when publishing began
}

// start lets the publishers take numbers.
func (r *fanOutRun) start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped, r.startProgress = false, r.streamGroup.Progress()
	r.startProgress.Time = time.Now()
}

// allowedLead is how far the publishers may be ahead of the slowest stream.
func (r *fanOutRun) allowedLead() int {
	r.mu.Lock()
	startProgress := r.startProgress
	r.mu.Unlock()
	perSecond := float64(r.streamGroup.Progress().Slowest-startProgress.Slowest) / time.Since(startProgress.Time).Seconds()
	return int(min(max(perSecond, minLead), maxLead))
}

// reserveNumbers hands out n numbers as soon as the slowest stream is near enough, and none when the run is over. Numbers that are
// handed out have to be published.
func (r *fanOutRun) reserveNumbers(n int) (first int, ok bool, err error) {
	r.mu.Lock()
	if r.stopped {
		r.mu.Unlock()
		return 0, false, nil
	}
	first = r.next
	r.next += n
	r.mu.Unlock()
	return first, true, r.streamGroup.Wait(first + n - max(n, r.allowedLead()))
}

func (r *fanOutRun) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
}

// measureLatency measures the time from the moment at which a text is due to its arrival on the last stream, for as long as a
// measurement takes.
func (r *fanOutRun) measureLatency(ctx context.Context, o options) ([]time.Duration, error) {
	r.Step("  measuring latency")
	p, err := r.server.publisher(ctx, 0)
	if err != nil {
		return nil, err
	}
	defer p.close()
	if err := r.publishOne(p); err != nil { // warm-up
		return nil, err
	}
	if err := r.streamGroup.Wait(r.next); err != nil {
		return nil, err
	}
	arrived := make([]time.Time, 0, 1024) // on every stream, from text r.next on
	firstNumber := r.next
	r.streamGroup.Observe(func(progress load.Progress) {
		for len(arrived) < progress.Slowest-firstNumber {
			arrived = append(arrived, progress.Time)
		}
	})
	var due []time.Time
	start := time.Now()
	for range int(max(1, o.Seconds*latencyRate)) {
		if time.Since(start) > 2*o.Duration() {
			break // it cannot keep up with even this rate
		}
		dueTime := start.Add(time.Duration(len(due)) * time.Second / latencyRate)
		if err := wait.Sleep(ctx, time.Until(dueTime)); err != nil {
			return nil, err
		}
		due = append(due, dueTime)
		if err := r.publishOne(p); err != nil {
			return nil, err
		}
	}
	if err := r.streamGroup.Wait(r.next); err != nil {
		return nil, err
	}
	r.streamGroup.Observe(nil)
	latencies := make([]time.Duration, len(due))
	for i := range due {
		latencies[i] = arrived[i].Sub(due[i])
	}
	return latencies, nil
}

func (r *fanOutRun) publishOne(p publisher) error {
	first, _, err := r.reserveNumbers(1)
	if err != nil {
		return err
	}
	return p.publish(first, 1)
}

// chooseInFlight tries how many texts in flight suit the system best. More are not tried where fewer were better.
func (r *fanOutRun) chooseInFlight(ctx context.Context, o options) (best int, err error) {
	o.Seconds, o.profile = o.Seconds/trialDivisor, ""
	best, fastest := inFlightChoices[0], 0.0
	for _, n := range inFlightChoices {
		start := time.Now()
		figures, err := r.measureThroughput(ctx, o, n)
		if err != nil {
			return 0, fmt.Errorf("with %d messages in flight: %w", n, err)
		}
		if err := r.streamGroup.Wait(r.next); err != nil {
			return 0, err
		}
		if figures["deliveries/s"] <= fastest {
			break
		}
		best, fastest = n, figures["deliveries/s"]
		if report.TimeLeft(ctx) < minTrialsLeft*time.Since(start) {
			break
		}
	}
	return best, nil
}

// measureThroughput publishes as fast as the streams come along: a warm-up, then the measured time.
func (r *fanOutRun) measureThroughput(ctx context.Context, o options, inFlight int) (report.Figures, error) {
	r.Step("  measuring throughput with %d messages in flight", inFlight)
	r.start()
	connections, batch := o.publishers*inFlight, 1
	if r.server.pipelined {
		connections, batch = o.publishers, inFlight
	}
	publishers, err := r.server.connect(ctx, connections, o.publishers)
	if err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() {
		done <- load.RunConcurrently(connections, func(i int) error { return r.publishUntilStopped(publishers[i], batch) })
	}()
	figures, err := r.measureWindow(ctx, o)
	r.stop()
	return figures, errors.Join(err, <-done)
}

// publishUntilStopped publishes batches of texts until the run is stopped, and then closes p.
func (r *fanOutRun) publishUntilStopped(p publisher, batch int) error {
	defer p.close()
	for {
		first, ok, err := r.reserveNumbers(batch)
		if err == nil && ok {
			err = p.publish(first, batch)
		}
		if err != nil {
			r.stop()
			r.streamGroup.Fail(err) // what is not published will not arrive
		}
		if err != nil || !ok {
			return err
		}
	}
}

func (r *fanOutRun) measureWindow(ctx context.Context, o options) (report.Figures, error) {
	if err := wait.Sleep(ctx, o.Duration()/4); err != nil {
		return nil, err
	}
	before, err := r.takeSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	window := r.server.ProfiledWindow(o.profile, "fanout-"+r.name, o.Duration())
	if err := window(ctx); err != nil {
		return nil, err
	}
	after, err := r.takeSnapshot(ctx)
	return after.figuresSince(before), err
}

// snapshot is the state of all counters at a moment.
type snapshot struct {
	progress           load.Progress
	server, reader     time.Duration // CPU
	others             time.Duration // CPU of all but these and this process
	writes, deliveries float64
}

func (r *fanOutRun) takeSnapshot(ctx context.Context) (s snapshot, err error) {
	if r.server.countWrites != nil {
		if s.writes, s.deliveries, err = r.server.countWrites(ctx); err != nil {
			return s, err
		}
	}
	s.server, err = r.server.CPU()
	if err != nil {
		return s, err
	}
	s.reader, _ = proc.FromPid(r.streamGroup.Pid()).CPU() // if it is gone, the next Wait says so
	s.progress = r.streamGroup.Progress()
	s.others, err = proc.OtherProcessesCPU(s.server + s.reader)
	return s, err
}

// figuresSince returns the figures of the time between two reports of the crowd.
func (after snapshot) figuresSince(before snapshot) report.Figures {
	seconds := after.progress.Time.Sub(before.progress.Time).Seconds()
	if seconds <= 0 {
		return report.Figures{} // nothing was delivered, which the check of the total reports
	}
	deliveries, cpu := float64(after.progress.Total-before.progress.Total), (after.server - before.server).Seconds()
	figures := report.Figures{
		"publishes/s":              float64(after.progress.Slowest-before.progress.Slowest) / seconds,
		"deliveries/s":             deliveries / seconds,
		"server cores":             cpu / seconds,
		"reader cores":             (after.reader - before.reader).Seconds() / seconds,
		"cores of other processes": (after.others - before.others).Seconds() / seconds,
	}
	if cpu > 0 {
		figures["per CPU s of the server"] = deliveries / cpu
	}
	if counted := after.deliveries - before.deliveries; counted > 0 {
		figures["write calls/delivery"] = (after.writes - before.writes) / counted
	}
	return figures
}
