// Package dataset has a geographic data set as one file, with checksums.
//
// # The file
//
// 40 bytes come first: the magic "dongneG1", whose last digit is the version of the format, and the SHA-256 of all that follows. Six sections
// follow, in this order, each of them
//
//	8 bytes   its name, filled up with spaces
//	8 bytes   the length of its content, little endian
//	4 bytes   the CRC-32C of the content, little endian
//	…         the content
//
// The SHA-256 says whether the file is whole, and its first 12 hexadecimal digits are the data set's version; the other sums say where damage is.
// Numbers are varints as in encoding/binary, a text is its length in bytes and the bytes, and a list is its length and the items.
//
//	about     the first day, and the layers, of each its name and how many regions it has
//	marks     40 bytes for each region, by key: see Mark
//	regions   of each region, in their order: id, name, number of the parent + 1, properties
//	arcs      how many points all have together, and the list of arcs: the regions to the left and to the right, both + 1, and the list of its
//	          points, each the differences of x and y to the point before, signed, and a byte, the zoom; the first is relative to the last one of the
//	          arc before
//	report    JSON
//	pictures  a list of names and texts
//
// The same data set makes the same file, byte for byte.
package dataset

import (
	"errors"

	"dongne/geo/region"
	"dongne/geo/source"
)

// ErrDamaged: the bytes are not those that were written.
var ErrDamaged = errors.New("the data set is damaged")

// Dataset is one edition of the land. It does not change.
type Dataset struct {
	Version   string // of its contents, 12 hexadecimal digits; the same input makes the same data set. Encode does not read it
	ValidFrom string // the first day on which it holds, as 2026-01-31
	Coverage  *region.Coverage
	Report    source.Report
	Pictures  []Picture // of the stages of package narrow
}

// Picture is an SVG.
type Picture struct{ Name, SVG string }

// Summary is what a data set is, without its land.
type Summary struct {
	Version   string
	ValidFrom string
	Layers    []Layer
	Marks     []Mark // of all regions, by Key
}

// Layer is the name of a layer and how many regions it has.
type Layer struct {
	Name    string
	Regions int
}

// Mark is what tells whether a region has changed from one data set to another: it has not, if both have a mark of the same key whose facts are
// alike.
type Mark struct {
	Key          uint64 // of the layer, the region's id and name, and the ids of all in which it lies
	region.Facts        // without Label
}
