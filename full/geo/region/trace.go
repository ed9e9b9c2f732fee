package region

import "dongne/full/geo/plane"

// Trace joins borders into polygons, without building the indexes of a [Coverage]. Each border's
// Left and Right must be a region number less than regionCount, or [None]. For each region, Trace
// returns the closed rings of its polygons: each shell counterclockwise, followed by its holes. A
// ring never touches itself. Trace fails if the borders of a region do not close.
func Trace(borders []plane.Arc, regionCount int) ([][][]plane.Point, error) {
	arcs := make([]Arc, len(borders))
	for i, b := range borders {
		zooms := make([]uint8, len(b.Points))
		arcs[i] = Arc{Points: b.Points, Zooms: zooms, Left: b.Left, Right: b.Right}
	}
	c := &Coverage{layers: []Layer{{Regions: make([]Region, regionCount)}}}
	if err := c.packArcs(arcs); err != nil {
		return nil, err
	}
	shapes, err := c.traceShapes(0, c.arcMoments())
	if err != nil {
		return nil, err
	}
	c.shapes = [][]shape{shapes}
	rings := make([][][]plane.Point, regionCount)
	for i := range rings {
		rings[i] = c.Rings(0, int32(i), MaxZoom)
	}
	return rings, nil
}
