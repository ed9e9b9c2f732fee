package source

import (
	"encoding/json"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A topology holds the state of a TopoJSON (version 1) file, whose objects share arcs. The arcs can
// appear after the objects in the file, so features are buffered until the end.
type topology struct {
	// All arcs are in arcs[0]. The extra level exists because readCoordinates returns polygons.
	arcs              [][][]position
	objects           []topoObject
	quantized         *transform
	expandedPositions int // the positions copied from arcs into rings so far
}

// A topoObject is a named member of a TopoJSON file's objects.
type topoObject struct {
	name     string
	features []feature
}

// A transform converts the integer coordinates of a quantized TopoJSON file to real ones.
type transform struct{ Scale, Translate [2]float64 }

// readTopologyMember reads the value of a member that only TopoJSON has, and reports whether name
// is such a member.
func (r *reader) readTopologyMember(name string) bool {
	switch {
	case name == "objects" && r.peek() == '{':
		r.forEachMember(func(name []byte) {
			r.objects = append(r.objects, topoObject{name: string(name)})
			r.bufferFeature(1)
		})
	case name == "transform":
		text, _ := r.readValue()
		if err := json.Unmarshal(text, &r.quantized); err != nil && r.err == nil {
			r.fail("invalid TopoJSON transform: %w", err)
		}
	default:
		return false
	}
	return true
}

// bufferFeature reads a feature or a collection, and buffers it in the current object.
func (r *reader) bufferFeature(depth int) {
	var f feature
	r.readObject(&f, depth)
	if f.geometries != nil {
		r.retainFeature(&f, nil, nil) // buffered properties count toward the limit too
		features := &r.objects[len(r.objects)-1].features
		*features = append(*features, f)
	}
}

// resolveTopology converts the buffered TopoJSON features, and adds them to sets. The features of
// the largest object go to the given set. Each other object gets its own set.
func (r *reader) resolveTopology(first *Set) {
	defer func() { r.topology, r.positions = topology{}, r.positions[:0] }()
	if r.objects == nil || r.err != nil {
		return
	}
	slices.SortStableFunc(r.objects, func(a, b topoObject) int { return len(b.features) - len(a.features) })
	largest := r.objects[0]
	first.Name = largest.name
	r.decodeArcs()
	for i, object := range r.objects {
		target := r
		if i > 0 {
			target = r.objectReader(object.name)
		}
		if target == nil {
			r.report.Add(skippedFinding(object.name, len(object.features), largest.name,
				len(largest.features)))
			continue
		}
		for i := range object.features {
			f := &object.features[i]
			for k := range f.geometries {
				r.resolveGeometry(f, &f.geometries[k])
			}
			if r.err != nil {
				return
			}
			target.addFeature(f)
		}
	}
}

// maxOtherObjects is the number of TopoJSON objects that are read in addition to the largest.
const maxOtherObjects = 7

// objectReader returns the reader for one of the smaller TopoJSON objects, or nil if there are too
// many.
func (r *reader) objectReader(name string) *reader {
	if i := slices.IndexFunc(r.otherObjects, func(s *Set) bool { return s.Name == name }); i >= 0 {
		return r.otherObjects[i].reader
	}
	if len(r.otherObjects) == maxOtherObjects {
		return nil
	}
	target := newReader(r.scanner, r.limitUsage)
	// A non-nil objects field tells the new reader that its input is TopoJSON.
	target.idProperty, target.system, target.objects = r.idProperty, r.system, []topoObject{}
	r.otherObjects = append(r.otherObjects, &Set{name, target})
	return target
}

// decodeArcs converts quantized, delta-encoded arcs to absolute positions.
func (r *reader) decodeArcs() {
	t := r.quantized
	if t == nil || r.arcs == nil {
		return
	}
	for _, arc := range r.arcs[0] {
		var sum position
		for i, delta := range arc {
			sum.x, sum.y = sum.x+delta.x, sum.y+delta.y
			arc[i] = t.apply(sum)
		}
	}
}

func (t *transform) apply(s position) position {
	return position{
		roundToUnits(float64(s.x)*t.Scale[0] + t.Translate[0]*plane.Unit),
		roundToUnits(float64(s.y)*t.Scale[1] + t.Translate[1]*plane.Unit),
	}
}

func roundToUnits(v float64) int64 {
	return int64(math.Round(max(-maxCoordinate*plane.Unit, min(v, maxCoordinate*plane.Unit))))
}

// resolveGeometry replaces a geometry's arc references with positions, or dequantizes its points.
func (r *reader) resolveGeometry(f *feature, g *geometry) {
	for _, rings := range g.parts {
		for i, ring := range rings {
			if g.usesArcs {
				rings[i] = r.joinArcs(f, ring)
			} else if r.quantized != nil {
				for k := range ring {
					ring[k] = r.quantized.apply(ring[k])
				}
			}
		}
	}
}

// joinArcs concatenates arcs. Each arc starts at the last point of the previous arc. The negative
// reference ^i means arc i in reverse.
func (r *reader) joinArcs(f *feature, refs []position) (line []position) {
	for _, ref := range refs {
		i := ref.x / plane.Unit
		reverse := i < 0
		if reverse {
			i = ^i
		}
		if r.arcs == nil || i >= int64(len(r.arcs[0])) {
			f.badPositions++
			continue
		}
		arc := r.arcs[0][i]
		r.expandedPositions += len(arc)
		if r.expandedPositions > 2*maxPositions { // each arc borders up to two polygons
			r.fail("the TopoJSON objects have more than %d positions", 2*maxPositions)
			return nil
		}
		from := len(line)
		line = append(line, arc...)
		if reverse {
			slices.Reverse(line[from:])
		}
		if from > 0 && from < len(line) && line[from] == line[from-1] {
			line = slices.Delete(line, from, from+1)
		}
	}
	return line
}
