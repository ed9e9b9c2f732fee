package api

import (
	"bytes"
	"mime"
	"net/http"
	"sync"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/serve"
)

// maxBatchPoints is the maximum number of points in one batch request.
const maxBatchPoints = 10_000

// batchBuffers holds the reusable memory of a batch request.
type batchBuffers struct {
	body     bytes.Buffer
	response []byte
	points   []plane.Point
}

var batchPool = sync.Pool{New: func() any { return new(batchBuffers) }}

// batch looks up many points, which are sent as one JSON object or as NDJSON.
func (h *handlers) batch(w http.ResponseWriter, r *http.Request) error {
	b := batchPool.Get().(*batchBuffers)
	defer batchPool.Put(b)
	b.body.Reset()
	if _, err := b.body.ReadFrom(r.Body); err != nil {
		return err
	}
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch mediaType {
	case typeJSON[0]:
		if r.URL.RawQuery != "" {
			return serve.Invalid("layers and at",
				"with a JSON body, send options in the body and not in the URL")
		}
		return h.batchJSON(w, b)
	case typeNDJSON[0]:
		return h.batchNDJSON(w, r, b)
	}
	return serve.Problem(http.StatusUnsupportedMediaType, "content-type",
		"Content-Type is %q; want %s or %s", mediaType, typeJSON[0], typeNDJSON[0])
}

// batchJSON serves a batch request whose body is one JSON object.
func (h *handlers) batchJSON(w http.ResponseWriter, b *batchBuffers) (err error) {
	var opts batchOptions
	if b.points, opts, err = parseBatch(b.body.Bytes(), b.points[:0]); err != nil {
		return err
	}
	edition, err := h.archive.View().On(opts.At)
	if err != nil {
		return err
	}
	q := query{Edition: edition, nearMeters: opts.Near}
	if !(q.nearMeters >= 0 && q.nearMeters <= maxNearMeters) {
		return serve.Invalid("near_m", "%v is not a number from 0 to %d", q.nearMeters, maxNearMeters)
	}
	layers := q.layersOf(opts.Layers)
	if q.err != nil {
		return q.err
	}
	b.response = append(b.response[:0], `{"items":`...)
	b.response = plane.AppendArray(b.response, b.points, func(buf []byte, p plane.Point) []byte {
		return q.appendBatchItem(buf, p, layers)
	})
	b.response = append(b.response, `,"layers":`...)
	b.response = plane.AppendArray(b.response, layers, func(buf []byte, layer int) []byte {
		return appendJSONString(buf, q.Coverage.Layers()[layer].Name)
	})
	b.response = appendJSONString(append(b.response, `,"version":`...), q.Version)
	b.response = append(b.response, "}\n"...)
	return send(w, typeJSON, b.response)
}

// batchNDJSON serves a batch request with one point per line, and responds with one result per
// line.
func (h *handlers) batchNDJSON(w http.ResponseWriter, r *http.Request, b *batchBuffers) error {
	q, err := h.parseQuery(r, "layers", "near_m")
	if err != nil {
		return err
	}
	layers := q.layers()
	q.nearMeters = q.number("near_m", 0, 0, maxNearMeters)
	if q.err != nil {
		return q.err
	}
	if b.points, err = parseNDJSON(b.body.Bytes(), b.points[:0]); err != nil {
		return err
	}
	b.response = b.response[:0]
	for _, p := range b.points {
		b.response = append(q.appendBatchItem(b.response, p, layers), '\n')
	}
	w.Header().Set("Dataset-Version", q.Version)
	return send(w, typeNDJSON, b.response)
}

// appendBatchItem appends the result for one point: its region ID in each layer, and its distance
// from the nearest border.
func (q *query) appendBatchItem(buf []byte, p plane.Point, layers []int) []byte {
	buf = append(buf, `{"ids":[`...)
	if finest := q.locate(p); finest != region.None {
		for i, layer := range layers {
			if i > 0 {
				buf = append(buf, ',')
			}
			if number := q.Coverage.Ancestor(layer, finest); number == region.None {
				buf = append(buf, "null"...)
			} else {
				buf = appendJSONString(buf, q.Coverage.Region(layer, number).ID)
			}
		}
	}
	buf = append(buf, "],"...)
	buf = appendBorder(buf, q.Coverage.ToBorder(p))
	return append(buf, '}')
}
