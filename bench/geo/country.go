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

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/build"
	"dongne/geo/dataset"
	"dongne/geo/demo"
	"dongne/geo/plane"
	"dongne/geo/region"
	"dongne/geo/source"
)

const (
	finest    = 0    // layer
	buildGoal = 10.0 // CPU seconds for a whole country, at most
	firstDay  = "2026-01-01"
)

// country is the made-up country: the file that others read, and the data set that we make of it.
type country struct {
	text, set string // files
	coverage  *region.Coverage
}

// makeCountry makes up the country, and builds its data set.
func (b *benchmark) makeCountry(ctx context.Context) error {
	c := &country{text: filepath.Join(b.Dir, "country.json"), set: filepath.Join(b.Dir, "country.geo")}
	file, err := os.Create(c.text)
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
	began := time.Now()
	cpu, err := proc.CPUSecondsDuring(proc.OwnCPU, func() error {
		d, err := build.File(ctx, file, 0, source.Options{}, firstDay, func(string, float64) {})
		if err != nil {
			return err
		}
		c.coverage = d.Coverage
		return os.WriteFile(c.set, dataset.Encode(d), 0o644)
	})
	if err != nil {
		return err
	}
	corners := 0
	for i := range c.coverage.Arcs() {
		corners += len(c.coverage.Arc(int32(i)).Points)
	}
	fmt.Fprintf(b.Out, "%s regions, whose shared borders have %s vertices; built in %.1f s\n\n",
		report.FormatCount(len(c.regions())), report.FormatCount(corners), time.Since(began).Seconds())
	b.Goal("building the dataset from GeoJSON, CPU s", "≤", cpu, buildGoal)
	b.country = c
	return nil
}

func (c *country) regions() []region.Region { return c.coverage.Layers()[finest].Regions }

// open reads the data set.
func (c *country) open() error {
	data, err := os.ReadFile(c.set)
	if err != nil {
		return err
	}
	d, err := dataset.Decode(data)
	if err == nil {
		c.coverage = d.Coverage
	}
	return err
}

// shape is a region as the file has it.
type shape struct {
	id, name, parent string
	polygons         orb.MultiPolygon // shells run counter-clockwise, holes clockwise
}

// shapes reads the regions, in the order of their numbers.
func (c *country) shapes() (shapes []shape, err error) {
	file, err := os.Open(c.text)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for lines := json.NewDecoder(bufio.NewReader(file)); lines.More(); {
		var f struct {
			ID         string
			Properties struct{ Name, District string }
			Geometry   struct {
				Type        string
				Coordinates json.RawMessage
			}
		}
		if err := lines.Decode(&f); err != nil {
			return nil, err
		}
		if f.ID == "" {
			continue // a river, a road
		}
		s := shape{f.ID, f.Properties.Name, f.Properties.District, make(orb.MultiPolygon, 1)}
		to := any(&s.polygons)
		if f.Geometry.Type == "Polygon" {
			to = &s.polygons[0]
		}
		if err := json.Unmarshal(f.Geometry.Coordinates, to); err != nil {
			return nil, err
		}
		shapes = append(shapes, s)
	}
	slices.SortFunc(shapes, func(a, b shape) int { return cmp.Compare(a.id, b.id) })
	return shapes, nil
}

// places returns n places in degrees, each in the box around a region that is drawn first, so that towns have as many as their regions are small.
func (c *country) places(seed uint64, n int) []orb.Point {
	luck, places := rand.New(rand.NewPCG(seed, 1)), make([]orb.Point, n)
	for i := range places {
		box := c.coverage.Facts(finest, int32(luck.IntN(len(c.regions())))).Box
		places[i] = degrees(plane.Point{X: box.Min.X + luck.Int32N(box.Max.X-box.Min.X+1), Y: box.Min.Y + luck.Int32N(box.Max.Y-box.Min.Y+1)})
	}
	return places
}

// border returns all corners of borders between two regions, and the middle of each edge between them; none on the coast.
func (c *country) border() (places []orb.Point) {
	coast := map[plane.Point]bool{}
	inner := func(a region.Arc) bool { return a.Left != region.None && a.Right != region.None }
	for i := range c.coverage.Arcs() {
		if a := c.coverage.Arc(int32(i)); !inner(a) {
			coast[a.Points[0]], coast[a.Points[len(a.Points)-1]] = true, true
		}
	}
	seen := map[plane.Point]bool{}
	for i := range c.coverage.Arcs() {
		a := c.coverage.Arc(int32(i))
		if !inner(a) {
			continue
		}
		for j, p := range a.Points {
			if !coast[p] && !seen[p] {
				seen[p], places = true, append(places, degrees(p))
			}
			if j > 0 {
				q, r := degrees(a.Points[j-1]), degrees(p)
				places = append(places, orb.Point{(q[0] + r[0]) / 2, (q[1] + r[1]) / 2})
			}
		}
	}
	return places
}

func degrees(p plane.Point) orb.Point {
	lon, lat := p.LonLat()
	return orb.Point{lon, lat}
}
