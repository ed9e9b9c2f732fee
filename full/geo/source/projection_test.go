package source_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"dongne/full/geo/source"
	"dongne/full/internal/testutil/testcheck"
)

// TestLonLatMatchesPROJ checks that LonLat agrees with the PROJ library to within a centimeter. The
// values of x and y were computed from lon and lat with PROJ 9.1 (gdaltransform -s_srs OGC:CRS84).
func TestLonLatMatchesPROJ(t *testing.T) {
	for _, test := range []struct {
		code           int
		lon, lat, x, y float64
	}{
		{5179, 126.53, 33.36, 909754.701871857, 1485802.81106975},
		{5186, 126.53, 33.36, 156256.036120644, 85275.4459605284},
		{5174, 126.53, 33.36, 156179.42041209, -15032.1217017101},
		{5174, 127, 37.5, 199930.275575797, 444198.851918242},
		{5181, 126.53, 33.36, 156256.036120644, -14724.5540394716},
		{5178, 126.53, 33.36, 909950.800258316, 1485493.19527052},
		{2097, 126.53, 33.36, 156448.405540434, -15033.3334658765},
		{2096, 126.53, 33.36, -29708.2006595096, -12409.8650705149},
		{2098, 126.53, 33.36, 342583.86736429, -14082.8150068485},
		{5173, 126.53, 33.36, 342314.847585692, -14086.7674649463},
		{5175, 126.53, 33.36, 156179.42041209, 34967.8782982899},
		{5176, 126.53, 33.36, -29977.2817196161, -12403.4843336268},
		{5177, 130.87, 37.5, 188466.495402878, 444203.542313596},
		{5180, 126.53, 33.36, 342406.670259272, -13777.5009222265},
		{5182, 126.53, 33.36, 156256.036120644, 35275.4459605284},
		{5183, 126.53, 33.36, -29915.8306904777, -12097.0154771157},
		{5184, 130.87, 37.5, 188504.689682169, 444512.062360818},
		{5185, 126.53, 33.36, 342406.670259272, 86222.4990777735},
		{5187, 126.53, 33.36, -29915.8306904777, 87902.9845228843},
		{5188, 130.87, 37.5, 188504.689682169, 544512.062360818},
		{32652, 126.53, 33.36, 270176.135642943, 3693922.84326747},
		{32632, 9.1, 48.7, 507358.079288402, 5394111.90084323},
		{32755, 148.3, -35.3, 618195.959260099, 6092912.3291545},
		{25832, 9.1, 48.7, 507358.079288471, 5394111.90072076},
		{3857, 126.53, 33.36, 14085255.1700729, 3943186.01191006},
		{4326, 126.53, 33.36, 126.53, 33.36},
	} {
		s, err := source.ParseCRS(fmt.Sprintf("urn:ogc:def:crs:EPSG::%d", test.code))
		testcheck.NoError(t, err)
		lon, lat := s.LonLat(test.x, test.y)
		const metersPerDegree = 111_195
		off := math.Hypot((lon-test.lon)*math.Cos(test.lat*math.Pi/180), lat-test.lat) * metersPerDegree
		if off > 0.01 {
			t.Errorf("EPSG:%d: LonLat = %v, %v; want %v, %v (off by %.3f m)",
				test.code, lon, lat, test.lon, test.lat, off)
		}
	}
}

const seoulWKT = `PROJCS["Bessel_1841_Transverse_Mercator",GEOGCS["GCS_Bessel_1841",DATUM["D_Bessel_1841",SPHEROID["Bessel_1841",6377397.155,299.1528128]],` +
	`PRIMEM["Greenwich",0.0],UNIT["Degree",0.0174532925199433]],PROJECTION["Transverse_Mercator"],PARAMETER["False_Easting",200000.0],` +
	`PARAMETER["False_Northing",500000.0],PARAMETER["Central_Meridian",127.0028902777778],PARAMETER["Scale_Factor",1.0],PARAMETER["Latitude_Of_Origin",38.0],UNIT["Meter",1.0]]`

// TestParseCRS checks that the .prj file from Korea's statistics office is equivalent to EPSG:5174.
// It also checks that the error for an invalid or unsupported system says what is wrong.
func TestParseCRS(t *testing.T) {
	for _, text := range []string{
		seoulWKT, strings.ReplaceAll(strings.ToLower(seoulWKT), ",", " ,\n "), "epsg:5174", "5174",
	} {
		s, err := source.ParseCRS(text)
		testcheck.NoError(t, err)
		lon, lat := s.LonLat(199930.275575797, 444198.851918242)
		if math.Abs(lon-127) > 1e-7 || math.Abs(lat-37.5) > 1e-7 {
			t.Errorf("ParseCRS(%.20q).LonLat = %v, %v; want 127, 37.5", text, lon, lat)
		}
	}
	seoulWith := func(old, replacement string) string { return strings.Replace(seoulWKT, old, replacement, 1) }
	for text, want := range map[string]string{
		"":             "want a name such as EPSG:5186",
		"Seoul":        "want a name such as EPSG:5186",
		"ESRI:102080":  "want a name such as EPSG:5186",
		"EPSG:2180":    "EPSG:2180 is not supported",
		seoulWKT[:200]: "incomplete",
		`PROJCS["x"]`:  "has no spheroid",
		"[[[[":         "incomplete",
		`A["` + "\x00": "incomplete",

		seoulWith("127.0028902777778", "135"):                           "is not supported",
		seoulWith(`UNIT["Meter",1.0]`, `UNIT["Foot_US",0.3048]`):        "is not meters",
		seoulWith(`Transverse_Mercator"]`, `Lambert_Conformal_Conic"]`): "Lambert_Conformal_Conic",
		seoulWith(`"Greenwich",0.0`, `"Paris",2.33722917`):              "only Greenwich is supported",
	} {
		if _, err := source.ParseCRS(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseCRS(%.40q) = %v, want %s", text, err, want)
		}
	}
}

func TestUnsupportedDatumIsRejected(t *testing.T) {
	const square = `"type":"Polygon","coordinates":[[[1,40],[2,40],[2,41],[1,40]]]`
	for properties, supported := range map[string]bool{
		`"name":"urn:ogc:def:crs:EPSG::4230"`:                   false, // ED50
		`"name":"EPSG:4162"`:                                    false, // Korean 1985
		`"code":4301`:                                           false, // Tokyo
		`"href":"http://crs.invalid/ref/epsg/4314/proj4/"`:      false, // DHDN
		`"name":"urn:ogc:def:crs:EPSG::4258"`:                   true,  // ETRS89
		`"name":"EPSG:4269"`:                                    true,  // NAD83
		`"name":"urn:ogc:def:crs:EPSG:6.6:4283"`:                true,  // GDA94
		`"name":"http://www.opengis.net/def/crs/EPSG/0/4326"`:   true,
		`"name":"WGS 84"`:                                       true,
		`"name":"CRS:84"`:                                       true,
		`"name":"GCS_WGS_1984"`:                                 true,
		`"name":"EPSG:4326+5773"`:                               true,
		`"name":"+proj=longlat +datum=WGS84 +no_defs"`:          true,
		`"name":"http://www.opengis.net/gml/srs/epsg.xml#4326"`: true,
		`"name":"WGS84"`:                                        true,
	} {
		crs := `"crs":{"properties":{` + properties + `}}`
		for _, file := range []string{"{" + crs + "," + square + "}", "{" + square + "," + crs + "}"} {
			_, err := source.Scan(strings.NewReader(file), source.Options{}, nil)
			if (err == nil) != supported || err != nil && !strings.Contains(err.Error(), "ogr2ogr") {
				t.Errorf("Scan(%s) = %v, want it to be supported: %t", file, err, supported)
			}
			_, err = source.Scan(strings.NewReader(file), source.Options{CRS: "EPSG:4326"}, nil)
			if err != nil {
				t.Errorf("Scan(%s) with the option CRS = %v, want no error", file, err)
			}
		}
	}
}
