package shard

import (
	"math"
	"slices"
)

const (
	reachKm  = 8  // how far the land of a region goes where there is no other
	corners  = 12 // of that land
	kmPerLat = 111.2
)

// spot is a place on a map, in km to the east and north.
type spot struct{ x, y float64 }

// atlas is a plan on a plane.
type atlas struct {
	*country
	kmPerLon float64
	spots    []spot
	cells    [][]spot // region → the corners of its land, against the clock
	shard    []int32  // of each region; K: none, as the plan is older than the region
}

func newAtlas(regions []Region, p *Plan) *atlas {
	a := &atlas{country: survey(regions, p.Weights), shard: slices.Repeat([]int32{int32(p.K)}, len(regions))}
	south, north := 90.0, -90.0
	for _, r := range a.regions {
		south, north = min(south, r.Lat), max(north, r.Lat)
	}
	a.kmPerLon = kmPerLat * math.Cos((south+north)/2*math.Pi/180)
	of := NewTable(0, p, nil, 0, nil).named
	for i, r := range a.regions {
		a.spots = append(a.spots, spot{r.Lon * a.kmPerLon, r.Lat * kmPerLat})
		if s, ok := of[r.ID]; ok {
			a.shard[i] = int32(s)
		}
	}
	for i := range a.spots {
		a.cells = append(a.cells, a.cell(i))
	}
	return a
}

// cell returns the land that is nearer to a region's centre than to any other.
func (a *atlas) cell(i int) []spot {
	me := a.spots[i]
	land := make([]spot, corners)
	for c := range land {
		sin, cos := math.Sincos(2 * math.Pi * float64(c) / corners)
		land[c] = spot{me.x + reachKm*cos, me.y + reachKm*sin}
	}
	for j := range a.within(i, 2.1*reachKm) { // a bit more, as the plane is not quite the Earth
		o := a.spots[j]
		land = clip(land, spot{(me.x + o.x) / 2, (me.y + o.y) / 2}, spot{o.x - me.x, o.y - me.y})
	}
	return land
}

// clip takes away what lies beyond a line through a place, seen in a direction.
func clip(land []spot, at, beyond spot) (left []spot) {
	far := func(s spot) float64 { return (s.x-at.x)*beyond.x + (s.y-at.y)*beyond.y }
	for i, s := range land {
		next := land[(i+1)%len(land)]
		here, there := far(s), far(next)
		if here <= 0 {
			left = append(left, s)
		}
		if here < 0 && there > 0 || here > 0 && there < 0 {
			part := here / (here - there)
			left = append(left, spot{s.x + part*(next.x-s.x), s.y + part*(next.y-s.y)})
		}
	}
	return left
}

// GeoJSON returns the regions of a plan as a FeatureCollection of polygons: the land that is nearest to each.
func GeoJSON(regions []Region, p *Plan) []byte {
	type geometry struct {
		Type        string         `json:"type"`
		Coordinates [][][2]float64 `json:"coordinates"`
	}
	type feature struct {
		Type       string         `json:"type"`
		ID         string         `json:"id"`
		Geometry   geometry       `json:"geometry"`
		Properties map[string]any `json:"properties"`
	}
	a, features := newAtlas(regions, p), []feature{}
	for i, r := range a.regions {
		var ring [][2]float64
		for _, s := range append(a.cells[i], a.cells[i][0]) {
			ring = append(ring, [2]float64{math.Round(s.x/a.kmPerLon*1e4) / 1e4, math.Round(s.y/kmPerLat*1e4) / 1e4})
		}
		properties := map[string]any{"name": r.Name, "shard": nil, "load": a.loads[i] * float64(p.K)}
		if int(a.shard[i]) < p.K {
			properties["shard"] = a.shard[i]
		}
		features = append(features, feature{"Feature", r.ID, geometry{"Polygon", [][][2]float64{ring}}, properties})
	}
	return encode(map[string]any{"type": "FeatureCollection", "features": features})
}
