package source

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// geographicCodes are the EPSG codes of common longitude-latitude systems that match WGS 84 within
// a few meters. They include ETRS89 (4258), NAD83 (4269), and the modern systems of other
// countries.
var geographicCodes = []int{
	4326, 4979, 4258, 4937, 4269, 4152, 4617, 4759, 6318, 4612, 6668, 4490, 4737,
	3824, 4166, 4755, 5340,
	4148, 4151, 4167, 4170, 4171, 4283, 4619, 4674, 4686, 6365, 6706, 7844,
}

// epsgPattern captures the code in "4326", in "EPSG:4326", and in the URN or URL of an EPSG system.
// It ignores a second code that specifies a system for heights, as in "EPSG:4326+5773".
var epsgPattern = regexp.MustCompile(`(?:^|EPSG.*[:/#])(\d{1,9})(?:\+\d+|/\w*/?)?$`)

// wgs84Pattern matches the uppercase names for WGS 84 in degrees that have no EPSG code, such as
// CRS84 and WGS_1984.
var wgs84Pattern = regexp.MustCompile(`(CRS:?84H?|OGC:2:84|^(GCS_)?WGS[ _-]?(19)?84)$` +
	`|^\+PROJ=LONGLAT (\+ELLPS=WGS84 )?\+DATUM=WGS84\b`)

// koreanBelts are Korea's transverse Mercator zones, by EPSG code. The values are whether the zone
// uses the Bessel ellipsoid rather than GRS 80, its central meridian in degrees, and its false
// easting and false northing in meters.
var koreanBelts = map[int]struct {
	bessel           bool
	lon, east, north float64
}{
	2096: {true, 129, 200_000, 500_000},
	2097: {true, 127, 200_000, 500_000},
	2098: {true, 125, 200_000, 500_000},
	5173: {true, 125 + modifiedBeltOffset, 200_000, 500_000},
	5174: {true, 127 + modifiedBeltOffset, 200_000, 500_000},
	5175: {true, 127 + modifiedBeltOffset, 200_000, 550_000},
	5176: {true, 129 + modifiedBeltOffset, 200_000, 500_000},
	5177: {true, 131 + modifiedBeltOffset, 200_000, 500_000},
	5180: {false, 125, 200_000, 500_000},
	5181: {false, 127, 200_000, 500_000},
	5182: {false, 127, 200_000, 550_000},
	5183: {false, 129, 200_000, 500_000},
	5184: {false, 131, 200_000, 500_000},
	5185: {false, 125, 200_000, 600_000},
	5186: {false, 127, 200_000, 600_000},
	5187: {false, 129, 200_000, 600_000},
	5188: {false, 131, 200_000, 600_000},
}

// modifiedBeltOffset is 10.405 arcseconds, in degrees. The zones that Korea calls "modified belts"
// have their central meridians shifted east by this amount.
const modifiedBeltOffset = 10.405 / 3600

// ParseCRS returns the coordinate system that text specifies. The text is either a name, such as
// EPSG:5186, urn:ogc:def:crs:EPSG::5186 or urn:ogc:def:crs:OGC:1.3:CRS84, or a description in
// well-known text (WKT), as in a shapefile's .prj file.
func ParseCRS(text string) (*System, error) {
	text = strings.TrimSpace(text)
	if strings.Contains(text, "[") {
		return parseWKT(text)
	}
	name := strings.ToUpper(text)
	if wgs84Pattern.MatchString(name) {
		return &System{}, nil
	}
	match := epsgPattern.FindStringSubmatch(name)
	if match == nil {
		return nil, fmt.Errorf("invalid coordinate system %.100q; want a name such as EPSG:5186", text)
	}
	code, _ := strconv.Atoi(match[1]) // the pattern has validated it
	return systemByEPSGCode(code)
}

func systemByEPSGCode(code int) (*System, error) {
	belt, korean := koreanBelts[code]
	beltOrigin := origin{
		lon: belt.lon * degree, lat: 38 * degree, scale: 1, east: belt.east, north: belt.north,
	}
	// A UTM code is a series followed by a two-digit zone. The series are 326 and 327 for the
	// northern and southern hemisphere of WGS 84, 258 for ETRS89, and 269 for NAD83.
	series, zone := code/100, code%100
	isUTM := slices.Contains([]int{326, 327, 258, 269}, series) && zone >= 1 && zone <= 60
	switch {
	case slices.Contains(geographicCodes, code):
		return &System{}, nil
	// Both codes mean Web Mercator. The second is an older, unofficial one.
	case code == 3857 || code == 900913:
		return &System{inverse: inverseWebMercator}, nil
	case korean && belt.bessel:
		return koreanSystem(bessel, beltOrigin), nil
	case korean:
		return koreanSystem(grs80, beltOrigin), nil
	case code == 5178:
		return koreanSystem(bessel, unifiedOrigin), nil
	case code == 5179:
		return koreanSystem(grs80, unifiedOrigin), nil
	case isUTM:
		o := origin{lon: float64(6*zone-183) * degree, scale: 0.9996, east: 500_000}
		if series == 327 {
			o.north = 10_000_000
		}
		return &System{inverse: inverseTransverseMercator(grs80, o)}, nil
	}
	return nil, fmt.Errorf("EPSG:%d is not supported; use a Korean system, UTM or EPSG:4326, "+
		"or convert the file with ogr2ogr -t_srs EPSG:4326", code)
}

// unifiedOrigin is the origin of the Unified Coordinate System, which covers all of Korea.
var unifiedOrigin = origin{
	lon: 127.5 * degree, lat: 38 * degree, scale: 0.9996, east: 1_000_000, north: 2_000_000,
}

func koreanSystem(e ellipsoid, o origin) *System {
	return &System{inverse: inverseTransverseMercator(e, o), isKorean: true, isKorean1985: e == bessel}
}
