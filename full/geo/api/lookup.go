package api

import (
	"net/http"
	"strconv"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// lookup finds the regions of one point.
func (h *handlers) lookup(w http.ResponseWriter, r *http.Request) error {
	q, err := h.parseQuery(r, "lon", "lat", "layers", "near_m")
	if err != nil {
		return err
	}
	p := q.point()
	layers := q.layers()
	q.nearMeters = q.number("near_m", 0, 0, maxNearMeters)
	if q.err != nil {
		return q.err
	}
	buf := lookupBuffers.Get().(*[]byte)
	defer lookupBuffers.Put(buf)
	*buf = q.appendLookup((*buf)[:0], p, layers)
	return send(w, typeJSON, *buf)
}

// appendLookup appends the JSON response for a point.
func (q query) appendLookup(buf []byte, p plane.Point, layers []int) []byte {
	buf = plane.AppendDegrees(append(buf, `{"lon":`...), p.X)
	buf = plane.AppendDegrees(append(buf, `,"lat":`...), p.Y)
	buf = append(buf, `,"regions":[`...)
	finest, isFirst := q.locate(p), true
	for _, layer := range layers {
		number := q.Coverage.Ancestor(layer, finest)
		if number == region.None {
			continue
		}
		if !isFirst {
			buf = append(buf, ',')
		}
		isFirst = false
		l := &q.Coverage.Layers()[layer]
		from, to := q.Valid(layer, number)
		buf = appendJSONString(append(buf, `{"layer":`...), l.Name)
		buf = appendJSONString(append(buf, `,"id":`...), l.Regions[number].ID)
		buf = appendJSONString(append(buf, `,"name":`...), l.Regions[number].Name)
		buf = appendJSONString(append(buf, `,"valid_from":`...), from)
		buf = append(buf, `,"valid_to":`...)
		if to == "" {
			buf = append(buf, "null}"...)
		} else {
			buf = append(appendJSONString(buf, to), '}')
		}
	}
	buf = appendBorder(append(buf, ']', ','), q.Coverage.ToBorder(p))
	buf = appendJSONString(append(buf, `,"version":`...), q.Version)
	return append(buf, "}\n"...)
}

// appendBorder appends the JSON fields that give a point's distance from the nearest border.
func appendBorder(buf []byte, meters float64) []byte {
	buf = appendMeters(append(buf, `"border_m":`...), meters)
	return strconv.AppendBool(append(buf, `,"on_border":`...), meters == 0)
}
