package api

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"dongne/geo/outline"
	"dongne/geo/tile"
)

// properties are what every feature has; what the source says of a region comes behind them.
type properties struct {
	Layer    string     `json:"layer"`
	ID       string     `json:"id"`
	Name     string     `json:"name"`
	Parent   *place     `json:"parent"`
	Area     float64    `json:"area_km2"`
	Centroid [2]float64 `json:"centroid"`
	Label    [2]float64 `json:"label"`
	From     string     `json:"valid_from"`
	To       *string    `json:"valid_to"`
	Version  string     `json:"version"`
}

// ownProperties are the names of those, which no source can take.
var ownProperties = []string{"layer", "id", "name", "parent", "area_km2", "centroid", "label", "valid_from", "valid_to", "version"}

const toleranceMax = 1e6 // metres

// appendFeature appends a region as a GeoJSON feature, whose shape is at most so many metres off.
func (q question) appendFeature(buf []byte, layer int, number int32, tolerance float64) ([]byte, error) {
	r, facts := q.Coverage.Region(layer, number), q.Coverage.Facts(layer, number)
	own := properties{Layer: q.Coverage.Layers()[layer].Name, ID: r.ID, Name: r.Name, Parent: q.parent(layer, number), Area: km2(facts.Area),
		Centroid: at(facts.Centroid), Label: at(facts.Label), Version: q.Version}
	from, to := q.Valid(layer, number)
	if own.From = from; to != "" {
		own.To = &to
	}
	said, err := marshal(own)
	if err != nil {
		return buf, err
	}
	buf = appendText(append(buf, `{"type":"Feature","id":`...), r.ID)
	buf = tile.GeoJSON(append(buf, `,"geometry":`...), q.Coverage, layer, number, outline.ZoomOf(tolerance))
	buf = append(append(buf, `,"properties":`...), said[:len(said)-1]...)
	if r.Properties != "" {
		var others map[string]json.RawMessage
		if err := json.Unmarshal([]byte(r.Properties), &others); err != nil {
			return buf, err
		}
		for _, name := range slices.Sorted(maps.Keys(others)) {
			if !slices.Contains(ownProperties, name) {
				buf = append(append(appendText(append(buf, ','), name), ':'), others[name]...)
			}
		}
	}
	return append(buf, "}}"...), nil
}

func (h *handlers) region(w http.ResponseWriter, r *http.Request) error {
	known := []string{"tolerance"}
	if r.PathValue("layer") == "" {
		known = append(known, "layer")
	}
	q, err := h.ask(r, known...)
	if err != nil {
		return err
	}
	tolerance := q.number("tolerance", 0, 0, toleranceMax)
	layer, number := q.named(r)
	if q.err != nil {
		return q.err
	}
	body, err := q.appendFeature(nil, layer, number, tolerance)
	if err != nil {
		return err
	}
	return sendTagged(w, r, typeGeoJSON, append(body, '\n'))
}
