package source

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// A wktNode is an element of a description in well-known text (WKT), such as
// SPHEROID["Bessel_1841",6377397.155,299.15].
type wktNode struct {
	name     string // in uppercase
	text     string // the first quoted value
	nums     []float64
	children []*wktNode
}

const maxWKTDepth = 16

// parseWKT parses a coordinate reference system in WKT 1 (OGC 01-009), including ESRI's dialect.
func parseWKT(text string) (*System, error) {
	root, _, err := parseNode(text, 0)
	if err != nil {
		return nil, err
	}
	spheroid := root.find("SPHEROID")
	if spheroid == nil || len(spheroid.nums) < 2 {
		return nil, fmt.Errorf("invalid coordinate system %.200q: it has no spheroid", text)
	}
	if meridian := root.find("PRIMEM"); meridian != nil && len(meridian.nums) > 0 && meridian.nums[0] != 0 {
		return nil, fmt.Errorf("the prime meridian is %s, but only Greenwich is supported", meridian.text)
	}
	e := ellipsoid{spheroid.nums[0], 1 / spheroid.nums[1]}
	isGRS80 := math.Abs(e.radius-grs80.radius) < 1 && math.Abs(1/e.flattening-1/grs80.flattening) < 0.01
	if root.name == "GEOGCS" && isGRS80 {
		return &System{}, nil
	}
	projection := root.find("PROJECTION")
	if root.name != "PROJCS" || projection == nil {
		return nil, fmt.Errorf("the datum of %q is not supported; "+
			"convert the file to WGS 84 with ogr2ogr -t_srs EPSG:4326", root.text)
	}
	if strings.Contains(strings.ToLower(projection.text), "mercator_auxiliary_sphere") {
		return &System{inverse: inverseWebMercator}, nil
	}
	o, err := root.origin()
	if err != nil {
		return nil, err
	}
	// Japan's systems use the Bessel ellipsoid too, so check for a Korean origin.
	hasKoreanOrigin := o.lon > 124*degree && o.lon < 132*degree && o.lat == 38*degree
	korean := math.Abs(e.radius-bessel.radius) < 1 && hasKoreanOrigin
	if !strings.EqualFold(projection.text, "Transverse_Mercator") || !isGRS80 && !korean {
		return nil, fmt.Errorf("%q is not supported (%s on %s); use a Korean system, UTM or degrees, "+
			"or convert the file with ogr2ogr -t_srs EPSG:4326",
			root.text, projection.text, spheroid.text)
	}
	if korean {
		return koreanSystem(bessel, o), nil
	}
	return &System{inverse: inverseTransverseMercator(e, o), isKorean: hasKoreanOrigin}, nil
}

// origin reads the parameters of a projection.
func (n *wktNode) origin() (o origin, err error) {
	o.scale = 1
	unitMeters := 1.0
	for _, p := range n.children {
		if p.name == "UNIT" && len(p.nums) > 0 {
			unitMeters = p.nums[0]
		}
		if p.name != "PARAMETER" || len(p.nums) == 0 {
			continue
		}
		switch v := p.nums[0]; strings.ToLower(p.text) {
		case "central_meridian", "longitude_of_center":
			o.lon = v * degree
		case "latitude_of_origin":
			o.lat = v * degree
		case "scale_factor":
			o.scale = v
		case "false_easting":
			o.east = v
		case "false_northing":
			o.north = v
		}
	}
	if unitMeters != 1 {
		return o, fmt.Errorf("the unit of %q is not meters; "+
			"convert the file with ogr2ogr -t_srs EPSG:4326", n.text)
	}
	return o, nil
}

// find returns the first node with the given name in a depth-first search, or nil.
func (n *wktNode) find(name string) *wktNode {
	if n.name == name {
		return n
	}
	for _, p := range n.children {
		if match := p.find(name); match != nil {
			return match
		}
	}
	return nil
}

var errWKT = errors.New("the definition of the coordinate system is incomplete")

// parseNode parses NAME["text",1,CHILD[…],…], and returns the remaining text.
func parseNode(text string, depth int) (*wktNode, string, error) {
	name, rest, ok := strings.Cut(text, "[")
	if !ok || depth > maxWKTDepth {
		return nil, "", errWKT
	}
	n := &wktNode{name: strings.ToUpper(strings.TrimSpace(name))}
	for {
		rest = strings.TrimLeft(rest, " \t\r\n,")
		end := strings.IndexAny(rest, ",]")
		if end < 0 {
			return nil, "", errWKT
		}
		bracket := strings.IndexByte(rest, '[')
		switch {
		case rest[0] == ']':
			return n, rest[1:], nil
		case rest[0] == '"':
			value, after, ok := strings.Cut(rest[1:], `"`)
			if !ok {
				return nil, "", errWKT
			}
			if n.text == "" {
				n.text = value
			}
			rest = after
		case bracket >= 0 && bracket < end:
			var inner *wktNode
			var err error
			if inner, rest, err = parseNode(rest, depth+1); err != nil {
				return nil, "", err
			}
			n.children = append(n.children, inner)
		default:
			if v, err := strconv.ParseFloat(strings.TrimSpace(rest[:end]), 64); err == nil {
				n.nums = append(n.nums, v)
			}
			rest = rest[end:]
		}
	}
}
