package source

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// field is a property: its name, and its value as JSON.
type field struct{ name, value string }

// parseFields returns a feature's properties, but for those that are broken: Python writes NaN, for one.
func parseFields(properties string) (fields []field, invalid int) {
	if !strings.HasPrefix(properties, "{") {
		return nil, 0
	}
	s := newBytesScanner([]byte(properties))
	s.forEachMember(func(name []byte) {
		f := field{name: string(name)}
		text, _ := s.readValue()
		if f.value = string(text); json.Valid(text) {
			fields = append(fields, f)
		} else {
			invalid++
		}
	})
	return fields, invalid
}

// unquote returns a JSON string without its quotes and escapes; of another value its text.
func unquote(value []byte) []byte {
	if len(value) < 2 || value[0] != '"' {
		return value
	}
	inside := value[1 : len(value)-1]
	if bytes.IndexByte(inside, '\\') >= 0 || !utf8.Valid(inside) {
		var text string
		if json.Unmarshal(value, &text) == nil {
			return []byte(text)
		}
	}
	return inside
}

// textOf returns a value as the text of an id or a name. That of 11110.0 is 11110: tables turn whole numbers into such. -99 is none in Natural Earth.
func textOf(value string) string {
	switch {
	case value == "" || value == "null" || value == "true" || value == "false" || value[0] == '{' || value[0] == '[':
		return ""
	case value == "-99" || value == `"-99"`:
		return ""
	case value[0] == '"':
		return strings.TrimSpace(string(unquote([]byte(value))))
	}
	return strings.TrimSuffix(value, ".0")
}

// rawProperty returns a property as JSON, or "".
func rawProperty(fields []field, name string) string {
	if i := slices.IndexFunc(fields, func(f field) bool { return f.name == name }); i >= 0 {
		return fields[i].value
	}
	return ""
}

// propertyText returns the text of a property, or "".
func propertyText(fields []field, name string) string { return textOf(rawProperty(fields, name)) }

// weightOf returns how much a building counts: 1 unless it says so.
func weightOf(fields []field) float64 {
	if w, err := strconv.ParseFloat(propertyText(fields, "weight"), 64); err == nil && w >= 0 && w <= 1e12 {
		return w
	}
	return 1
}

// barrierTags are the properties, and their values, of what people do not walk across; the names are OpenStreetMap's. Other
// values of them are streets, brooks and the like.
var barrierTags = []struct{ name, values, kind string }{
	{"waterway", "river canal riverbank dock", "river"},
	{"railway", "rail light_rail narrow_gauge", "railway"},
	{"highway", "motorway motorway_link trunk trunk_link primary", "road"},
	{"natural", "water bay strait", "water"},
	{"natural", "coastline", "coast"},
	{"leisure", "park golf_course nature_reserve", "park"},
	{"landuse", "railway", "railway"},
	{"barrier", "wall city_wall fence", "wall"},
	{"landuse", "military", "military"},
}

// areaBarrierKinds are the kinds that polygons may have; another word there, such as dong, says what kind of region it is.
var areaBarrierKinds = strings.Fields("river railway road park water coast lake sea forest mountain military")

// barrierOf returns what kind of barrier a feature is, or "", and whether it is a way across others.
func barrierOf(fields []field) (kind string, bridge bool) {
	bridge = slices.Contains([]string{"true", "yes", "1"}, strings.Trim(rawProperty(fields, "bridge"), `"`))
	if kind = propertyText(fields, "kind"); kind != "" {
		return kind, bridge
	}
	if propertyText(fields, "boundary") == "administrative" || propertyText(fields, "tunnel") == "yes" {
		return "", false
	}
	if street := propertyText(fields, "highway"); street != "" && bridge {
		return "road", true // on every one of them
	}
	for _, k := range barrierTags {
		if v := propertyText(fields, k.name); v != "" && slices.Contains(strings.Fields(k.values), v) {
			return k.kind, false // trains cross a bridge, people do not
		}
	}
	return "", false
}

// isOtherOSMArea says whether a polygon is one of the many that OpenStreetMap has beside regions: a car park, a school, a meadow.
func isOtherOSMArea(fields []field) bool {
	has := func(names string) bool {
		return slices.ContainsFunc(strings.Fields(names), func(name string) bool { return propertyText(fields, name) != "" })
	}
	return has("amenity barrier highway landuse leisure man_made natural power railway shop waterway") && !has("admin_level boundary place")
}

// isLabel says whether a point has a name, as shops, stops and the labels of towns do, and does not say that it is a building.
func isLabel(fields []field) bool {
	if buildingTag := propertyText(fields, "building"); buildingTag != "" && buildingTag != "no" || propertyText(fields, "weight") != "" {
		return false
	}
	return slices.ContainsFunc(fields, func(f field) bool { return calledName(f.name) && textOf(f.value) != "" })
}
