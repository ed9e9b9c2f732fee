package shard

import (
	"math"
	"slices"
)

const (
	maxCellKm   = 8  // how far the land of a region goes where there is no other
	cellCorners = 12 // of that land
	kmPerLat    = 111.2
)

// planePoint is a place on a map, in km to the east and north.
type planePoint struct{ x, y float64 }

// planMap is a plan on a plane.
type planMap struct {
	*regionGraph
	kmPerLon float64
	centers  []planePoint
	cells    [][]planePoint // region → the corners of its land, against the clock
	shard    []int32        // of each region; K: none, as the plan is older than the region
}

func newPlanMap(regions []Region, p *Plan) *planMap {
	a := &planMap{regionGraph: newRegionGraph(regions, p.Weights), shard: slices.Repeat([]int32{int32(p.K)}, len(regions))}
	south, north := 90.0, -90.0
	for _, r := range a.regions {
		south, north = min(south, r.Lat), max(north, r.Lat)
	}
	a.kmPerLon = kmPerLat * math.Cos((south+north)/2*math.Pi/180)
	shardByID := NewTable(0, p, nil, 0, nil).shardByRegion
	for i, r := range a.regions {
		a.centers = append(a.centers, planePoint{r.Lon * a.kmPerLon, r.Lat * kmPerLat})
		if s, ok := shardByID[r.ID]; ok {
			a.shard[i] = int32(s)
		}
	}
	for i := range a.centers {
		a.cells = append(a.cells, a.voronoiCell(i))
	}
	return a
}

// voronoiCell returns the land that is nearer to a region's centre than to any other.
func (a *planMap) voronoiCell(i int) []planePoint {
	center := a.centers[i]
	polygon := make([]planePoint, cellCorners)
	for c := range polygon {
		sin, cos := math.Sincos(2 * math.Pi * float64(c) / cellCorners)
		polygon[c] = planePoint{center.x + maxCellKm*cos, center.y + maxCellKm*sin}
	}
	for j := range a.within(i, 2.1*maxCellKm) { // a bit more, as the plane is not quite the Earth
		o := a.centers[j]
		polygon = clip(polygon, planePoint{(center.x + o.x) / 2, (center.y + o.y) / 2}, planePoint{o.x - center.x, o.y - center.y})
	}
	return polygon
}

// clip takes away what lies beyond a line through a place, seen in a direction.
func clip(polygon []planePoint, origin, normal planePoint) (clipped []planePoint) {
	signedDistance := func(s planePoint) float64 { return (s.x-origin.x)*normal.x + (s.y-origin.y)*normal.y }
	for i, s := range polygon {
		next := polygon[(i+1)%len(polygon)]
		here, there := signedDistance(s), signedDistance(next)
		if here <= 0 {
			clipped = append(clipped, s)
		}
		if here < 0 && there > 0 || here > 0 && there < 0 {
			fraction := here / (here - there)
			clipped = append(clipped, planePoint{s.x + fraction*(next.x-s.x), s.y + fraction*(next.y-s.y)})
		}
	}
	return clipped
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
	a, features := newPlanMap(regions, p), []feature{}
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
	return mustMarshal(map[string]any{"type": "FeatureCollection", "features": features})
}
