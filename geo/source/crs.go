package source

import (
	"cmp"
	"encoding/json"
	"math"

	"dongne/geo/plane"
)

// readCRSMember reads a crs member, which the 2008 version of GeoJSON had and ogr2ogr still writes. It
// does nothing if the system is already set. An unsupported system makes the file invalid, because
// even degrees can be hundreds of meters off in another datum.
func (r *reader) readCRSMember(text []byte) {
	var crs struct {
		Properties struct {
			Name, Href string
			Code       json.Number // older files have an EPSG code instead of a name
		}
	}
	if r.system != nil || json.Unmarshal(text, &crs) != nil {
		return
	}
	name := cmp.Or(crs.Properties.Name, crs.Properties.Href, crs.Properties.Code.String())
	if name == "" {
		return
	}
	var err error
	r.system, err = ParseCRS(name)
	if err != nil {
		r.fail("the file's crs: %w; if the coordinates match WGS 84, use -crs EPSG:4326", err)
	}
}

// convertToDegrees converts a feature's coordinates to degrees. Coordinates that are all valid as degrees
// are left as they are, because as meters they would be within 180 m of the system's origin.
func (r *reader) convertToDegrees(f *feature) {
	if r.system == nil {
		return
	}
	for ring := range f.rings {
		for _, s := range *ring {
			if !s.inRange() {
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
				lon = maxCoordinate // out of range, so the position is dropped
			}
			(*ring)[i] = position{roundToUnits(lon * plane.Unit), roundToUnits(lat * plane.Unit)}
		}
	}
}
