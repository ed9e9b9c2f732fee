// Package source reads GeoJSON (RFC 7946) and TopoJSON, and repairs the defects that are common in
// real data. GeoJSON may be one document, one feature per line, or a text sequence (RFC 8142).
//
// Each defective ring or feature is repaired or dropped, and recorded as a [Finding] in a [Report].
// A bad ring never claims land outside its region, and never prevents other features from being
// read. Reading fails only if the file as a whole is unusable, for example because it is not JSON
// or exceeds a limit. The report is stored in the dataset, with codes instead of sentences; see
// [Message].
//
// Polygons become regions, lines become barriers, and points become buildings. A polygon is a
// barrier instead if its properties describe a river, a park or a similar area, unless it has the
// ID property that [Options] names.
//
// Start reading at [Scan], which parses a file, and [Set.Data], which interprets its features.
package source

import (
	"dongne/full/geo/plane"
	"dongne/full/internal/charset"
)

// Data is the content of a file.
type Data struct {
	Layers    []string // layer names, from finest to coarsest
	Regions   []Region
	Barriers  []Barrier
	Buildings []Building
}

// A Region is a region of the finest layer.
type Region struct {
	Places     []Place // the region itself and its parents, one per layer
	Properties string  // the remaining properties, as a JSON object

	// Polygons are lists of closed rings with at least four points. A polygon contains the points
	// that an odd number of its rings enclose, and the region is the union of its polygons.
	Polygons [][][]plane.Point

	// Rest marks a region that stands for the part of a coarser region that no finer region covers.
	// It gets only the land that belongs to no other region.
	Rest bool
}

// A Place identifies a region of one layer. Its ID is empty if there is no such region.
type Place struct{ ID, Name string }

// A Barrier is a line that people cannot walk across, or a bridge over such a line.
type Barrier struct {
	Kind   string // such as river, railway, road or park
	Bridge bool   // people can cross the barriers that this line crosses
	Points []plane.Point
}

// A Building is a location where people live.
type Building struct {
	plane.Point
	Weight float64
}

// Options specify how to read a file. If they do not say which properties hold the IDs and names,
// those are guessed, and the guess is reported.
type Options struct {
	ID, Name string // properties of the finest layer; not needed with Layers

	// Layers lists the layers from finest to coarsest, each with its ID property and an optional
	// name property, such as neighbourhood=adm_cd:adm_nm,district=sgg:sggnm.
	Layers string

	CRS      string           // the coordinate system for ParseCRS; overrides the file's crs
	Encoding charset.Encoding // used by package build, which decodes files before Scan
}

// Limits for all files of a dataset together.
const (
	maxPoints        = 100_000_000
	maxPropertyBytes = 256 << 20
	featureBytes     = 300 // each region counts this much toward maxPropertyBytes
)
