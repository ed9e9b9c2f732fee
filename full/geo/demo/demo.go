// Package demo writes a synthetic country as GeoJSON (RFC 7946), with one feature per line. [Write]
// gives borders to the neighborhoods of package samplecountry, and adds rivers, roads, railways, parks,
// bridges and buildings. The same options always produce the same output.
//
// The features have these properties, where weight is a number of people:
//
//	Polygon or MultiPolygon  {"id":"r0001","name":"새빛동","district":"큰솔구","province":"한빛특별시","weight":812}
//	LineString               {"kind":"river"}, or stream, road or railway
//	LineString               {"kind":"road","bridge":true}, a passage over the barriers that it crosses
//	Polygon                  {"kind":"park"}, or forest
//	Point                    {"kind":"building","weight":12}
package demo

import (
	"bufio"
	"fmt"
	"io"

	"dongne/full/geo/plane"
)

// Limits for Options.
const (
	MaxRegions   = 16_000 // with more regions, districts of different provinces would share names
	MaxBuildings = 10_000_000
)

// Options specify the country to generate.
type Options struct {
	Seed      uint64
	Regions   int // the number of neighborhoods, from 1 to MaxRegions; each has about 200 border points
	Buildings int // 0 to MaxBuildings
	// Faults adds defects that real data has. An affected feature names its defect in the property
	// "fault".
	Faults bool
}

// Each part of the country has its own stream of random numbers, so that changing one part does not
// affect the others. These constants number the streams. Each border also has its own stream, whose
// number is borderStreams plus a value that identifies the border's two cells.
const (
	seaStream = iota + 100
	enclaveStream
	shapeStream
	riverStream
	tributaryStream
	routeStream
	parkStream
	buildingStream
	faultStream
	borderStreams = 1 << 63
)

// Write writes the country to w. It fails if an option is out of range.
func Write(w io.Writer, o Options) error {
	switch {
	case o.Regions < 1 || o.Regions > MaxRegions:
		return fmt.Errorf("demo: cannot generate %d regions; want 1 to %d", o.Regions, MaxRegions)
	case o.Buildings < 0 || o.Buildings > MaxBuildings:
		return fmt.Errorf("demo: cannot generate %d buildings; want 0 to %d", o.Buildings, MaxBuildings)
	}
	out := bufio.NewWriterSize(w, 1<<16)
	var line []byte
	write := func(f *feature) error {
		line = f.appendJSON(line[:0])
		_, err := out.Write(line)
		return err
	}
	l := newLand(o.Seed, o.Regions)
	regions := l.regions()
	if o.Faults {
		regions = injectFaults(l.newRNG(faultStream), regions)
	}
	rivers, riverBorders := l.rivers()
	for _, features := range [][]feature{
		regions, rivers, l.streams(riverBorders), l.routes(riverBorders), l.parks(),
	} {
		for i := range features {
			if err := write(&features[i]); err != nil {
				return err
			}
		}
	}
	for location, people := range l.buildings(o.Buildings) {
		building := feature{kind: "building", weight: people, line: []plane.Point{toGrid(location)}}
		if err := write(&building); err != nil {
			return err
		}
	}
	return out.Flush()
}

func (l *land) regions() []feature {
	all := make([]feature, len(l.places))
	for i, shape := range l.placePolygons() {
		p := &l.places[i]
		all[i] = feature{
			id:       p.ID,
			name:     p.Name,
			district: p.District,
			province: p.Province,
			weight:   int(p.People),
			polygons: shape,
		}
	}
	return all
}
