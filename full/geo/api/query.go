package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dongne/full/geo/archive"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/serve"
)

// A query holds a request's parameters and the dataset for the requested date. The entire response
// is computed from that one dataset.
type query struct {
	url.Values
	*archive.Edition
	// If a point is outside all regions, locate returns the nearest region within nearMeters.
	nearMeters float64

	// err is the error of the first invalid parameter. The methods that read parameters set it, so
	// check err before you use their results.
	err error
}

// fail sets q.err, unless it is set already.
func (q *query) fail(err error) {
	if q.err == nil {
		q.err = err
	}
}

const maxNearMeters = 10_000

// locate returns the region of the finest layer that contains p. If there is none, it returns the
// nearest region within q.nearMeters, or region.None.
func (q *query) locate(p plane.Point) int32 {
	finest := q.Coverage.Locate(p)
	if finest == region.None && q.nearMeters > 0 {
		if near := q.Coverage.Near(0, p, q.nearMeters); len(near) > 0 {
			return near[0].Region
		}
	}
	return finest
}

// parseQuery reads a request's parameters, and selects the dataset for the date in the parameter
// "at". It fails if the request has a parameter that is neither "at" nor in the allowed list.
func (h *handlers) parseQuery(r *http.Request, allowed ...string) (q query, err error) {
	if q.Values, err = serve.Parameters(r, append(allowed, "at")); err != nil {
		return q, err
	}
	q.Edition, err = h.archive.View().On(q.Get("at"))
	return q, err
}

// point reads the parameters lon and lat.
func (q *query) point() plane.Point {
	x, ok := parseCoordinate(q.Get("lon"), 180)
	if !ok {
		q.fail(serve.Invalid("lon", "%.100q is not a longitude from -180 to 180", q.Get("lon")))
	}
	y, ok := parseCoordinate(q.Get("lat"), 90)
	if !ok {
		q.fail(serve.Invalid("lat", "%.100q is not a latitude from -90 to 90", q.Get("lat")))
	}
	return plane.Point{X: int32(x), Y: int32(y)}
}

// number reads a numeric parameter, which must be in the range [low, high]. It returns the fallback
// value if the parameter is absent.
func (q *query) number(name string, fallback, low, high float64) float64 {
	if !q.Has(name) {
		return fallback
	}
	v, err := parseDecimal(q.Get(name))
	if err != nil || !(v >= low && v <= high) {
		q.fail(serve.Invalid(name, "%.100q is not a number from %v to %v", q.Get(name), low, high))
	}
	return v
}

// limit reads the page size of a list of regions.
func (q *query) limit(r *http.Request) int {
	limit, err := serve.Limit(r, defaultRegionLimit, maxRegionLimit)
	q.fail(err)
	return limit
}

// defaultLayer is the layer that is used when a request does not name one.
const defaultLayer = "neighbourhood"

// layer reads the parameter "layer". The default is defaultLayer if the dataset has that layer, and
// otherwise the finest layer.
func (q *query) layer() int {
	if name := q.Get("layer"); name != "" {
		return q.findLayer("layer", name)
	}
	// Layer 0 is the finest, and LayerNumber returns -1 for an unknown name.
	return max(q.Coverage.LayerNumber(defaultLayer), 0)
}

// layersOf returns the layers with these names, or all layers if there are no names.
func (q *query) layersOf(names []string) (layers []int) {
	if len(names) == 0 {
		return q.allLayers()
	}
	for _, name := range names {
		layers = append(layers, q.findLayer("layers", name))
	}
	return layers
}

func (q query) allLayers() []int {
	layers := make([]int, len(q.Coverage.Layers()))
	for i := range layers {
		layers[i] = i
	}
	return layers
}

// layers reads the parameter "layers", a comma-separated list of names.
func (q *query) layers() []int {
	return q.layersOf(strings.FieldsFunc(q.Get("layers"), func(r rune) bool { return r == ',' }))
}

// findLayer returns the number of the layer with the given name. If there is no such layer, it sets
// q.err to an error that names the query parameter.
func (q *query) findLayer(parameter, name string) int {
	layer := q.Coverage.LayerNumber(name)
	if layer < 0 && q.err == nil {
		q.err = serve.Invalid(parameter, "unknown layer %.100q; available: %s",
			name, strings.Join(layerNames(q.Coverage), ", "))
	}
	return layer
}

func layerNames(c *region.Coverage) (names []string) {
	for _, l := range c.Layers() {
		names = append(names, l.Name)
	}
	return names
}

// regionFromPath finds the region whose ID is in the request's path. If the request names a layer,
// only that layer is searched. Otherwise, all layers are searched, starting with the finest. If
// there is no such region, regionFromPath sets q.err.
func (q *query) regionFromPath(r *http.Request) (layer int, number int32) {
	id, name := r.PathValue("id"), cmp.Or(r.PathValue("layer"), q.Get("layer"))
	for i, l := range q.Coverage.Layers() {
		if name != "" && name != l.Name {
			continue
		}
		if number := l.Find(id); number != region.None {
			return i, number
		}
	}
	q.fail(serve.Problem(http.StatusNotFound, "unknown",
		"region %.100q does not exist in %s", id, cmp.Or(name, "any layer")))
	return 0, 0
}

// cursorOffset returns the offset in the parameter "cursor", which has the form VERSION.OFFSET. A
// cursor is valid only for the dataset version that it names.
func (q *query) cursorOffset() int {
	text := q.Get("cursor")
	if text == "" {
		return 0
	}
	version, index, ok := strings.Cut(text, ".")
	offset, err := strconv.Atoi(index)
	if !ok || err != nil || offset < 0 {
		q.fail(serve.Problem(http.StatusBadRequest, "cursor-invalid",
			"cursor: %.100q is not a valid cursor", text))
	}
	if version != q.Version {
		q.fail(serve.Problem(http.StatusGone, "cursor-forgotten",
			"the dataset has changed since the first page; start again without a cursor"))
	}
	return offset
}

// paginate returns one page of a list, and the cursor of the next page, which is empty after the
// last page.
func paginate[T any](q query, all []T, offset, limit int) (items []T, next string) {
	offset = min(offset, len(all))
	end := min(offset+limit, len(all))
	if end < len(all) {
		next = fmt.Sprintf("%s.%d", q.Version, end)
	}
	return all[offset:end], next
}
