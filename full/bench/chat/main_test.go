package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"dongne/full/bench/load"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	load.RunReaderIfChild()
	code := m.Run()
	os.RemoveAll(programsDir)
	os.Exit(code)
}

// programsDir holds the executables that findSystemsOnce builds.
var programsDir string

// findSystemsOnce finds the systems once for all tests, because linking nats-server takes seconds.
var findSystemsOnce = sync.OnceValues(func() (systems, error) {
	var err error
	if programsDir, err = os.MkdirTemp("", "dongne-bench-test-"); err != nil {
		return systems{}, err
	}
	return findSystems(context.Background(), programsDir)
})

var tinyOptions = options{
	Options:           report.Options{Seconds: 0.3, Rounds: 1},
	streams:           50,
	publishers:        8,
	durablePublishers: 8,
}

// availableSystems returns the systems that can be started on this machine, with dongne first.
func availableSystems(t *testing.T) []system {
	all, err := findSystemsOnce()
	if err != nil {
		t.Fatal(err)
	}
	found := []system{all.chat}

	for _, sys := range all.core {
		if sys.skipReason != "" {
			t.Log(sys.name, sys.skipReason)
		} else {
			found = append(found, sys)
		}
	}
	return found
}

func TestEveryDeliveryIsCounted(t *testing.T) {
	for _, sys := range availableSystems(t) {
		t.Run(sys.name, func(t *testing.T) {
			for _, inFlight := range []int{1, 8} { // 8 uses pipelining or several connections
				f, err := measureFanOut(t.Context(), &report.Report{}, sys, t.TempDir(), tinyOptions, inFlight)
				if err != nil {
					t.Fatalf("measureFanOut with %d in flight: error %v, want nil", inFlight, err)
				}
				if f["deliveries/s"] <= 0 || f["p50"] <= 0 || f["p99"] < f["p50"] {
					t.Errorf("measureFanOut with %d in flight = %+v, want deliveries/s > 0 and p99 ≥ p50 > 0",
						inFlight, f)
				}
			}
		})
	}
}

func TestMeasurePrintsEveryGoal(t *testing.T) {
	reporttest.Run(t, tinyOptions.run, "\ndeliveries per second ÷ NATS core: ",
		"\ndurable messages per second ÷ JetStream: ")
}

// withFault returns a copy of sys whose publishers call the given fault function instead of
// publishing message number 3.
func withFault(sys system, fault func(p publisher, i int) error) system {
	start := sys.start
	sys.start = func(ctx context.Context, dir string, rooms []room) (*server, error) {
		s, err := start(ctx, dir, rooms)
		if err != nil {
			return nil, err
		}
		inner := s.newPublisher
		s.newPublisher = func(ctx context.Context, i int) (publisher, error) {
			p, err := inner(ctx, i)
			return faultyPublisher{p, fault}, err
		}
		return s, nil
	}
	return sys
}

type faultyPublisher struct {
	publisher
	fault func(p publisher, i int) error
}

func (s faultyPublisher) publish(first, n int) error {
	if first == 3 {
		return s.fault(s.publisher, first)
	}
	return s.publisher.publish(first, n)
}

func TestMeasurementsDetectFaults(t *testing.T) {
	chat := availableSystems(t)[0]
	// Message number 1,000,000 is one that the measurement never sends.
	replaced := withFault(chat, func(p publisher, i int) error { return p.publish(1_000_000, 1) })
	_, err := measureFanOut(t.Context(), &report.Report{}, replaced, t.TempDir(), tinyOptions, 1)
	if err == nil || !strings.Contains(err.Error(), "sampled streams are incorrect") {
		t.Errorf("measureFanOut with a replaced message: error %v, want incorrect streams", err)
	}
	extra := withFault(chat, func(p publisher, i int) error {
		return errors.Join(p.publish(1_000_000, 1), p.publish(i, 1))
	})
	_, err = measureFanOut(t.Context(), &report.Report{}, extra, t.TempDir(), tinyOptions, 1)
	if err == nil || !strings.Contains(err.Error(), "the streams received") {
		t.Errorf("measureFanOut with an extra message: error %v, want a wrong message count", err)
	}
	dropped := withFault(chat, func(publisher, int) error { return nil })
	_, err = measureDurable(t.Context(), dropped, t.TempDir(), tinyOptions)
	if err == nil || !strings.Contains(err.Error(), "were acknowledged, but the server stored") {
		t.Errorf("measureDurable with a dropped message: error %v, want a wrong stored count", err)
	}
	rejected := withFault(chat, func(publisher, int) error { return errors.New("refused") })
	_, err = measureFanOut(t.Context(), &report.Report{}, rejected, t.TempDir(), tinyOptions, 1)
	if err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("measureFanOut with a rejected message: error %v, want the publisher's error", err)
	}
}

func TestHistoryPrintsEveryGoal(t *testing.T) {
	o := tinyOptions
	o.Only, o.messages, o.rooms = "history", 5000, 40
	o.Seconds = 0.1
	reporttest.Run(t, o.run, "\nRssAnon, large log ÷ small log: ")
}
