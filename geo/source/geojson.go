package source

// maxDepth is how deep collections of geometries, and properties, may be.
const maxDepth = 32

// position is a place as it is read, in units of the plane: it may lie beyond it. In an arc's name its x is a number.
type position struct{ x, y int64 }

// geometry is the coordinates of one: polygons of rings of spots, as a MultiPolygon has them. Other kinds have one polygon, a Point one spot.
type geometry struct {
	kind     string // such as MultiPolygon
	parts    [][][]position
	usesArcs bool // a Topology's: the spots are names of arcs
}

// feature is a GeoJSON Feature, or a geometry that stands alone.
type feature struct {
	kind         string
	number       int    // its place in the file, from 1
	id           string // as JSON
	properties   string // as JSON
	geometries   []geometry
	badPositions int  // positions that are none, and are left out
	tooDeep      bool // it has arrays or collections that are too deep
}

// readObject reads a GeoJSON object into f: a geometry is added to it. Features within a collection are taken as they end.
func (r *reader) readObject(f *feature, depth int) {
	if r.peek() != '{' || depth > maxDepth {
		f.tooDeep = f.tooDeep || depth > maxDepth
		r.skipValue() // null, as a rule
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
			text, tooDeep := r.readValue()
			if f.properties = string(text); tooDeep > maxDepth {
				f.properties, f.tooDeep = "", true
			}
		case "geometry":
			r.readObject(f, depth+1)
		case "geometries":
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
			if g.usesArcs = depth > 0; g.usesArcs {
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
	f.kind = g.kind // of the outermost, in the end
	if g.parts != nil {
		f.geometries = append(f.geometries, g)
	}
}

// readFeature reads an object that stands for itself, and takes it.
func (r *reader) readFeature(depth int) {
	var f feature
	start := len(r.positions)
	if r.readObject(&f, depth); r.err == nil && r.objects == nil {
		r.addFeature(&f)
		r.positions = r.positions[:start]
	}
}
