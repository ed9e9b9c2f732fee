package api

import (
	"net/http"
	"strconv"
	"strings"

	"dongne/full/geo/region"
	"dongne/full/geo/tile"
	"dongne/full/internal/serve"
)

const (
	maxZoom = 22
	// allLayers is the layer name that selects every layer in the URL of a tile.
	allLayers = "all"
)

// tileKey identifies a tile.
type tileKey struct {
	version, layer string
	z, x, y        int
}

// tile serves a vector tile. If the URL contains a dataset version, clients can cache the tile
// forever. Otherwise, they can cache it for a minute.
func (h *handlers) tile(w http.ResponseWriter, r *http.Request) error {
	k, err := parseTileKey(r)
	if err != nil {
		return err
	}
	cacheControl := "public, max-age=31536000, immutable"
	if k.version == "" {
		edition, err := h.archive.View().On("")
		if err != nil {
			return err
		}
		k.version, cacheControl = edition.Version, "public, max-age=60"
	}
	w.Header().Add("Vary", "Accept-Encoding")
	// The ETag is weak because the compressed and the plain tile share it
	// (RFC 9110, section 8.8.3.3).
	if notModified(w, r, `W/"`+k.version+`"`, cacheControl) {
		return nil
	}
	compressed, err := h.tiles.load(r.Context(), k, h.encodeTile)
	if err != nil {
		return err
	}
	if serve.AcceptsGzip(r) {
		w.Header().Set("Content-Encoding", "gzip")
		return send(w, typeTile, compressed)
	}
	plain, err := decompress(compressed)
	if err != nil {
		return err
	}
	return send(w, typeTile, plain)
}

// encodeTile returns an uncompressed tile. It fails if the dataset or the layer does not exist.
func (h *handlers) encodeTile(k tileKey) ([]byte, error) {
	d, err := h.archive.Dataset(k.version)
	if err != nil {
		return nil, err
	}
	var layers []int
	for i, l := range d.Coverage.Layers() {
		if k.layer == allLayers || k.layer == l.Name {
			layers = append(layers, i)
		}
	}
	if len(layers) == 0 {
		return nil, unknownLayerError(d.Coverage, k.layer)
	}
	return tile.Encode(d.Coverage, layers, k.z, k.x, k.y)
}

func parseTileKey(r *http.Request) (tileKey, error) {
	k := tileKey{version: r.PathValue("version"), layer: r.PathValue("layer")}
	y, ok := strings.CutSuffix(r.PathValue("tile"), ".mvt")
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		ok = ok && err == nil && n >= 0
		return n
	}
	k.z, k.x, k.y = number(r.PathValue("z")), number(r.PathValue("x")), number(y)
	// At zoom level z, x and y must be less than 2^z, so shifting them by z bits must leave 0.
	if !ok || k.z > maxZoom || k.x>>k.z != 0 || k.y>>k.z != 0 {
		return k, serve.Problem(http.StatusNotFound, "unknown",
			"invalid tile: want z/x/y.mvt, where z is at most %d and x and y are less than 2^z",
			maxZoom)
	}
	return k, nil
}

// tileJSON responds with the TileJSON document that tells a map library where the tiles are.
func (h *handlers) tileJSON(w http.ResponseWriter, r *http.Request) error {
	q, err := h.parseQuery(r)
	if err != nil {
		return err
	}
	type layer struct {
		ID     string            `json:"id"`
		Fields map[string]string `json:"fields"`
	}
	box := bounds(q.Coverage)
	response := struct {
		TileJSON string     `json:"tilejson"`
		Name     string     `json:"name"`
		Version  string     `json:"version"` // the version of the tiles' schema, not of the dataset
		Dataset  string     `json:"dataset"`
		Tiles    []string   `json:"tiles"`
		Layers   []layer    `json:"vector_layers"`
		MinZoom  int        `json:"minzoom"`
		MaxZoom  int        `json:"maxzoom"`
		Bounds   [4]float64 `json:"bounds"`
		Center   [3]float64 `json:"center"`
	}{
		TileJSON: "3.0.0",
		Name:     "dongne geo",
		Version:  "1.0.0",
		Dataset:  q.Version,
		Tiles:    []string{baseURL(r) + "/tiles/" + q.Version + "/" + allLayers + "/{z}/{x}/{y}.mvt"},
		MaxZoom:  region.MaxZoom,
		Bounds:   box,
		Center: [3]float64{
			round((box[0]+box[2])/2, gridDecimals), // longitude
			round((box[1]+box[3])/2, gridDecimals), // latitude
			9,                                      // zoom level
		},
	}
	fields := map[string]string{"id": "text", "name": "text", "parent": "text, the ID of the parent region"}
	for _, name := range layerNames(q.Coverage) {
		response.Layers = append(response.Layers, layer{name, fields})
	}
	return sendJSON(w, r, response)
}
