package source

import (
	"encoding/json"
	"math"

	"dongne/geo/plane"
)

// declare reads a crs, which the first GeoJSON had (2008) and ogr2ogr still writes, unless the system is known already. What is not known is reported;
// the coordinates may be degrees.
func (r *reader) declare(text []byte) {
	var crs struct {
		Properties struct {
			Name string `json:"name"`
		} `json:"properties"`
	}
	if r.system != nil || json.Unmarshal(text, &crs) != nil || crs.Properties.Name == "" {
		return
	}
	system, err := ParseCRS(crs.Properties.Name)
	if err != nil {
		r.found.Add(Finding{Kind: "crs", Detail: err.Error()})
		return
	}
	r.system = system
}

// project makes degrees of a feature's coordinates. Numbers that could be degrees are, whatever the file says: in metres they would be all within 180 m
// of the system's origin.
func (r *reader) project(f *feature) {
	if r.system == nil {
		return
	}
	for ring := range f.rings {
		for _, s := range *ring {
			if !s.onEarth() {
				r.unproject(f)
				return
			}
		}
	}
}

func (r *reader) unproject(f *feature) {
	for ring := range f.rings {
		for i, s := range *ring {
			lon, lat := r.system.LonLat(float64(s.x)/plane.Unit, float64(s.y)/plane.Unit)
			if math.IsNaN(lon + lat) {
				lon = degreesMax // nowhere
			}
			(*ring)[i] = spot{units(lon * plane.Unit), units(lat * plane.Unit)}
		}
	}
}
