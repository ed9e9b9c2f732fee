package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/paulmach/orb"

	"dongne/bench/load"
	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/dataset"
	"dongne/geo/plane"
	"dongne/geo/region"
)

const (
	batchGoal     = 500_000.0 // points per CPU second
	batchPeerGoal = 10.0      // times those of a join in PostGIS
	singleGoal    = 0.9       // of what a handler that does nothing answers
	batchPlaces   = 10_000    // in a request
	clients       = 4         // that ask for one place at a time
)

// service is our geo with the country, in a process of its own.
type service struct{ *proc.Server }

func (b *benchmark) startService(ctx context.Context) (*service, error) {
	data, err := os.ReadFile(b.country.set)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(b.Dir, "geo")
	if err != nil {
		return nil, err
	}
	server, err := proc.Launch(ctx, dir, []string{serverVariable + "=1"}, load.SelfExecutable)
	if err != nil {
		return nil, err
	}
	s := &service{server}
	return s, s.StopOnError(s.fill(ctx, data))
}

// fill uploads a data set, and waits until it is in force.
func (s *service) fill(ctx context.Context, set []byte) error {
	_, err := load.Send(ctx, s.Addr, http.StatusAccepted, "POST", "/datasets?activate=true&force=true",
		"Content-Type: application/octet-stream\r\n", set)
	if err != nil {
		return err
	}
	version := dataset.VersionOf(set)
	return s.WaitUntil(ctx, func() error {
		answer, err := load.Get(ctx, s.Addr, "/lookup?lon=127&lat=37")
		if !bytes.Contains(answer, []byte(version)) {
			return fmt.Errorf("version %s did not become active: %.300s (%v)", version, answer, err)
		}
		return nil
	})
}

// http measures the service.
func (b *benchmark) http(ctx context.Context) error {
	s, err := b.startService(ctx)
	if err != nil {
		return err
	}
	defer s.Stop()
	half, cancel := report.WithTimeShare(ctx, 0.5)
	defer cancel()
	b.batch(half, s)
	b.single(ctx, s)
	return nil
}

// batch compares many places in one question. Ours says how far the next border is, too.
func (b *benchmark) batch(ctx context.Context, s *service) {
	const rate = "points per CPU s"
	places := b.country.places(b.seed, batchPlaces)
	results := b.Compare(ctx, b.Rounds, b.withPostGIS(ctx),
		func(ctx context.Context, i int, _ string) (report.Figures, error) {
			if i == 0 {
				cpu, err := s.batch(ctx, b.country, places, b.Duration())
				return report.Figures{rate: batchPlaces / cpu}, err
			}
			cpu, err := proc.CPUSecondsPerCall(b.postgis.server.CPU, b.Duration(), func(int) error {
				_, _, err := b.postgis.join(ctx, places)
				return err
			})
			return report.Figures{rate: batchPlaces / cpu}, err
		})
	results.Table(report.FormatCount(batchPlaces)+" points per batch lookup (dongne over HTTP)", report.Integer(rate))
	b.Goal("points per CPU second in HTTP batches", "≥", results.Median(oursName, rate), batchGoal)
	b.Goal("points per CPU second in HTTP batches ÷ a join in PostGIS", "≥",
		results.Ratio(oursName, postgisName, rate), batchPeerGoal)
}

// batch returns the service's CPU seconds for a request with all places, whose answer is checked once.
func (s *service) batch(ctx context.Context, c *country, places []orb.Point, d time.Duration) (cpu float64, err error) {
	text, err := json.Marshal(map[string]any{"points": places, "layers": []string{c.coverage.Layers()[finest].Name}})
	if err != nil {
		return 0, err
	}
	conn, err := load.DialHTTP(ctx, s.Addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	answer, err := conn.Post("/lookup:batch", load.JSON, text)
	if err == nil {
		err = c.check(places, answer)
	}
	if err != nil {
		return 0, err
	}
	return proc.CPUSecondsPerCall(s.CPU, d, func(int) error {
		_, err := conn.Post("/lookup:batch", load.JSON, text)
		return err
	})
}

// check compares a batch's answer with the data set.
func (c *country) check(places []orb.Point, answer []byte) error {
	var said struct{ Items []struct{ IDs []string } }
	if err := json.Unmarshal(answer, &said); err != nil {
		return err
	}
	if len(said.Items) != len(places) {
		return fmt.Errorf("got %d results for %d points", len(said.Items), len(places))
	}
	for i, at := range places {
		var want []string
		if number := c.coverage.Locate(plane.At(at[0], at[1])); number != region.None {
			want = []string{c.regions()[number].ID}
		}
		if !slices.Equal(said.Items[i].IDs, want) {
			return fmt.Errorf("point %v is in %v, but the service returned %v", at, want, said.Items[i].IDs)
		}
	}
	return nil
}

// single compares a place a request with the least that a request can cost.
func (b *benchmark) single(ctx context.Context, s *service) {
	var tiles []string
	for _, k := range b.country.tiles(10) {
		tiles = append(tiles, fmt.Sprintf("/tiles/all/%d/%d/%d.mvt", k.z, k.x, k.y))
	}
	paths := [][]string{{emptyPath}, b.lookups(), tiles}
	rows := report.Rows("an empty handler", "a lookup", "a cached tile")
	results := b.Compare(ctx, b.Rounds, rows, func(ctx context.Context, i int, _ string) (report.Figures, error) {
		return s.ask(ctx, paths[i], load.For(b.Duration()))
	})
	results.Table("single HTTP requests",
		report.Number("CPU µs", "%.1f"), report.Integer("per CPU s").Of(proc.PerCPU), report.Millis("p99"))
	b.Goal("HTTP lookups per CPU second ÷ an empty handler", "≥",
		results.Ratio(rows[1].Name, rows[0].Name, proc.PerCPU), singleGoal)
}

// lookups returns questions for places.
func (b *benchmark) lookups() (paths []string) {
	for _, at := range b.country.places(b.seed, 1000) {
		paths = append(paths, fmt.Sprintf("/lookup?lon=%.7f&lat=%.7f", at[0], at[1]))
	}
	return paths
}

// ask has clients request paths in turn during a window. Before that, each path is requested once.
func (s *service) ask(ctx context.Context, paths []string, window load.Window) (report.Figures, error) {
	conn, err := load.DialHTTP(ctx, s.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, path := range paths {
		if _, err := conn.Get(path); err != nil {
			return nil, err
		}
	}
	figures, err := s.MeasureClients(ctx, clients, window, func(conn *load.HTTP, client, i int) error {
		_, err := conn.Get(paths[(client*len(paths)/clients+i)%len(paths)])
		return err
	})
	if err != nil {
		return nil, err
	}
	figures["CPU µs"] = 1e6 / figures[proc.PerCPU]
	return figures, nil
}
