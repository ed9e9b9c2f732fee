package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/tile"
)

const (
	adjacencyGoal = 10.0 // minimum speedup over ST_Touches
	maxTiles      = 60   // for each zoom level

	// These are the minimum speedups over ST_AsMVT. Simplified borders save less at a higher zoom.
	zoom8Goal  = 2.0
	zoom10Goal = 1.2
)

const touchQuery = "SELECT count(*) FROM regions a JOIN regions b ON a.number < b.number AND ST_Touches(a.geom, b.geom)"

// runAdjacencyPart compares the time to find all pairs of neighboring regions. The numbers of pairs
// can differ. PostGIS also counts two regions that share only a corner, and it misses a pair if a
// corner of one region is on an edge of the other.
func (b *benchmark) runAdjacencyPart(ctx context.Context) error {
	results := b.Compare(ctx, b.Rounds, b.dongneAndPostGISRows(ctx),
		func(ctx context.Context, i int, _ string) (report.Figures, error) {
			var pairs int
			clock := proc.OwnCPU
			count := func(int) error {
				pairs = b.country.countNeighborPairs()
				return nil
			}
			if i == 1 { // PostGIS
				clock = b.postgis.server.CPU
				count = func(int) error { return b.postgis.conn.QueryRow(ctx, touchQuery).Scan(&pairs) }
			}
			cpu, err := proc.CPUSecondsPerCall(clock, b.Duration(), count)
			return report.Figures{"CPU ms": cpu * 1e3, "pairs": float64(pairs)}, err
		})
	results.Table("finding all pairs of neighbors", report.Number("CPU ms", "%.1f"), report.Integer("pairs"))
	b.Goal("finding neighbors, speedup over ST_Touches", "≥",
		results.Ratio(postgisName, dongneName, "CPU ms"), adjacencyGoal)
	return nil
}

func (c *country) countNeighborPairs() (pairs int) {
	for number := range int32(len(c.regions())) {
		for _, neighbor := range c.coverage.Neighbors(finestLayer, number) {
			if neighbor.Region > number {
				pairs++
			}
		}
	}
	return pairs
}

type tileKey struct{ z, x, y int }

// runTilesPart compares how fast dongne and PostGIS encode uncached vector tiles, at zoom levels 8
// and 10. Both systems use the same layer, attributes, extent and buffer. PostGIS draws every point
// at every zoom level, whereas dongne draws simplified borders.
func (b *benchmark) runTilesPart(ctx context.Context) error {
	firstHalf, cancel := report.WithTimeShare(ctx, 0.5)
	defer cancel()
	b.compareTiles(firstHalf, 8, zoom8Goal)
	b.compareTiles(ctx, 10, zoom10Goal)
	return nil
}

func (b *benchmark) compareTiles(ctx context.Context, zoom int, goal float64) {
	tiles := b.country.sampleTiles(zoom)
	results := b.Compare(ctx, b.Rounds, b.dongneAndPostGISRows(ctx),
		func(ctx context.Context, i int, _ string) (report.Figures, error) {
			if i == 1 { // PostGIS
				return measureEncoding(b.postgis.server.CPU, tiles, b.Duration(),
					func(k tileKey) ([]byte, error) { return b.postgis.encodeTile(ctx, k) })
			}
			return measureEncoding(proc.OwnCPU, tiles, b.Duration(), func(k tileKey) ([]byte, error) {
				return tile.Encode(b.country.coverage, []int{finestLayer}, k.z, k.x, k.y)
			})
		})
	results.Table(fmt.Sprintf("%d uncached tiles at zoom %d", len(tiles), zoom),
		report.Number("CPU ms per tile", "%.2f"), report.Integer("bytes per tile"))
	b.Goal(fmt.Sprintf("tiles at zoom %d, speedup over ST_AsMVT", zoom), "≥",
		results.Ratio(postgisName, dongneName, "CPU ms per tile"), goal)
}

// measureEncoding encodes all tiles repeatedly, and returns the mean CPU time and size per tile.
func measureEncoding(clock proc.Clock, tiles []tileKey, d time.Duration,
	encodeTile func(tileKey) ([]byte, error)) (report.Figures, error) {
	var bytes int
	cpu, err := proc.CPUSecondsPerCall(clock, d, func(int) error {
		bytes = 0
		for _, k := range tiles {
			encoded, err := encodeTile(k)
			if err != nil {
				return err
			}
			bytes += len(encoded)
		}
		return nil
	})
	if err == nil && bytes == 0 {
		err = errors.New("the tiles are empty")
	}
	n := float64(len(tiles))
	return report.Figures{"CPU ms per tile": cpu * 1e3 / n, "bytes per tile": float64(bytes) / n}, err
}

const tileQuery = `SELECT ST_AsMVT(t, 'neighbourhood', 4096, 'geom') FROM (
	SELECT id, name, parent, ST_AsMVTGeom(mercator, ST_TileEnvelope($1, $2, $3), 4096, 64) AS geom
	FROM regions WHERE mercator && ST_TileEnvelope($1, $2, $3, margin => 64.0 / 4096)) AS t`

func (p *postgis) encodeTile(ctx context.Context, k tileKey) (encoded []byte, err error) {
	err = p.conn.QueryRow(ctx, tileQuery, k.z, k.x, k.y).Scan(&encoded)
	return encoded, err
}

// sampleTiles returns the tiles of a zoom level that contain the center of a region. If there are
// too many, it returns an evenly spaced sample of at most maxTiles.
func (c *country) sampleTiles(zoom int) (tiles []tileKey) {
	seen := map[tileKey]bool{}
	var all []tileKey
	for number := range c.regions() {
		lon, lat := c.coverage.Measurements(finestLayer, int32(number)).Label.LonLat()
		k := tileOf(lon, lat, zoom)
		if !seen[k] {
			seen[k] = true
			all = append(all, k)
		}
	}
	for i := 0; i < len(all); i += 1 + len(all)/maxTiles {
		tiles = append(tiles, all[i])
	}
	return tiles
}

// tileOf returns the Web Mercator tile that contains a location.
func tileOf(lon, lat float64, zoom int) tileKey {
	world := math.Ldexp(1, zoom)
	y := (1 - math.Asinh(math.Tan(lat*math.Pi/180))/math.Pi) / 2
	return tileKey{zoom, int((lon + 180) / 360 * world), int(y * world)}
}
