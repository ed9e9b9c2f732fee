// Package source reads geographic data as people have it: GeoJSON (RFC 7946), whole or a feature a line, also with record separators
// (RFC 8142), and TopoJSON, with the faults that real data has. Each fault is repaired or left out, and reported: one bad ring never claims
// land that is not its own, and never keeps the others from being read. Only text that is no JSON is an error.
//
// Polygons are regions, lines are barriers, points are buildings. A polygon is a barrier, too, when its properties say that it is a river,
// a park or the like; those who know the name of the regions' id give it in Options.
package source

import (
	"bytes"
	"fmt"

	"dongne/geo/plane"
	"dongne/internal/charset"
)

// Data is what a file says.
type Data struct {
	Layers    []string // names of the layers of regions, the finest first
	Regions   []Region
	Barriers  []Barrier
	Buildings []Building
}

// Region is a region of the finest layer.
type Region struct {
	Places     []Place           // itself, and what it lies in: one for each layer
	Properties string            // what else is said, a JSON object
	Polygons   [][][]plane.Point // each of rings, closed, of at least four points, of which an odd number surround what it has; the region has what any polygon has
	Rest       bool              // it has only what no other region has
}

// Place is an entry of a layer. An empty ID: none.
type Place struct{ ID, Name string }

// Barrier is what people do not walk across, or a way across it.
type Barrier struct {
	Kind   string // river, railway, road, park, …
	Bridge bool   // here one can cross what this line crosses
	Points []plane.Point
}

// Building is where people are.
type Building struct {
	plane.Point
	Weight float64
}

// Options say which properties name the regions. What is empty is guessed, and the guess is reported.
type Options struct {
	ID, Name string // of the finest layer; not needed with Layers
	Layers   string // as neighbourhood=adm_cd:adm_nm,district=sgg:sggnm: the finest first, each with its id and, if there is one, its name
	CRS      string // the coordinate system, for ParseCRS; by default the file's crs, or degrees

	Encoding charset.Encoding // of the files, for package build, which decodes them before Scan
}

// foreign are other forms of geographic data, by how they begin.
var foreign = []struct{ begin, name string }{
	{"SQLite format 3", "a GeoPackage"},
	{"<", "XML or HTML"},
}

// pointsMax is how many points all that is read may have.
const pointsMax = 100_000_000

// propertyBytesMax is how much all regions may say of themselves; each counts as featureBytes more.
const (
	propertyBytesMax = 256 << 20
	featureBytes     = 300
)

// CheckFormat fails if head is the start of a file in another known format.
func CheckFormat(head []byte) error {
	head = bytes.TrimLeft(head, " \t\r\n")
	for _, f := range foreign {
		if bytes.HasPrefix(head, []byte(f.begin)) {
			return fmt.Errorf("this is %s: want GeoJSON, TopoJSON, a shapefile or CSV, as ogr2ogr writes them", f.name)
		}
	}
	return nil
}

// recognise fails if the file is of another known form. It returns false if the file begins with what is no JSON.
func (r *reader) recognise() bool {
	first := r.peek()
	r.ahead()
	if err := CheckFormat(r.buf[r.at:]); err != nil {
		r.fail("%w", err)
		return true
	}
	return first == 0 || first == '{' || first == '['
}
