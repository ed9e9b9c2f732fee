package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/paulmach/orb"

	"dongne/full/bench/postgres"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/geo/region"
)

// postgis is a PostGIS database that contains the country. All queries use one connection and one
// backend process.
type postgis struct {
	country *country

	skipReason string // why PostGIS is unavailable; empty if it is running
	report     *report.Report
	server     *proc.Server
	conn       *pgx.Conn
}

// schema creates the table of regions. The table stores the shapes uncompressed (STORAGE EXTERNAL),
// so that queries do not have to decompress them.
const schema = `CREATE EXTENSION postgis;
CREATE TABLE regions (number int, geom geometry(MultiPolygon, 4326));
ALTER TABLE regions ALTER geom SET STORAGE EXTERNAL;`

var afterLoadStatements = []string{"CREATE INDEX ON regions USING gist (geom)", "VACUUM FULL ANALYZE"}

// reconnectIfClosed reopens the connection if necessary. It returns why PostGIS is unavailable, or
// "" if it is ready.
func (p *postgis) reconnectIfClosed(ctx context.Context) (skipReason string) {
	if p.skipReason == "" && p.conn.IsClosed() { // a query that times out closes the connection
		if err := p.connect(ctx); err != nil {
			p.skipReason = setupSkipReason(ctx, p.report, postgisName, err)
		}
	}
	return p.skipReason
}

func (p *postgis) open(ctx context.Context) error {
	bin, skipReason := postgres.Find()
	if skipReason != "" {
		return errors.New("run apt-get install postgresql-15-postgis-3")
	}
	var err error
	p.server, err = postgres.Start(ctx, bin, "")
	if err != nil {
		return err
	}
	if err := p.connect(ctx); err != nil {
		return err
	}
	if _, err := p.conn.Exec(ctx, schema); err != nil {
		return fmt.Errorf("%w (run apt-get install postgresql-15-postgis-3)", err)
	}
	return p.insertRegions(ctx)
}

// connect opens the connection and disables parallel queries.
func (p *postgis) connect(ctx context.Context) (err error) {
	p.conn, err = pgx.Connect(ctx, p.server.Addr)
	if err == nil {
		_, err = p.conn.Exec(ctx, "SET max_parallel_workers_per_gather = 0")
	}
	return err
}

func (p *postgis) insertRegions(ctx context.Context) error {
	shapes, err := p.country.readShapes()
	if err != nil {
		return err
	}
	var rows pgx.Batch
	for i, s := range shapes {
		coordinates, err := json.Marshal(s.polygons)
		if err != nil {
			return err
		}
		rows.Queue(
			"INSERT INTO regions VALUES ($1, ST_SetSRID(ST_GeomFromGeoJSON($2), 4326))",
			i, fmt.Sprintf(`{"type":"MultiPolygon","coordinates":%s}`, coordinates))
	}
	if err := p.conn.SendBatch(ctx, &rows).Close(); err != nil {
		return err
	}
	for _, statement := range afterLoadStatements {
		if _, err := p.conn.Exec(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

func (p *postgis) stop() {
	if p.server != nil {
		p.server.Stop()
	}
}

// locateAll looks up many points in one query. For each point, it returns the number of a region
// that contains the point (or region.None), and how many regions contain the point.
func (p *postgis) locateAll(
	ctx context.Context, points []orb.Point,
) (numbers []int32, counts []int, err error) {
	x, y := make([]float64, len(points)), make([]float64, len(points))
	numbers, counts = make([]int32, len(points)), make([]int, len(points))
	for i, point := range points {
		x[i], y[i] = point[0], point[1]
		numbers[i] = region.None
	}
	rows, err := p.conn.Query(ctx,
		"SELECT p.n, r.number FROM unnest($1::float8[], $2::float8[]) WITH ORDINALITY AS p (x, y, n) JOIN regions r "+
			"ON ST_Contains(r.geom, ST_SetSRID(ST_MakePoint(p.x, p.y), 4326))", x, y)
	if err != nil {
		return nil, nil, err
	}
	var pointNumber int64 // starts at 1
	var regionNumber int32
	_, err = pgx.ForEachRow(rows, []any{&pointNumber, &regionNumber}, func() error {
		numbers[pointNumber-1] = regionNumber
		counts[pointNumber-1]++
		return nil
	})
	return numbers, counts, err
}

// locate returns the region that contains a point, or region.None.
func (p *postgis) locate(ctx context.Context, point orb.Point) (number int32, err error) {
	err = p.conn.QueryRow(ctx,
		"SELECT number FROM regions WHERE ST_Contains(geom, ST_SetSRID(ST_MakePoint($1, $2), 4326)) LIMIT 1",
		point[0], point[1]).Scan(&number)
	if errors.Is(err, pgx.ErrNoRows) {
		return region.None, nil
	}
	return number, err
}

// setupSkipReason returns the SkipReason for a peer whose setup failed with err or timed out.
func setupSkipReason(ctx context.Context, r *report.Report, name string, err error) string {
	if ctx.Err() == nil {
		return "skipped: " + strings.ReplaceAll(err.Error(), "\n", " ")
	}
	r.NoteSkipped("setting up %s", name)
	return "not measured: out of time during setup"
}
