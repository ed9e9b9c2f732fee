package shard

import (
	"math"
	"slices"
)

const (
	maxCellKm   = 8  // the radius of a cell without nearby regions
	cellCorners = 12 // the number of corners of such a cell
	kmPerLat    = 111.2
)

// A planePoint is a position on a map, in km to the east and to the north.
type planePoint struct{ x, y float64 }

// A planMap is a plan projected onto a plane. Each region is drawn as a polygon, which is called
// its cell.
type planMap struct {
	*regionGraph
	kmPerLon float64
	centers  []planePoint
	cells    [][]planePoint // each region's polygon, counterclockwise
	shard    []int32        // each region's shard, or Plan.K if the plan does not include the region
}

func newPlanMap(regions []Region, p *Plan) *planMap {
	m := &planMap{
		regionGraph: newRegionGraph(regions, p.Weights),
		shard:       slices.Repeat([]int32{int32(p.K)}, len(regions)),
	}
	south, north := 90.0, -90.0
	for _, r := range m.regions {
		south, north = min(south, r.Lat), max(north, r.Lat)
	}
	m.kmPerLon = kmPerLat * math.Cos((south+north)/2*math.Pi/180)
	// Build a table without nodes, only to look up each region's shard.
	shardByID := NewTable(0, p, nil, 0, nil).shardByRegion
	for i, r := range m.regions {
		m.centers = append(m.centers, planePoint{r.Lon * m.kmPerLon, r.Lat * kmPerLat})
		if s, ok := shardByID[r.ID]; ok {
			m.shard[i] = int32(s)
		}
	}
	for i := range m.centers {
		m.cells = append(m.cells, m.voronoiCell(i))
	}
	return m
}

// voronoiCell returns the polygon of the points within maxCellKm that are closer to region i's
// center than to any other.
func (m *planMap) voronoiCell(i int) []planePoint {
	center := m.centers[i]
	polygon := make([]planePoint, cellCorners)
	for c := range polygon {
		sin, cos := math.Sincos(2 * math.Pi * float64(c) / cellCorners)
		polygon[c] = planePoint{center.x + maxCellKm*cos, center.y + maxCellKm*sin}
	}
	// Only a region within twice the cell's radius can cut the cell. Search slightly farther,
	// because the projection distorts distances.
	for j := range m.within(i, 2.1*maxCellKm) {
		o := m.centers[j]
		midpoint := planePoint{(center.x + o.x) / 2, (center.y + o.y) / 2}
		towardOther := planePoint{o.x - center.x, o.y - center.y}
		polygon = clip(polygon, midpoint, towardOther)
	}
	return polygon
}

// clip cuts a convex polygon along the line through origin that is perpendicular to normal. It
// removes the side that normal points to.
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

// GeoJSON returns the regions of a plan as a FeatureCollection, with the Voronoi cell of each
// region as its polygon.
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
	m, features := newPlanMap(regions, p), []feature{}
	for i, r := range m.regions {
		var ring [][2]float64
		for _, s := range append(m.cells[i], m.cells[i][0]) {
			ring = append(ring, [2]float64{
				math.Round(s.x/m.kmPerLon*1e4) / 1e4, math.Round(s.y/kmPerLat*1e4) / 1e4,
			})
		}
		properties := map[string]any{"name": r.Name, "shard": nil, "load": m.loads[i] * float64(p.K)}
		if int(m.shard[i]) < p.K {
			properties["shard"] = m.shard[i]
		}
		features = append(features, feature{
			"Feature", r.ID, geometry{"Polygon", [][][2]float64{ring}}, properties,
		})
	}
	return mustMarshal(map[string]any{"type": "FeatureCollection", "features": features})
}
