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

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/geo/dataset"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

const (
	batchGoal     = 500_000.0 // minimum points per CPU second
	batchPeerGoal = 10.0      // minimum ratio to a join in PostGIS
	singleGoal    = 0.9       // minimum ratio to the request rate of an empty handler
	batchPoints   = 10_000    // points per batch request
	clients       = 4         // concurrent clients for single requests
)

// A service is dongne's geo service, running in a child process with the country loaded.
type service struct{ *proc.Server }

func (b *benchmark) startService(ctx context.Context) (*service, error) {
	data, err := os.ReadFile(b.country.datasetFile)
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
	return s, s.StopOnError(s.uploadDataset(ctx, data))
}

// uploadDataset uploads a dataset and waits until it is active.
func (s *service) uploadDataset(ctx context.Context, data []byte) error {
	_, err := load.Send(ctx, s.Addr, http.StatusAccepted, "POST", "/datasets?activate=true&force=true",
		"Content-Type: application/octet-stream\r\n", data)
	if err != nil {
		return err
	}
	version := dataset.VersionOf(data)
	return s.WaitUntil(ctx, func() error {
		response, err := load.Get(ctx, s.Addr, "/lookup?lon=127&lat=37")
		if !bytes.Contains(response, []byte(version)) {
			return fmt.Errorf("version %s did not become active: %.300s (%v)", version, response, err)
		}
		return nil
	})
}

// runHTTPPart measures the service over HTTP, with batches and with single requests.
func (b *benchmark) runHTTPPart(ctx context.Context) error {
	s, err := b.startService(ctx)
	if err != nil {
		return err
	}
	defer s.Stop()
	firstHalf, cancel := report.WithTimeShare(ctx, 0.5)
	defer cancel()
	b.compareBatches(firstHalf, s)
	b.compareSingleRequests(ctx, s)
	return nil
}

// compareBatches compares batch lookups with a join in PostGIS. dongne does more work than PostGIS
// here, because it also computes each point's distance to the nearest border.
func (b *benchmark) compareBatches(ctx context.Context, s *service) {
	const rate = "points per CPU s"
	points := b.country.randomPoints(b.seed, batchPoints)
	results := b.Compare(ctx, b.Rounds, b.dongneAndPostGISRows(ctx),
		func(ctx context.Context, i int, _ string) (report.Figures, error) {
			if i == 0 { // dongne
				cpu, err := s.measureBatch(ctx, b.country, points, b.Duration())
				return report.Figures{rate: batchPoints / cpu}, err
			}
			cpu, err := proc.CPUSecondsPerCall(b.postgis.server.CPU, b.Duration(), func(int) error {
				_, _, err := b.postgis.locateAll(ctx, points)
				return err
			})
			return report.Figures{rate: batchPoints / cpu}, err
		})
	results.Table(report.FormatCount(batchPoints)+" points per batch lookup (dongne over HTTP)",
		report.Integer(rate))
	b.Goal("points per CPU second in HTTP batches", "≥", results.Median(dongneName, rate), batchGoal)
	b.Goal("points per CPU second in HTTP batches ÷ a join in PostGIS", "≥",
		results.Ratio(dongneName, postgisName, rate), batchPeerGoal)
}

// measureBatch returns the service's CPU seconds for one request with all points. It verifies the
// first response.
func (s *service) measureBatch(
	ctx context.Context, c *country, points []orb.Point, d time.Duration,
) (cpu float64, err error) {
	request, err := json.Marshal(map[string]any{
		"points": points,
		"layers": []string{c.coverage.Layers()[finestLayer].Name},
	})
	if err != nil {
		return 0, err
	}
	conn, err := load.DialHTTP(ctx, s.Addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	response, err := conn.Post("/lookup:batch", load.JSON, request)
	if err == nil {
		err = c.checkBatchResponse(points, response)
	}
	if err != nil {
		return 0, err
	}
	return proc.CPUSecondsPerCall(s.CPU, d, func(int) error {
		_, err := conn.Post("/lookup:batch", load.JSON, request)
		return err
	})
}

// checkBatchResponse compares the response to a batch lookup with the dataset.
func (c *country) checkBatchResponse(points []orb.Point, body []byte) error {
	var response struct{ Items []struct{ IDs []string } }
	if err := json.Unmarshal(body, &response); err != nil {
		return err
	}
	if len(response.Items) != len(points) {
		return fmt.Errorf("got %d results for %d points", len(response.Items), len(points))
	}
	for i, point := range points {
		var want []string
		if number := c.coverage.Locate(plane.At(point[0], point[1])); number != region.None {
			want = []string{c.regions()[number].ID}
		}
		if !slices.Equal(response.Items[i].IDs, want) {
			return fmt.Errorf("point %v is in %v, but the service returned %v",
				point, want, response.Items[i].IDs)
		}
	}
	return nil
}

// compareSingleRequests compares lookups and cached tiles with an empty handler, which shows the
// minimum cost of a request.
func (b *benchmark) compareSingleRequests(ctx context.Context, s *service) {
	var tiles []string
	// Request tiles of zoom level 10.
	for _, k := range b.country.sampleTiles(10) {
		tiles = append(tiles, fmt.Sprintf("/tiles/all/%d/%d/%d.mvt", k.z, k.x, k.y))
	}
	paths := [][]string{{emptyPath}, b.lookupPaths(), tiles}
	rows := report.Rows("an empty handler", "a lookup", "a cached tile")
	measure := func(ctx context.Context, i int, _ string) (report.Figures, error) {
		return s.measurePaths(ctx, paths[i], b.Duration())
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table("single HTTP requests", report.Number("CPU µs", "%.1f"))
	b.Goal("HTTP lookups per CPU second ÷ an empty handler", "≥",
		results.Ratio(rows[1].Name, rows[0].Name, proc.PerCPU), singleGoal)
}

// lookupPaths returns the request paths for 10,000 random points.
func (b *benchmark) lookupPaths() (paths []string) {
	for _, point := range b.country.randomPoints(b.seed, batchPoints) {
		paths = append(paths, fmt.Sprintf("/lookup?lon=%.7f&lat=%.7f", point[0], point[1]))
	}
	return paths
}

// measurePaths measures clients that request the given paths in a cycle for the duration d.
// It first requests each path once, to warm the caches. The clients accept gzip, as
// browsers do. Otherwise, the service would have to decompress each cached tile.
func (s *service) measurePaths(ctx context.Context, paths []string, d time.Duration) (report.Figures, error) {
	const acceptGzip = "Accept-Encoding: gzip\r\n"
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
	figures, err := s.MeasureClients(ctx, clients, d, func(conn *load.HTTP, client, i int) error {
		// Each client starts at a different offset in the list of paths.
		path := paths[(client*len(paths)/clients+i)%len(paths)]
		_, err := conn.Expect(http.StatusOK, "GET", path, acceptGzip, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	figures["CPU µs"] = 1e6 / figures[proc.PerCPU]
	return figures, nil
}
