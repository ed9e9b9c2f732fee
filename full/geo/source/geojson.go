package source

// maxDepth limits the nesting of geometry collections and of properties.
const maxDepth = 32

// A position is a coordinate pair from the file, in grid units. It can be outside the range of
// valid longitudes and latitudes. The type also holds TopoJSON arc references, in which x is the
// arc's index times plane.Unit.
type position struct{ x, y int64 }

// A geometry holds coordinates in the form of a MultiPolygon: polygons of rings of positions.
// Simpler kinds have a single polygon, and a Point has a single position.
type geometry struct {
	kind     string // such as MultiPolygon
	parts    [][][]position
	usesArcs bool // the positions are TopoJSON arc references
}

// A feature is a GeoJSON Feature, or a bare geometry.
type feature struct {
	kind         string
	number       int    // its position in the file, starting at 1
	id           string // as JSON
	properties   string // as JSON
	geometries   []geometry
	badPositions int  // the number of invalid positions, which were dropped
	tooDeep      bool // some arrays or collections were skipped because of their depth
}

// readObject reads a GeoJSON object into f, and appends its geometry to f.geometries. If the object
// is a FeatureCollection, readObject instead adds each of its features to r.data.
func (r *reader) readObject(f *feature, depth int) {
	if r.peek() != '{' || depth > maxDepth {
		f.tooDeep = f.tooDeep || depth > maxDepth
		r.skipValue() // usually null
		return
	}
	var g geometry
	r.forEachMember(func(name []byte) {
		switch string(name) {
		case "type":
			text, _ := r.readValue()
			g.kind = string(unquote(text))
		case "id":
			text, _ := r.readValue()
			f.id = string(text)
		case "properties":
			text, nesting := r.readValue()
			f.properties = string(text)
			if nesting > maxDepth {
				f.properties, f.tooDeep = "", true
			}
		case "geometry":
			r.readObject(f, depth+1)
		case "geometries":
			// In TopoJSON, each geometry of a named object is a separate feature.
			if r.objects != nil && depth == 1 {
				r.forEachElement(func() { r.bufferFeature(depth + 1) })
			} else {
				r.forEachElement(func() { r.readObject(f, depth+1) })
			}
		case "features":
			r.forEachElement(func() { r.readFeature(depth + 1) })
		case "coordinates":
			g.parts = r.readCoordinates(f, contentPositions)
		case "arcs":
			// The top-level "arcs" member defines the arcs. A nested one refers to them.
			g.usesArcs = depth > 0
			if g.usesArcs {
				g.parts = r.readCoordinates(f, contentArcRefs)
			} else {
				r.arcs = r.readCoordinates(f, contentArcs)
			}
		case "crs":
			text, _ := r.readValue()
			r.readCRSMember(text)
		default:
			if depth > 0 || !r.readTopologyMember(string(name)) {
				r.skipValue()
			}
		}
	})
	f.kind = g.kind // The outermost object finishes last, so its type is the one that remains.
	if g.parts != nil {
		f.geometries = append(f.geometries, g)
	}
}

// readFeature reads one feature or bare geometry, and adds it to the data. TopoJSON objects are
// added later, by resolveTopology.
func (r *reader) readFeature(depth int) {
	var f feature
	start := len(r.positions)
	r.readObject(&f, depth)
	if r.err == nil && r.objects == nil {
		r.addFeature(&f)
		r.positions = r.positions[:start]
	}
}
