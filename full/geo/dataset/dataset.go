// Package dataset defines a [Dataset] and its checksummed file format. [Encode] writes a file,
// [Decode] reads one, and [Inspect] verifies one without loading its geometry.
//
// # File format
//
// A file starts with a 40-byte header: the magic string "dongneG1", whose last digit is the format
// version, and the SHA-256 of the rest of the file. Six sections follow, each with this layout:
//
//	8 bytes   the section's name, padded with spaces
//	8 bytes   the length of the content, little-endian
//	4 bytes   the CRC-32C of the content, little-endian
//	…         the content
//
// The SHA-256 verifies the entire file, and its first 12 hexadecimal digits are the dataset's
// version. The CRCs show which section is damaged.
//
// Numbers in the content are varints, as in encoding/binary. A string is its length in bytes
// followed by the bytes, and a list is its length followed by the items. The sections are in this
// order:
//
//	about     the start date, and a list with each layer's name and number of regions
//	marks     40 bytes per region, sorted by key; see Mark
//	regions   for each region of each layer: its ID, name, parent's index + 1, and properties
//	arcs      the total number of points, and a list of arcs
//	report    the build report as JSON
//	pictures  a list with each picture's name and SVG
//
// An arc is the border between two regions. It consists of its left region's index + 1, its right
// region's index + 1, and a list of points. For an arc's regions and for a region's parent, the
// stored value 0 means no region. A point consists of its signed x and y offsets from the previous
// point, and one byte for its zoom level. An arc's first point is relative to the last point of the
// previous arc.
//
// Encoding is deterministic: the same dataset always produces the same bytes.
package dataset

import (
	"errors"

	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// ErrDamaged means that a file is not a valid dataset, usually because it changed after it was
// written.
var ErrDamaged = errors.New("the dataset is damaged")

// A Dataset is one immutable version of all regions.
type Dataset struct {
	Version   string // 12 hexadecimal digits of the file's hash; Encode ignores it
	ValidFrom string // the start date, such as 2026-01-31
	Coverage  *region.Coverage
	Report    source.Report
	Pictures  []Picture // the stages of creating blocks, if there are any
}

// A Picture is a named SVG image.
type Picture struct{ Name, SVG string }

// A Summary is a dataset's metadata, without its geometry.
type Summary struct {
	Version   string
	ValidFrom string
	Layers    []Layer
	Marks     []Mark // one per region, sorted by Key
}

// A Layer is a layer's name and number of regions.
type Layer struct {
	Name    string
	Regions int
}

// A Mark is a region's fingerprint. A region is unchanged between two datasets if both have a mark
// with the same Key, and [region.Measurements.SimilarTo] is true for the two marks.
type Mark struct {
	Key                 uint64 // a hash of the layer's name, the region's ID and name, and its ancestors' IDs
	region.Measurements        // Label is not set
}
