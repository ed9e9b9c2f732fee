package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/paulmach/orb"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/demo"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

const (
	finestLayer      = 0            // index of the layer with the smallest regions
	buildGoalSeconds = 10.0         // maximum CPU seconds for the entire country
	firstDay         = "2026-01-01" // the date from which the first dataset is valid
)

// A country is the synthetic map that all systems are measured on. The other systems read its
// GeoJSON file, and dongne reads the dataset that is built from that file.
type country struct {
	geoJSONFile, datasetFile string
	coverage                 *region.Coverage
}

// generateCountry writes the country's GeoJSON file, and measures the time to build its dataset.
func (b *benchmark) generateCountry(ctx context.Context) error {
	c := &country{
		geoJSONFile: filepath.Join(b.Dir, "country.json"),
		datasetFile: filepath.Join(b.Dir, "country.geo"),
	}
	file, err := os.Create(c.geoJSONFile)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := demo.Write(file, demo.Options{Seed: b.seed, Regions: b.regions}); err != nil {
		return err
	}
	if _, err := file.Seek(0, 0); err != nil {
		return err
	}
	start := time.Now()
	cpu, err := proc.CPUSecondsDuring(proc.OwnCPU, func() error {
		// The last argument ignores the progress reports.
		d, err := build.File(ctx, file, 0, source.Options{}, firstDay, func(string, float64) {})
		if err != nil {
			return err
		}
		c.coverage = d.Coverage
		return os.WriteFile(c.datasetFile, dataset.Encode(d), 0o644)
	})
	if err != nil {
		return err
	}
	vertices := 0
	for i := range c.coverage.Arcs() {
		vertices += len(c.coverage.Arc(int32(i)).Points)
	}
	fmt.Fprintf(b.Out, "%s regions, whose shared borders have %s vertices; built in %.1f s\n\n",
		report.FormatCount(len(c.regions())), report.FormatCount(vertices), time.Since(start).Seconds())
	b.Goal("building the dataset from GeoJSON, CPU s", "≤", cpu, buildGoalSeconds)
	b.country = c
	return nil
}

func (c *country) regions() []region.Region { return c.coverage.Layers()[finestLayer].Regions }

// loadDataset reads the dataset file into c.coverage.
func (c *country) loadDataset() error {
	data, err := os.ReadFile(c.datasetFile)
	if err != nil {
		return err
	}
	d, err := dataset.Decode(data)
	if err == nil {
		c.coverage = d.Coverage
	}
	return err
}

// A shape is a region from the GeoJSON file.
type shape struct {
	id       string
	polygons orb.MultiPolygon // shells run counter-clockwise, holes clockwise
}

// readShapes reads the regions from the GeoJSON file. It sorts them by ID, so that a shape's index
// equals the region's number in the dataset.
func (c *country) readShapes() (shapes []shape, err error) {
	file, err := os.Open(c.geoJSONFile)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for lines := json.NewDecoder(bufio.NewReader(file)); lines.More(); {
		var f struct {
			ID       string
			Geometry struct {
				Type        string
				Coordinates json.RawMessage
			}
		}
		if err := lines.Decode(&f); err != nil {
			return nil, err
		}
		if f.ID == "" {
			continue // not a region, such as a river or a road
		}
		s := shape{id: f.ID, polygons: make(orb.MultiPolygon, 1)}
		// A MultiPolygon's coordinates fill the whole list. A Polygon's coordinates fill the list's
		// only element.
		target := any(&s.polygons)
		if f.Geometry.Type == "Polygon" {
			target = &s.polygons[0]
		}
		if err := json.Unmarshal(f.Geometry.Coordinates, target); err != nil {
			return nil, err
		}
		shapes = append(shapes, s)
	}
	slices.SortFunc(shapes, func(a, b shape) int { return cmp.Compare(a.id, b.id) })
	return shapes, nil
}

// randomPoints returns n points in degrees. For each point, it picks a random region and then a
// location in that region's bounding box, so towns with many small regions get more points.
func (c *country) randomPoints(seed uint64, n int) []orb.Point {
	rng := rand.New(rand.NewPCG(seed, 1))
	points := make([]orb.Point, n)
	for i := range points {
		box := c.coverage.Measurements(finestLayer, int32(rng.IntN(len(c.regions())))).Box
		x := box.Min.X + rng.Int32N(box.Max.X-box.Min.X+1)
		y := box.Min.Y + rng.Int32N(box.Max.Y-box.Min.Y+1)
		points[i] = toDegrees(plane.Point{X: x, Y: y})
	}
	return points
}

// borderPoints returns the vertices of all borders between two regions, and the midpoint of each of
// their edges. It omits vertices on the coast.
func (c *country) borderPoints() (points []orb.Point) {
	coast := map[plane.Point]bool{}
	// An arc is a stretch of border. It is inland if there is a region on both of its sides.
	isInland := func(a region.Arc) bool { return a.Left != region.None && a.Right != region.None }
	for i := range c.coverage.Arcs() {
		if a := c.coverage.Arc(int32(i)); !isInland(a) {
			coast[a.Points[0]], coast[a.Points[len(a.Points)-1]] = true, true
		}
	}
	seen := map[plane.Point]bool{}
	for i := range c.coverage.Arcs() {
		a := c.coverage.Arc(int32(i))
		if !isInland(a) {
			continue
		}
		for j, p := range a.Points {
			if !coast[p] && !seen[p] {
				seen[p] = true
				points = append(points, toDegrees(p))
			}
			if j > 0 {
				q, r := toDegrees(a.Points[j-1]), toDegrees(p)
				points = append(points, orb.Point{(q[0] + r[0]) / 2, (q[1] + r[1]) / 2})
			}
		}
	}
	return points
}

func toDegrees(p plane.Point) orb.Point {
	lon, lat := p.LonLat()
	return orb.Point{lon, lat}
}
