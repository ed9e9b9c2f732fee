package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/report"
	"dongne/full/internal/wait"
)

const stormOrders = 1000 // transfers that are created first and then replayed

// A replay is a completed transfer request that can be sent again.
type replay struct {
	headers       string
	body          []byte
	firstResponse []byte
}

// measureStorm creates some transfers, and then measures clients that repeat the same requests.
// Every response must equal the original one and be marked as a replay. measureStorm fails if a
// response differs, if a balance, entry, record or log slot changes, or if anything is written to
// disk.
func (d driver) measureStorm(ctx context.Context, quietPeriod time.Duration) (report.Figures, error) {
	replays, err := d.createReplays(ctx)
	if err != nil {
		return nil, err
	}
	before, err := waitForStableEffects(ctx, d.server, quietPeriod)
	if err != nil {
		return nil, err
	}
	f, err := d.measureSteps(ctx, 1, func(conn *load.HTTP, client, i int) error {
		r := replays[(i*d.clients+client)%len(replays)]
		conn.WatchHeader = "Idempotency-Replayed"
		status, response, err := conn.Do("POST", "/transfers", r.headers, r.body)
		isReplay := status == http.StatusCreated && conn.WatchedValue == "true"
		if err == nil && (!isReplay || !bytes.Equal(response, r.firstResponse)) {
			err = fmt.Errorf("unexpected response to a repeated request: "+
				"status %d, replayed %q: %s; the original response was %s",
				status, conn.WatchedValue, response, r.firstResponse)
		}
		return err
	})
	if err != nil {
		return f, err
	}
	after, err := d.readEffects(ctx)
	if err == nil && after != before {
		err = fmt.Errorf("repeated requests changed the state: before %.1000v, after %.1000v", before, after)
	}
	return f, err
}

// createReplays creates the transfers that the storm sends again.
func (d driver) createReplays(ctx context.Context) ([]replay, error) {
	conn, err := load.DialHTTP(ctx, d.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	source := d.newOrderSources(randomAccounts)[0]
	replays := make([]replay, stormOrders)
	for i := range replays {
		o := source.next()
		replays[i] = replay{headers: keyHeader(o.key), body: o.appendBody(nil)}
		response, err := conn.Expect(http.StatusCreated, "POST", "/transfers", replays[i].headers,
			replays[i].body)
		if err != nil {
			return nil, err
		}
		replays[i].firstResponse = bytes.Clone(response)
		d.tally.add(o)
	}
	return replays, nil
}

// effects holds everything that a transfer changes and a replay must not change.
type effects struct {
	transfers int
	balances  string
	metrics   string  // the counts of records, entries, keys and log slots
	written   float64 // bytes written to storage
	files     string  // the names, sizes and modification times of the data files
}

// payEffects reads the effects from a pay service that stores its data in files.
func (s *server) payEffects(ctx context.Context) (effects, error) {
	ledger, err := s.readLedger(ctx)
	if err != nil {
		return effects{}, err
	}
	e := effects{transfers: ledger.Transfers, balances: fmt.Sprint(ledger.Balances)}
	counts, err := load.Metrics(ctx, s.Addr, "pay_records_total", "pay_postings_total",
		"pay_keys_total", "pay_slots_total")
	if err != nil {
		return e, err
	}
	e.metrics = fmt.Sprint(counts)
	e.written, err = s.BytesWritten()
	if err != nil {
		return e, err
	}
	e.files, err = listFiles(s.Dir)
	return e, err
}

const (
	pollsPerQuietPeriod = 35
	maxQuietPeriods     = 20 // waitForStableEffects gives up after this many quiet periods
)

// waitForStableEffects waits until the effects have not changed for quietPeriod, and returns them.
// Background work, such as a snapshot, has finished by then.
func waitForStableEffects(ctx context.Context, s *server, quietPeriod time.Duration) (effects, error) {
	last, err := s.readEffects(ctx)
	for unchanged, polls := 0, 0; err == nil && unchanged < pollsPerQuietPeriod; polls++ {
		if polls == pollsPerQuietPeriod*maxQuietPeriods {
			return last, errors.New("the ledger keeps changing although no requests are being sent")
		}
		if err := wait.Sleep(ctx, quietPeriod/pollsPerQuietPeriod); err != nil {
			return last, err
		}
		var e effects
		e, err = s.readEffects(ctx)
		if e != last {
			unchanged = 0
		}
		last = e
		unchanged++
	}
	return last, err
}

// listFiles lists the path, size and modification time of every file under dir. It skips the
// profiles that every service saves periodically.
func listFiles(dir string) (string, error) {
	var list strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() == "profiles" {
			return fs.SkipDir
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&list, path, info.Size(), info.ModTime().UnixNano())
		return nil
	})
	return list.String(), err
}
