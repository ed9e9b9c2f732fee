package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"dongne/full/bench/report"
)

// measureDurable runs publishers that each send one message at a time, and wait for the server to
// acknowledge that it is on disk. It fails unless the number of stored messages then equals the
// number of acknowledged ones.
func measureDurable(ctx context.Context, sys system, dir string, o options) (report.Figures, error) {
	o.streams = 0
	s, err := sys.start(ctx, dir, fanOutRooms(o))
	if err != nil {
		return nil, err
	}
	defer s.Stop()
	publishers, err := s.connect(ctx, o.durablePublishers, o.durablePublishers)
	if err != nil {
		return nil, err
	}
	var sent atomic.Int64
	publishNext := func(client, _ int) error {
		return publishers[client].publish(int(sent.Add(1)-1), 1)
	}
	figures, err := s.MeasureSteadyState(ctx, o.durablePublishers, 1, o.Duration(), publishNext)
	for _, p := range publishers {
		p.close()
	}
	if err != nil {
		return nil, err
	}
	stored, err := s.countStored(ctx)
	if err == nil && stored != int(sent.Load()) {
		err = fmt.Errorf("%d messages were acknowledged, but the server stored %d", sent.Load(), stored)
	}
	return figures, err
}
