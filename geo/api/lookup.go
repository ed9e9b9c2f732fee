package api

import (
	"net/http"
	"strconv"
	"strings"

	"dongne/geo/plane"
	"dongne/geo/region"
)

// lookup is asked more than anything else, so its parameters are read and its answer is written by hand.
func (h *handlers) lookup(w http.ResponseWriter, r *http.Request) error {
	p, ok := plainPoint(r.URL.RawQuery)
	if !ok {
		return h.lookupAny(w, r)
	}
	edition, err := h.archive.View().On("")
	if err != nil {
		return err
	}
	q := question{Edition: edition}
	return q.answer(w, p, q.allLayers())
}

// plainPoint reads lon=…&lat=…, if there is nothing else, and nothing wrong.
func plainPoint(query string) (p plane.Point, ok bool) {
	x, y, _ := strings.Cut(query, "&")
	x, okX := strings.CutPrefix(x, "lon=")
	y, okY := strings.CutPrefix(y, "lat=")
	east, endX := degrees(x, 0)
	north, endY := degrees(y, 0)
	p, ok = pointAt(east, north)
	return p, ok && okX && okY && endX == len(x) && endY == len(y)
}

func (h *handlers) lookupAny(w http.ResponseWriter, r *http.Request) error {
	q, err := h.ask(r, "lon", "lat", "layers", "near_m")
	if err != nil {
		return err
	}
	p := q.point()
	layers := q.layers()
	q.near = q.number("near_m", 0, 0, nearMax)
	if q.err != nil {
		return q.err
	}
	return q.answer(w, p, layers)
}

func (q question) answer(w http.ResponseWriter, p plane.Point, layers []int) error {
	reused := buffers.Get().(*[]byte)
	defer buffers.Put(reused)
	*reused = q.appendLookup((*reused)[:0], p, layers)
	return send(w, typeJSON, *reused)
}

func (q question) appendLookup(buf []byte, p plane.Point, layers []int) []byte {
	buf = plane.AppendDegrees(append(buf, `{"lon":`...), p.X)
	buf = plane.AppendDegrees(append(buf, `,"lat":`...), p.Y)
	buf = append(buf, `,"regions":[`...)
	finest, first := q.locate(p), true
	for _, layer := range layers {
		number := q.Coverage.Above(layer, finest)
		if number == region.None {
			continue
		}
		if !first {
			buf = append(buf, ',')
		}
		first = false
		l := &q.Coverage.Layers()[layer]
		from, to := q.Valid(layer, number)
		buf = appendText(append(buf, `{"layer":`...), l.Name)
		buf = appendText(append(buf, `,"id":`...), l.Regions[number].ID)
		buf = appendText(append(buf, `,"name":`...), l.Regions[number].Name)
		buf = appendText(append(buf, `,"valid_from":`...), from)
		if buf = append(buf, `,"valid_to":`...); to == "" {
			buf = append(buf, "null}"...)
		} else {
			buf = append(appendText(buf, to), '}')
		}
	}
	buf = appendBorder(append(buf, ']', ','), q.Coverage.ToBorder(p))
	buf = appendText(append(buf, `,"version":`...), q.Version)
	return append(buf, "}\n"...)
}

func appendBorder(buf []byte, metres float64) []byte {
	buf = appendMetres(append(buf, `"border_m":`...), metres)
	return strconv.AppendBool(append(buf, `,"on_border":`...), metres == 0)
}
