package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/internal/wait"
)

const (
	// The lead is the number of messages by which the publishers are allowed to be ahead of the
	// slowest stream. This flow control keeps the server busy without making it drop messages.
	// allowedLead sets the lead to the number of messages that the slowest stream receives in one
	// second, so the streams catch up soon after publishing stops. It keeps the lead between
	// minLead and maxLead.
	maxLead = 2048
	minLead = 64
	// latencyRate is the modest rate at which latency is measured.
	latencyRate   = 50 // messages per second
	trialDivisor  = 3  // a trial in chooseInFlight lasts 1/trialDivisor of a measurement
	minTrialsLeft = 8  // chooseInFlight stops when there is no time for this many more trials
)

// inFlightChoices are the candidates for the number of messages that a publisher has in flight.
// Each system is measured with the candidate that gives it the highest throughput.
var inFlightChoices = []int{8, 64, 256}

// fanOutRooms returns a single room. Its members are the users who open streams (u0, u1 and so on)
// and the publishers (p0, p1 and so on).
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

// measureFanOut starts the system, opens the streams, and measures latency and throughput. It fails
// unless every stream received every message once. inFlight is the number of messages in flight per
// publisher. If inFlight is 0, measureFanOut first runs short trials to choose the best value.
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
	r := &fanOutRun{Report: log, server: s, streamGroup: streamGroup}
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
	_, err = streamGroup.Check(r.nextNumber)
	return figures, err
}

// A fanOutRun is one fan-out measurement. It assigns message numbers to the publishers.
type fanOutRun struct {
	*report.Report
	server      *server
	streamGroup *load.StreamGroup

	mu            sync.Mutex
	nextNumber    int           // guarded by mu
	stopped       bool          // guarded by mu
	startProgress load.Progress // guarded by mu; when publishing began
}

// start undoes an earlier call of stop, so that reserveNumbers succeeds again. It also records the
// streams' current progress.
func (r *fanOutRun) start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = false
	r.startProgress = r.streamGroup.Progress()
	r.startProgress.Time = time.Now()
}

// allowedLead returns how many messages the publishers may be ahead of the slowest stream.
func (r *fanOutRun) allowedLead() int {
	r.mu.Lock()
	startProgress := r.startProgress
	r.mu.Unlock()
	perSecond := float64(r.streamGroup.Progress().Slowest-startProgress.Slowest) /
		time.Since(startProgress.Time).Seconds()
	return int(min(max(perSecond, minLead), maxLead))
}

// reserveNumbers reserves n consecutive message numbers, and waits until the slowest stream is
// within the allowed lead. ok is false if the run has stopped. The caller must publish every
// reserved number.
func (r *fanOutRun) reserveNumbers(n int) (first int, ok bool, err error) {
	r.mu.Lock()
	if r.stopped {
		r.mu.Unlock()
		return 0, false, nil
	}
	first = r.nextNumber
	r.nextNumber += n
	r.mu.Unlock()
	return first, true, r.streamGroup.Wait(first + n - max(n, r.allowedLead()))
}

func (r *fanOutRun) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
}

// measureLatency publishes at latencyRate for the duration of a measurement. For each message, it
// returns the delay between the message's scheduled time and its arrival on the last stream.
func (r *fanOutRun) measureLatency(ctx context.Context, o options) ([]time.Duration, error) {
	r.Step("  measuring latency")
	p, err := r.server.newPublisher(ctx, 0)
	if err != nil {
		return nil, err
	}
	defer p.close()
	if err := r.publishOne(p); err != nil { // warm-up
		return nil, err
	}
	if err := r.streamGroup.Wait(r.nextNumber); err != nil {
		return nil, err
	}
	// arrived[i] is when message firstNumber+i had reached all streams.
	arrived := make([]time.Time, 0, 1024)
	firstNumber := r.nextNumber
	r.streamGroup.Observe(func(progress load.Progress) {
		for len(arrived) < progress.Slowest-firstNumber {
			arrived = append(arrived, progress.Time)
		}
	})
	var due []time.Time
	start := time.Now()
	for range int(max(1, o.Seconds*latencyRate)) {
		if time.Since(start) > 2*o.Duration() {
			break // the system cannot keep up even with this rate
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
	if err := r.streamGroup.Wait(r.nextNumber); err != nil {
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

// chooseInFlight returns the value of inFlightChoices with the highest throughput. It tries all of
// them, unless time is short.
func (r *fanOutRun) chooseInFlight(ctx context.Context, o options) (best int, err error) {
	o.Seconds /= trialDivisor
	best = inFlightChoices[0]
	fastest := 0.0
	for _, n := range inFlightChoices {
		start := time.Now()
		figures, err := r.measureThroughput(ctx, o, n)
		if err != nil {
			return 0, fmt.Errorf("with %d messages in flight: %w", n, err)
		}
		if err := r.streamGroup.Wait(r.nextNumber); err != nil {
			return 0, err
		}
		if figures["deliveries/s"] > fastest {
			best, fastest = n, figures["deliveries/s"]
		}
		if report.TimeLeft(ctx) < minTrialsLeft*time.Since(start) {
			break
		}
	}
	return best, nil
}

// measureThroughput publishes as fast as the streams can receive, and measures after a warm-up.
func (r *fanOutRun) measureThroughput(ctx context.Context, o options, inFlight int) (report.Figures, error) {
	r.Step("  measuring throughput with %d messages in flight", inFlight)
	r.start()
	// A publisher that cannot pipeline needs one connection for each message in flight.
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
		done <- load.RunConcurrently(connections, func(i int) error {
			return r.publishUntilStopped(publishers[i], batch)
		})
	}()
	figures, err := r.measureWindow(ctx, o)
	r.stop()
	return figures, errors.Join(err, <-done)
}

// publishUntilStopped publishes batches of messages until the run is stopped, and then closes p.
func (r *fanOutRun) publishUntilStopped(p publisher, batch int) error {
	defer p.close()
	for {
		first, ok, err := r.reserveNumbers(batch)
		if err == nil && ok {
			err = p.publish(first, batch)
		}
		if err != nil {
			r.stop()
			r.streamGroup.Fail(err) // wake the waiters, because the reserved messages will never arrive
		}
		if err != nil || !ok {
			return err
		}
	}
}

// measureWindow waits for the warm-up, and then returns the figures for one measurement window.
func (r *fanOutRun) measureWindow(ctx context.Context, o options) (report.Figures, error) {
	if err := wait.Sleep(ctx, o.Duration()/4); err != nil {
		return nil, err
	}
	var before, after load.Progress
	cpu, err := proc.CPUSecondsDuring(r.server.CPU, func() error {
		before = r.streamGroup.Progress()
		err := wait.Sleep(ctx, o.Duration())
		after = r.streamGroup.Progress()
		return err
	})
	if err != nil {
		return nil, err
	}
	seconds := after.Time.Sub(before.Time).Seconds()
	if seconds <= 0 {
		return report.Figures{}, nil // nothing was delivered; the final Check reports that
	}
	deliveries := float64(after.Total - before.Total)
	figures := report.Figures{"deliveries/s": deliveries / seconds}
	if cpu > 0 {
		figures["per CPU s of the server"] = deliveries / cpu
	}
	return figures, nil
}
