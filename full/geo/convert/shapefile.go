package convert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"dongne/full/geo/plane"
	"dongne/full/internal/charset"
	"dongne/full/internal/wire"
)

// These are the shape types and the sizes from the ESRI Shapefile Technical Description (1998).
// Each plain type has a variant with heights and a variant with measures. A variant's record starts
// with the fields of the plain type, so it can be read as the plain type.
const (
	shapeNone       = 0
	shapePoint      = 1
	shapeLines      = 3
	shapePolygons   = 5
	shapePoints     = 8
	withHeights     = 10 // added to a plain type's number to get the variant's number
	withMeasures    = 20
	headerBytes     = 100
	magicNumber     = 9994
	boxBytes        = 32 // the bounding box, which follows the type unless the shape is a point
	maxShapeBytes   = 512 << 20
	pointBytes      = 16
	recordHeadBytes = 8
)

// writeShapes writes each shape, with its row of the table, as a GeoJSON feature. A null shape
// becomes a feature without a geometry.
func writeShapes(to io.Writer, shapes, rows io.Reader, declared charset.Encoding, cpg string) error {
	head := make([]byte, headerBytes)
	if _, err := io.ReadFull(shapes, head); err != nil || binary.BigEndian.Uint32(head) != magicNumber {
		return errors.New("the .shp is not a valid shapefile")
	}
	table, err := openTable(rows)
	if err != nil {
		return err
	}
	if err := table.setEncoding(declared, cpg); err != nil {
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

// readShape replaces the contents of b with the next record, without its header. It returns io.EOF
// after the last record.
func readShape(from io.Reader, b *bytes.Buffer) error {
	var head [recordHeadBytes]byte
	if n, err := io.ReadFull(from, head[:]); err != nil {
		if n == 0 {
			return io.EOF
		}
		return errTruncated
	}
	size := 2 * int64(binary.BigEndian.Uint32(head[4:])) // the length is in 16-bit words
	if size < 4 || size > maxShapeBytes {
		return fmt.Errorf("invalid record length of %d bytes", size)
	}
	b.Reset()
	if _, err := io.CopyN(b, from, size); err != nil {
		return errTruncated
	}
	return nil
}

var errTruncated = errors.New("the .shp is truncated")

var errShortRecord = errors.New("the record is too short for its number of parts and points")

// appendShape appends a shape as a GeoJSON geometry.
func appendShape(line, shape []byte) ([]byte, error) {
	r := wire.NewReader(shape)
	storedType := r.Uint32()
	kind := storedType
	if kind > withHeights {
		kind %= withHeights
	}
	switch kind {
	case shapeNone:
		return append(line, "null"...), nil
	case shapePoint:
		line = append(line, `{"type":"Point","coordinates":`...)
		line = appendPoint(line, readPoint(r))
	case shapePoints:
		r.Next(boxBytes)
		line = append(line, `{"type":"MultiPoint","coordinates":`...)
		line = appendPoints(line, readPoints(r, r.Uint32()))
	case shapeLines:
		line = append(line, `{"type":"MultiLineString","coordinates":`...)
		line = appendParts(line, readParts(r))
	case shapePolygons:
		rings := readParts(r)
		for _, ring := range rings {
			// Shells run clockwise in a shapefile, but counterclockwise in GeoJSON (RFC 7946,
			// 3.1.6).
			slices.Reverse(ring)
		}
		line = append(line, `{"type":"MultiPolygon","coordinates":`...)
		line = plane.AppendArray(line, polygonsOf(rings), appendParts)
	default:
		return nil, fmt.Errorf("shape type %d is not supported", storedType)
	}
	if r.Err() != nil {
		return nil, errShortRecord
	}
	return append(line, '}'), nil
}

// A point is a position in the coordinate system of the shapefile.
type point struct{ x, y float64 }

// readParts reads the lines or rings of a shape.
func readParts(r *wire.Reader) (parts [][]point) {
	r.Next(boxBytes)
	count, total := r.Uint32(), r.Uint32()
	starts := wire.NewReader(r.Next(4 * int(count)))
	points := readPoints(r, total)
	if r.Err() != nil {
		return nil
	}
	start := starts.Uint32()
	for range count {
		end := total
		if starts.Len() > 0 {
			end = starts.Uint32()
		}
		if start > end || end > total {
			r.Failf("a part is out of range")
			return nil
		}
		parts = append(parts, points[start:end])
		start = end
	}
	return parts
}

func readPoints(r *wire.Reader, count uint32) []point {
	data := wire.NewReader(r.Next(pointBytes * int(count)))
	points := make([]point, data.Len()/pointBytes)
	for i := range points {
		points[i] = readPoint(data)
	}
	return points
}

func readPoint(r *wire.Reader) point {
	return point{math.Float64frombits(r.Uint64()), math.Float64frombits(r.Uint64())}
}

func appendParts(line []byte, parts [][]point) []byte {
	return plane.AppendArray(line, parts, appendPoints)
}

func appendPoints(line []byte, points []point) []byte {
	return plane.AppendArray(line, points, appendPoint)
}

func appendPoint(line []byte, p point) []byte {
	if math.IsNaN(p.x+p.y) || math.IsInf(p.x+p.y, 0) {
		return append(line, "[null,null]"...)
	}
	line = strconv.AppendFloat(append(line, '['), p.x, 'f', -1, 64)
	line = strconv.AppendFloat(append(line, ','), p.y, 'f', -1, 64)
	return append(line, ']')
}
