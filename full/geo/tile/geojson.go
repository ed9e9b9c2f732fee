// Package tile encodes region shapes for maps. [GeoJSON] encodes one region, and [Encode] encodes a
// Mapbox Vector Tile. In both formats, adjacent regions have identical points along their shared
// border.
package tile

import (
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// GeoJSON appends a region's geometry, simplified for a zoom level. It is a Polygon or MultiPolygon
// (RFC 7946) with counterclockwise shells and clockwise holes, or null if the region has no land.
func GeoJSON(buf []byte, c *region.Coverage, layer int, number int32, zoom int) []byte {
	var points []plane.Point
	appendRing := func(buf []byte, ring region.Ring) []byte {
		points = c.AppendRing(points[:0], ring, zoom)
		return plane.AppendLine(buf, points)
	}
	appendPolygon := func(buf []byte, polygon region.Polygon) []byte {
		return plane.AppendArray(buf, polygon, appendRing)
	}
	switch polygons := c.Polygons(layer, number); len(polygons) {
	case 0:
		return append(buf, "null"...)
	case 1:
		buf = append(buf, `{"type":"Polygon","coordinates":`...)
		buf = appendPolygon(buf, polygons[0])
	default:
		buf = append(buf, `{"type":"MultiPolygon","coordinates":`...)
		buf = plane.AppendArray(buf, polygons, appendPolygon)
	}
	return append(buf, '}')
}
