package tile

import (
	"fmt"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// Encode returns the given layers of a coverage as a Mapbox Vector Tile 2.1 in Web Mercator. The
// tile is 4096 units wide and has a buffer of 64 units. A feature's ID is its region's number plus
// one. Its attributes are the region's ID, the region's name, and the parent's ID. Encode omits
// regions that are too small to see, and layers that have no features. A tile without land is
// therefore empty.
//
// Every polygon is valid (section 4.3.4.4 of the specification). Adjacent regions have identical
// points along their border, in this tile and in the adjacent ones, also across the antimeridian.
//
// Encode fails if rounding makes more borders cross than [plane.Arrange] allows.
func Encode(c *region.Coverage, layers []int, z, x, y int) ([]byte, error) {
	sheets := []*sheet{newSheet(c, z, x, y)}
	columns := 1 << z
	// In the first and the last column, the buffer reaches across the antimeridian.
	if x == 0 {
		sheets = append(sheets, newSheet(c, z, columns, y))
	}
	if x == columns-1 {
		sheets = append(sheets, newSheet(c, z, -1, y))
	}
	var tile []byte
	for _, layer := range layers {
		features, err := drawLayer(c, layer, sheets)
		if err != nil {
			return nil, fmt.Errorf("tile %d/%d/%d: %w", z, x, y, err)
		}
		if len(features) > 0 {
			tile = appendField(tile, tileLayer, encodeLayer(c, layer, features))
		}
	}
	return tile, nil
}

// feature is the visible part of a region.
type feature struct {
	region int32
	rings  [][]plane.Point // closed, in tile coordinates; each shell is followed by its holes
}

// drawLayer returns the features of a layer, in the order of their regions.
//
// Rounding can make borders touch or cross, and clipping can divide a region into parts that are
// connected only along the edge of the buffer. The rings are therefore arranged into faces, as when
// a dataset is built, and the polygons are traced from those faces. Arranging the entire layer
// together repairs a border in the same way for the regions on both of its sides.
func drawLayer(c *region.Coverage, layer int, sheets []*sheet) ([]feature, error) {
	box := plane.EmptyBox
	for _, s := range sheets {
		box = box.Add(s.box.Min, s.box.Max)
	}
	var regions []int32 // maps a line's Area to its region's number
	var lines []plane.Line
	for number := range c.Within(layer, box) {
		for _, s := range sheets {
			for _, ring := range s.drawRegion(layer, number) {
				lines = append(lines, plane.Line{Points: ring, Area: int32(len(regions))})
			}
		}
		regions = append(regions, number)
	}
	arrangement, err := plane.Arrange(lines)
	if err != nil {
		return nil, err
	}
	owners := make([]int32, len(arrangement.Faces))
	for i, face := range arrangement.Faces {
		owners[i] = region.None
		// If several areas cover a face, it is only a sliver between borders that cross, so any of
		// them can own it.
		if len(face.Areas) > 0 {
			owners[i] = face.Areas[0]
		}
	}
	shapes, err := region.Trace(arrangement.Borders(owners), len(regions))
	if err != nil {
		return nil, err
	}
	var features []feature
	for i, rings := range shapes {
		if len(rings) > 0 {
			features = append(features, feature{regions[i], rings})
		}
	}
	return features, nil
}
