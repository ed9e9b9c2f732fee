package demo

import (
	"strconv"

	"dongne/full/geo/plane"
)

// A feature is one line of the output. A region has an id. Any other feature has a kind instead,
// such as "river".
type feature struct {
	id, name, district, province string
	fault                        string // the name of the injected fault, if any

	kind   string
	bridge bool
	weight int

	polygons []polygon
	line     []plane.Point // used if there are no polygons; one point is written as a GeoJSON Point
}

func (f *feature) appendJSON(b []byte) []byte {
	b = append(b, `{"type":"Feature",`...)
	if f.id != "" {
		b = append(appendQuoted(append(b, `"id":`...), f.id), ',')
	}
	b = append(b, `"properties":{`...)
	for _, p := range [...][2]string{
		{"id", f.id}, {"name", f.name}, {"district", f.district}, {"province", f.province},
		{"fault", f.fault}, {"kind", f.kind},
	} {
		if p[1] != "" {
			b = append(appendQuoted(append(appendQuoted(b, p[0]), ':'), p[1]), ',')
		}
	}
	if f.bridge {
		b = append(b, `"bridge":true,`...)
	}
	if f.weight > 0 {
		b = append(strconv.AppendInt(append(b, `"weight":`...), int64(f.weight), 10), ',')
	}
	b = append(b[:len(b)-1], `},"geometry":{"type":"`...) // overwrites the last comma
	switch {
	case len(f.polygons) > 1:
		b = append(b, `MultiPolygon","coordinates":`...)
		b = plane.AppendArray(b, f.polygons, appendPolygon)
	case len(f.polygons) == 1:
		b = append(b, `Polygon","coordinates":`...)
		b = appendPolygon(b, f.polygons[0])
	case len(f.line) > 1:
		b = append(b, `LineString","coordinates":`...)
		b = plane.AppendLine(b, f.line)
	default:
		b = append(b, `Point","coordinates":`...)
		b = plane.AppendPoint(b, f.line[0])
	}
	return append(b, "}}\n"...)
}

func appendPolygon(b []byte, p polygon) []byte { return plane.AppendArray(b, p, plane.AppendLine) }

// appendQuoted appends a JSON string. The text must not need escaping.
func appendQuoted(b []byte, text string) []byte { return append(append(append(b, '"'), text...), '"') }
