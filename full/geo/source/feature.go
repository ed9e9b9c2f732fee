package source

import (
	"fmt"
	"slices"
	"strconv"

	"dongne/full/geo/plane"
)

// A reader converts the features of a file to Data.
type reader struct {
	*scanner
	*limitUsage
	topology
	edges           edgeIndex
	report          *Report
	data            *Data
	idProperty      string  // a polygon with this property is always a region; "" if there is none
	system          *System // nil if the coordinates are degrees
	isSystemGiven   bool    // system is from Options.CRS
	otherCRS        string  // the name of a later projected system that differs from system
	featureCount    int
	outOfRangeCount int        // the number of features with positions out of range
	lastOutOfRange  position   // an example for error messages
	lastProjected   position   // the last one that system has converted, as in the file; zero if none
	hasKoreanPoint  bool       // system has put a position in or near Korea
	keys            []layerKey // one per layer
	regionFeatures  []regionFeature
	dropped         []regionFeature // features without any geometry
	// Findings first refer to a feature by its position in the file, such as "#12". regionIDs maps
	// those references to region IDs, once the IDs are known.
	regionIDs    map[string]string
	positions    []position // a buffer for the current feature
	otherObjects []*Set     // the objects of a TopoJSON file, except the largest
}

// A regionFeature is a feature that describes a region, or a part of one. Its properties are
// interpreted after all features have been read.
type regionFeature struct {
	number   int
	id       string
	fields   []field
	places   []Place // one for each layer
	outlines []outline
}

// addFinding reports a defect of a feature. If location is nil, it uses the feature's first point.
func (r *reader) addFinding(f *feature, kind string, location *plane.Point, detail string) {
	r.report.Add(f.finding(kind, location, detail))
}

// rejectFeature reports why a feature is dropped.
func (r *reader) rejectFeature(f *feature, kind, detail string) {
	finding := f.finding(kind, nil, detail)
	finding.Refused = true
	r.report.Add(finding)
}

// rejectEmpty drops a feature that has no geometry, and reports that. It retains the properties, so
// that the finding can later show the feature's ID. The ID is known only after all features have
// been read.
func (r *reader) rejectEmpty(f *feature, fields []field, detail string) {
	r.rejectFeature(f, "empty", detail)
	r.dropped = append(r.dropped, r.retainFeature(f, fields, nil))
}

// retainFeature returns f as a regionFeature. It counts the properties toward maxPropertyBytes, and
// sets the reader's error if they exceed that limit.
func (r *reader) retainFeature(f *feature, fields []field, outlines []outline) regionFeature {
	r.propertyBytes += featureBytes + len(f.id) + len(f.properties)
	if r.propertyBytes > maxPropertyBytes {
		r.fail("the regions have more than %d bytes of properties", maxPropertyBytes)
	}
	return regionFeature{number: f.number, id: textOf(f.id), fields: fields, outlines: outlines}
}

func (f *feature) finding(kind string, location *plane.Point, detail string) Finding {
	if location == nil {
		first, _ := f.firstPoint()
		location = &first
	}
	lon, lat := location.LonLat()
	return Finding{Kind: kind, Feature: "#" + strconv.Itoa(f.number), Lon: lon, Lat: lat, Detail: detail}
}

// addFeature adds a feature's regions, barriers and buildings to the data.
func (r *reader) addFeature(f *feature) {
	if f.geometries == nil && f.kind != "Feature" {
		return // a collection, whose features were already added
	}
	r.featureCount++
	f.number = r.featureCount
	r.convertToDegrees(f)
	r.repairOutOfRange(f)
	fields, invalid := parseFields(f.properties)
	if invalid > 0 {
		r.addFinding(f, "property", nil, Message("ignored-invalid-properties", invalid))
	}
	if f.tooDeep {
		r.addFinding(f, "depth", nil, Message("ignored-deep-values"))
	}
	if f.badPositions > 0 {
		r.addFinding(f, "coordinate", nil, Message("removed-invalid-positions", f.badPositions))
	}
	if _, ok := f.firstPoint(); !ok && f.badPositions > 0 {
		r.rejectEmpty(f, fields, Message("dropped-invalid-geometry"))
		return
	} else if !ok {
		r.rejectEmpty(f, fields, Message("dropped-without-geometry"))
		return
	}
	kind, bridge := barrierOf(fields)
	var polygons [][][]position
	for _, g := range f.geometries {
		switch g.kind {
		case "Point", "MultiPoint":
			if isLabel(fields) {
				r.addFinding(f, "label", nil, Message("ignored-named-point"))
			} else {
				r.addBuildings(g, weightOf(fields))
			}
		case "LineString", "MultiLineString":
			if kind == "" {
				r.rejectFeature(f, "line", Message("dropped-line"))
			} else {
				r.addBarriers(g, kind, bridge)
			}
		case "Polygon", "MultiPolygon":
			polygons = append(polygons, g.parts...)
		default:
			r.rejectFeature(f, "geometry", Message("dropped-unknown-type", fmt.Sprintf("%.20s", g.kind)))
		}
	}
	if polygons != nil {
		r.addPolygonFeature(f, r.repairPolygons(f, polygons), fields, kind, bridge)
	}
	if r.points > maxPoints {
		r.fail("the input has more than %d points", maxPoints)
	}
}

// addPolygonFeature adds a feature with polygons as a region, a barrier or a building, depending on
// its properties. kind and bridge are the results of barrierOf for the feature.
func (r *reader) addPolygonFeature(f *feature, outlines []outline, fields []field, kind string, bridge bool) {
	for _, o := range outlines {
		r.points += len(o.points)
	}
	buildingTag := propertyText(fields, "building")
	// A polygon with the ID property is a region, whatever its other properties are.
	hasRegionID := r.idProperty != "" && propertyText(fields, r.idProperty) != ""
	switch {
	case len(outlines) == 0:
		r.rejectEmpty(f, fields, Message("dropped-without-rings"))
	case !hasRegionID && slices.Contains(areaBarrierKinds, kind):
		for _, o := range outlines {
			r.data.Barriers = append(r.data.Barriers, Barrier{Kind: kind, Bridge: bridge, Points: o.points})
		}
	case !hasRegionID && buildingTag != "" && buildingTag != "no":
		r.data.Buildings = append(r.data.Buildings, Building{outlines[0].box.Middle(), weightOf(fields)})
	case !hasRegionID && isOtherOSMArea(fields):
		r.rejectFeature(f, "thing", Message("dropped-other-polygon"))
	default:
		r.regionFeatures = append(r.regionFeatures, r.retainFeature(f, fields, outlines))
	}
}

func (r *reader) addBuildings(g geometry, weight float64) {
	for _, rings := range g.parts {
		for _, positions := range rings {
			for _, s := range positions {
				r.data.Buildings = append(r.data.Buildings, Building{s.normalized().point(), weight})
			}
			r.points += len(positions)
		}
	}
}

// addBarriers adds each line as a barrier. A line is split where it crosses the antimeridian.
func (r *reader) addBarriers(g geometry, kind string, bridge bool) {
	for _, line := range slices.Concat(g.parts...) {
		var points []plane.Point
		var previous position
		finishLine := func() {
			if len(points) > 1 {
				r.data.Barriers = append(r.data.Barriers,
					Barrier{Kind: kind, Bridge: bridge, Points: slices.Clip(points)})
			}
			points = nil
		}
		for i, s := range line {
			s = s.normalized()
			if i > 0 && crossesAntimeridian(previous, s) {
				finishLine()
			}
			if len(points) == 0 || previous != s {
				points = append(points, s.point())
			}
			previous = s
		}
		finishLine()
		r.points += len(line)
	}
}

// rings yields a pointer to each non-empty ring of the feature, so that the caller can modify the
// ring.
func (f *feature) rings(yield func(ring *[]position) bool) {
	for _, g := range f.geometries {
		for _, rings := range g.parts {
			for i := range rings {
				if len(rings[i]) > 0 && !yield(&rings[i]) {
					return
				}
			}
		}
	}
}

// firstPoint returns the feature's first point, if it has one.
func (f *feature) firstPoint() (p plane.Point, ok bool) {
	for ring := range f.rings {
		return (*ring)[0].point(), true
	}
	return p, false
}

// repairOutOfRange handles a feature with positions that are not valid longitudes and latitudes. If
// swapping the axes makes all positions valid, it swaps them. Otherwise it drops the invalid
// positions.
func (r *reader) repairOutOfRange(f *feature) {
	invalid, validIfSwapped := 0, true
	for ring := range f.rings {
		for _, s := range *ring {
			if !s.inRange() {
				invalid++
				r.lastOutOfRange = s
			}
			validIfSwapped = validIfSwapped && position{s.y, s.x}.inRange()
		}
	}
	if invalid == 0 {
		return
	}
	for ring := range f.rings {
		if !validIfSwapped {
			*ring = slices.DeleteFunc(*ring, func(s position) bool { return !s.inRange() })
			continue
		}
		for i, s := range *ring {
			(*ring)[i] = position{s.y, s.x}
		}
	}
	if validIfSwapped {
		r.addFinding(f, "swapped", nil, Message("swapped-axes"))
	} else {
		r.outOfRangeCount++
		r.addFinding(f, "outside", nil, Message("removed-out-of-range", invalid, r.lastOutOfRange))
	}
}

func (s position) inRange() bool {
	return s.x >= -maxLongitude && s.x <= maxLongitude && s.y >= -poleY && s.y <= poleY
}

func (s position) String() string {
	return formatDegrees(s.x) + ", " + formatDegrees(s.y)
}

func formatDegrees(units int64) string {
	return strconv.FormatFloat(float64(units)/plane.Unit, 'f', -1, 64)
}
