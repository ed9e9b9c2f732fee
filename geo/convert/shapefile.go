package convert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"dongne/internal/charset"
)

// The kinds of shapes, and where the parts of one are (ESRI Shapefile Technical Description, 1998). Those with heights or measures have them behind
// what the plain ones have.
const (
	shapeNone       = 0
	shapePoint      = 1
	shapeLines      = 3
	shapePolygons   = 5
	shapePoints     = 8
	withHeights     = 10 // is added to the kind
	withMeasures    = 20
	headerBytes     = 100
	magicNumber     = 9994
	partsAt         = 44 // behind the kind, the box, and the numbers of parts and points
	shapeBytesMax   = 512 << 20
	pointBytes      = 16
	recordHeadBytes = 8
)

// writeShapes writes each shape with its row of the table. A row without a shape has no geometry.
func writeShapes(to io.Writer, shapes, rows io.Reader, encoding charset.Encoding) error {
	head := make([]byte, headerBytes)
	if _, err := io.ReadFull(shapes, head); err != nil || binary.BigEndian.Uint32(head) != magicNumber {
		return errors.New("the .shp is no shapefile")
	}
	table, err := openTable(rows)
	if err != nil {
		return err
	}
	if err := table.setEncoding(encoding); err != nil {
		return err
	}
	var shape bytes.Buffer
	var line []byte
	for number := 1; ; number++ {
		err = readShape(shapes, &shape)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("shape %d: %w", number, err)
		}
		line = append(line[:0], `{"type":"Feature","properties":`...)
		if line, err = table.appendRow(line); err != nil {
			return fmt.Errorf("row %d of the .dbf: %w", number, err)
		}
		line = append(line, `,"geometry":`...)
		if line, err = appendShape(line, shape.Bytes()); err != nil {
			return fmt.Errorf("shape %d: %w", number, err)
		}
		if _, err := to.Write(append(line, "}\n"...)); err != nil {
			return err
		}
	}
}

// readShape puts the next record, without its head, in place of what is in b.
func readShape(from io.Reader, b *bytes.Buffer) error {
	var head [recordHeadBytes]byte
	if n, err := io.ReadFull(from, head[:]); err != nil {
		if n == 0 {
			return io.EOF
		}
		return errCut
	}
	size := 2 * int64(binary.BigEndian.Uint32(head[4:])) // it is in words
	if size < 4 || size > shapeBytesMax {
		return fmt.Errorf("it says that it has %d bytes", size)
	}
	b.Reset()
	if _, err := io.CopyN(b, from, size); err != nil {
		return errCut
	}
	return nil
}

var errCut = errors.New("the .shp ends within it")

var errShape = errors.New("it is shorter than its numbers of parts and points say")

// appendShape adds a shape as a geometry of GeoJSON.
func appendShape(line, shape []byte) ([]byte, error) {
	kind := binary.LittleEndian.Uint32(shape)
	if kind > withHeights {
		kind %= withHeights
	}
	switch kind {
	case shapeNone:
		return append(line, "null"...), nil
	case shapePoint:
		if len(shape) < 4+pointBytes {
			return nil, errShape
		}
		line = append(line, `{"type":"Point","coordinates":`...)
		return append(appendPoint(line, shape[4:]), '}'), nil
	case shapePoints:
		if len(shape) < 40 {
			return nil, errShape
		}
		points, err := pointsOf(shape[40:], binary.LittleEndian.Uint32(shape[36:]))
		if err != nil {
			return nil, err
		}
		return append(appendPoints(append(line, `{"type":"MultiPoint","coordinates":`...), points), '}'), nil
	case shapeLines, shapePolygons:
	default:
		return nil, fmt.Errorf("a shape of kind %d is not known here", binary.LittleEndian.Uint32(shape))
	}
	parts, err := partsOf(shape)
	if err != nil {
		return nil, err
	}
	if kind == shapeLines {
		return append(appendParts(append(line, `{"type":"MultiLineString","coordinates":`...), parts), '}'), nil
	}
	for _, ring := range parts { // shells run clockwise here, and counter-clockwise in GeoJSON (RFC 7946, section 3.1.6)
		reverse(ring)
	}
	line = append(line, `{"type":"MultiPolygon","coordinates":[`...)
	for i, polygon := range polygonsOf(parts) {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendParts(line, polygon)
	}
	return append(line, "]}"...), nil
}

// partsOf returns the points of each line or ring.
func partsOf(shape []byte) (parts [][]byte, err error) {
	if len(shape) < partsAt {
		return nil, errShape
	}
	n, all := binary.LittleEndian.Uint32(shape[36:]), binary.LittleEndian.Uint32(shape[40:])
	if uint64(len(shape)) < partsAt+4*uint64(n) {
		return nil, errShape
	}
	points, err := pointsOf(shape[partsAt+4*n:], all)
	if err != nil {
		return nil, err
	}
	for i := range n {
		first, last := binary.LittleEndian.Uint32(shape[partsAt+4*i:]), all
		if i+1 < n {
			last = binary.LittleEndian.Uint32(shape[partsAt+4*i+4:])
		}
		if first > last || last > all {
			return nil, errShape
		}
		parts = append(parts, points[first*pointBytes:last*pointBytes])
	}
	return parts, nil
}

func pointsOf(b []byte, n uint32) ([]byte, error) {
	if uint64(len(b)) < pointBytes*uint64(n) {
		return nil, errShape
	}
	return b[:pointBytes*n], nil
}

func appendParts(line []byte, parts [][]byte) []byte {
	line = append(line, '[')
	for i, points := range parts {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendPoints(line, points)
	}
	return append(line, ']')
}

func appendPoints(line, points []byte) []byte {
	line = append(line, '[')
	for i := 0; i < len(points); i += pointBytes {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendPoint(line, points[i:])
	}
	return append(line, ']')
}

func reverse(points []byte) {
	for i, k := 0, len(points)-pointBytes; i < k; i, k = i+pointBytes, k-pointBytes {
		var kept [pointBytes]byte
		copy(kept[:], points[i:])
		copy(points[i:i+pointBytes], points[k:])
		copy(points[k:], kept[:])
	}
}

func appendPoint(line, point []byte) []byte {
	x, y := xy(point)
	if math.IsNaN(x+y) || math.IsInf(x+y, 0) {
		return append(line, "[null,null]"...) // a place that is none
	}
	line = strconv.AppendFloat(append(line, '['), x, 'f', -1, 64)
	return append(strconv.AppendFloat(append(line, ','), y, 'f', -1, 64), ']')
}

func xy(point []byte) (x, y float64) {
	return math.Float64frombits(binary.LittleEndian.Uint64(point)), math.Float64frombits(binary.LittleEndian.Uint64(point[8:]))
}
