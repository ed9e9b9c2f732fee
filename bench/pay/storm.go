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

	"dongne/bench/load"
	"dongne/bench/report"
	"dongne/internal/wait"
)

const stormOrders = 1000 // that are made before, and then sent again and again

// replay is a transfer that was made, ready to be sent again.
type replay struct {
	headers string
	body    []byte
	answer  []byte // the first
}

// storm replays acknowledged transfers. It fails unless every response equals the original one and
// is marked as a replay, no balance, entry, record or log slot changes, and nothing is written to
// disk.
func (d driver) storm(ctx context.Context, calm time.Duration) (report.Figures, error) {
	replays, err := d.makeReplays(ctx)
	if err != nil {
		return nil, err
	}
	before, err := calmEffects(ctx, d.server, calm)
	if err != nil {
		return nil, err
	}
	f, err := d.drive(ctx, 1, func(conn *load.HTTP, client, i int) error {
		r := replays[(i*d.clients+client)%len(replays)]
		conn.WatchHeader = "Idempotency-Replayed"
		status, answer, err := conn.Do("POST", "/transfers", r.headers, r.body)
		if err == nil && (status != http.StatusCreated || conn.WatchedValue != "true" || !bytes.Equal(answer, r.answer)) {
			err = fmt.Errorf("unexpected response to a repeated request: "+
				"status %d, replayed %q: %s; the original response was %s",
				status, conn.WatchedValue, answer, r.answer)
		}
		return err
	})
	if err != nil {
		return f, err
	}
	after, err := d.effects(ctx)
	if err == nil && after != before {
		err = fmt.Errorf("repeated requests changed the state: before %.1000v, after %.1000v", before, after)
	}
	return f, err
}

// makeReplays makes the transfers that will be sent again.
func (d driver) makeReplays(ctx context.Context) ([]replay, error) {
	conn, err := load.DialHTTP(ctx, d.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	source := d.sources(false)[0]
	replays := make([]replay, stormOrders)
	for i := range replays {
		o := source.next()
		replays[i] = replay{headers: keyHeader(o.key), body: o.appendBody(nil)}
		answer, err := conn.Expect(http.StatusCreated, "POST", "/transfers", replays[i].headers, replays[i].body)
		if err != nil {
			return nil, err
		}
		replays[i].answer = bytes.Clone(answer)
		d.tally.add(o)
	}
	return replays, nil
}

// effects is everything that a transfer changes and a replay must not.
type effects struct {
	transfers int
	balances  string
	metrics   string  // records, entries, keys and slots of the log
	written   float64 // bytes towards the disk
	files     string  // names, sizes and times of ours
}

// payEffects reads them of our pay, with a store of its own.
func (s *server) payEffects(ctx context.Context) (effects, error) {
	kept, err := s.books(ctx)
	if err != nil {
		return effects{}, err
	}
	e := effects{transfers: kept.Transfers, balances: fmt.Sprint(kept.Balances)}
	counts, err := load.Metrics(ctx, s.Addr, "pay_records_total", "pay_postings_total",
		"pay_keys_total", "pay_slots_total")
	if err != nil {
		return e, err
	}
	e.metrics = fmt.Sprint(counts)
	if e.written, err = s.BytesWritten(); err != nil {
		return e, err
	}
	e.files, err = filesOf(s.Dir)
	return e, err
}

const (
	calmSteps = 35 // looks in a calm time
	calmTries = 20 // times that long, at most
)

// calmEffects waits until nothing has changed for as long as calm: nothing more follows, such as a snapshot.
func calmEffects(ctx context.Context, s *server, calm time.Duration) (effects, error) {
	last, err := s.effects(ctx)
	for same, looks := 0, 0; err == nil && same < calmSteps; looks++ {
		if looks == calmSteps*calmTries {
			return last, errors.New("the ledger keeps changing although no requests are being sent")
		}
		if err := wait.Sleep(ctx, calm/calmSteps); err != nil {
			return last, err
		}
		var e effects
		if e, err = s.effects(ctx); e != last {
			same = 0
		}
		last = e
		same++
	}
	return last, err
}

// filesOf lists the files of a folder, but for the profiles that every service keeps of itself.
func filesOf(dir string) (string, error) {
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
