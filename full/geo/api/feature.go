package api

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"dongne/full/geo/outline"
	"dongne/full/geo/tile"
)

// standardProperties are the GeoJSON properties that geo sets on every feature. In a response, they
// are followed by the source properties, which are the properties that the region had in the
// uploaded file.
type standardProperties struct {
	Layer    string     `json:"layer"`
	ID       string     `json:"id"`
	Name     string     `json:"name"`
	Parent   *ancestor  `json:"parent"`
	Area     float64    `json:"area_km2"`
	Centroid [2]float64 `json:"centroid"`
	Label    [2]float64 `json:"label"`
	From     string     `json:"valid_from"`
	To       *string    `json:"valid_to"`
	Version  string     `json:"version"`
}

// reservedProperties are the JSON names of the fields of standardProperties. A source property with
// one of these names is omitted from the response.
var reservedProperties = []string{
	"layer", "id", "name", "parent", "area_km2", "centroid", "label", "valid_from", "valid_to", "version",
}

const maxToleranceMeters = 1e6

// appendFeature appends a region as a GeoJSON feature. Its shape is simplified to the given
// tolerance in meters.
func (q query) appendFeature(buf []byte, layer int, number int32, tolerance float64) ([]byte, error) {
	r, facts := q.Coverage.Region(layer, number), q.Coverage.Measurements(layer, number)
	standard := standardProperties{
		Layer:    q.Coverage.Layers()[layer].Name,
		ID:       r.ID,
		Name:     r.Name,
		Parent:   q.ancestorsOf(layer, number),
		Area:     km2(facts.Area),
		Centroid: geoJSONPosition(facts.Centroid),
		Label:    geoJSONPosition(facts.Label),
		Version:  q.Version,
	}
	from, to := q.Valid(layer, number)
	standard.From = from
	if to != "" {
		standard.To = &to
	}
	encoded, err := marshal(standard)
	if err != nil {
		return buf, err
	}
	buf = appendJSONString(append(buf, `{"type":"Feature","id":`...), r.ID)
	buf = tile.GeoJSON(append(buf, `,"geometry":`...),
		q.Coverage, layer, number, outline.ZoomOf(tolerance))
	// Omit the closing brace, so that the source properties can follow.
	buf = append(append(buf, `,"properties":`...), encoded[:len(encoded)-1]...)
	if r.Properties != "" {
		var sourceProperties map[string]json.RawMessage
		if err := json.Unmarshal([]byte(r.Properties), &sourceProperties); err != nil {
			return buf, err
		}
		for _, name := range slices.Sorted(maps.Keys(sourceProperties)) {
			if !slices.Contains(reservedProperties, name) {
				buf = appendJSONString(append(buf, ','), name)
				buf = append(buf, ':')
				buf = append(buf, sourceProperties[name]...)
			}
		}
	}
	return append(buf, "}}"...), nil
}

// region responds with one region as a GeoJSON feature.
func (h *handlers) region(w http.ResponseWriter, r *http.Request) error {
	allowed := []string{"tolerance"}
	if r.PathValue("layer") == "" {
		allowed = append(allowed, "layer")
	}
	q, err := h.parseQuery(r, allowed...)
	if err != nil {
		return err
	}
	tolerance := q.number("tolerance", 0, 0, maxToleranceMeters)
	layer, number := q.regionFromPath(r)
	if q.err != nil {
		return q.err
	}
	body, err := q.appendFeature(nil, layer, number, tolerance)
	if err != nil {
		return err
	}
	return sendWithETag(w, r, typeGeoJSON, append(body, '\n'))
}
