package source

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"

	"dongne/full/geo/plane"
)

// readCRSMember reads the "crs" member of an object, which names the coordinate system. The 2008
// version of GeoJSON had that member, and ogr2ogr still writes it. The member is ignored if
// the user has named a system. An unsupported system makes the file invalid even if its coordinates are
// degrees, because degrees in another datum can be hundreds of meters off.
func (r *reader) readCRSMember(text []byte) {
	var crs struct {
		Properties struct {
			Name, Href string
			Code       json.Number // older files have an EPSG code instead of a name
		}
	}
	if r.isSystemGiven || json.Unmarshal(text, &crs) != nil {
		return
	}
	name := cmp.Or(crs.Properties.Name, crs.Properties.Href, crs.Properties.Code.String())
	if name == "" {
		return
	}
	system, err := ParseCRS(name)
	if err != nil {
		r.fail("the file's crs: %w; if the coordinates match WGS 84, use -crs EPSG:4326", err)
		return
	}
	isProjected := system.inverse != nil
	if r.system != nil { // Concatenated files have one member each.
		if isProjected && !system.equals(r.system) {
			r.otherCRS = name
		}
		return
	}
	r.system = system
	if isProjected && 2*r.outOfRangeCount > r.featureCount {
		// GeoServer writes the member last, when the features have already been read as degrees.
		const advice = "specify -crs %.100s or crs=%.100[1]s in the URL"
		r.fail("the file's crs follows its features; "+advice, name)
	}
}

// convertToDegrees converts a feature's coordinates from the file's coordinate system to degrees.
// If all coordinates are in the valid range for degrees, it assumes that they already are degrees.
// If they were meters, the entire feature would be within a few hundred meters of the system's
// origin, which is unlikely.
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
			r.lastProjected = s
			lon, lat := r.system.LonLat(float64(s.x)/plane.Unit, float64(s.y)/plane.Unit)
			if isNearKorea(lon, lat) {
				r.hasKoreanPoint = true
			}
			if math.IsNaN(lon + lat) {
				lon = maxCoordinate // out of range, so the position is dropped
			}
			(*ring)[i] = position{roundToUnits(lon * plane.Unit), roundToUnits(lat * plane.Unit)}
		}
	}
}

func isNearKorea(lon, lat float64) bool { return lon >= 120 && lon <= 135 && lat >= 30 && lat <= 44 }

// checkSystem fails if coordinates in meters may have been converted with the wrong system. That is
// so if the file names two systems, or if a Korean one has put the entire file far from Korea.
func (r *reader) checkSystem() error {
	if r.lastProjected == (position{}) { // All coordinates were degrees.
		return nil
	}
	if r.otherCRS != "" {
		return fmt.Errorf("source: the crs changes to %.100s within the file; convert each part "+
			"with ogr2ogr -t_srs EPSG:4326 before you concatenate them", r.otherCRS)
	}
	if !r.system.isKorean || r.hasKoreanPoint {
		return nil
	}
	return fmt.Errorf("source: this Korean coordinate system puts the entire file outside Korea "+
		"(120 to 135° E, 30 to 44° N), so coordinates such as %v are in another one; %s",
		r.lastProjected, adviseSystem(r.lastProjected))
}

// adviseSystem guesses the system of a position in meters. In South Korea, the northings of the
// belts are below 1,000,000, and the unified system's are above.
func adviseSystem(p position) string {
	if p.y > 3_000_000*plane.Unit { // No Korean system has such a northing.
		return "ask the file's publisher for its system, and specify it with -crs, or crs= in the URL"
	}
	code := "EPSG:5186"
	if p.y > 1_000_000*plane.Unit {
		code = "EPSG:5179"
	}
	return fmt.Sprintf("specify the system, such as -crs %s or crs=%[1]s in the URL; "+
		"that code is a guess, so check it with the file's publisher", code)
}
