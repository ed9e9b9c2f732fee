package convert

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/csvtable"
)

// wktPattern matches a geometry in the well-known text (WKT) format (OGC 06-103r4, section 7). It
// allows the prefix with which PostGIS gives a spatial reference ID (SRID), and a Z or M after the
// type. The pattern's groups are the SRID, the type and the coordinates.
var wktPattern = regexp.MustCompile(
	`(?is)^(?:SRID=(\d+);\s*)?(POINT|LINESTRING|POLYGON|MULTIPOINT|MULTILINESTRING|MULTIPOLYGON)[\s\pZ]*(?:Z|M|ZM)?[\s\pZ]*(\(.*\)|EMPTY)$`)

// HasWKT reports whether the start of a file looks like CSV with WKT geometries. The result is
// always false for JSON.
func HasWKT(sample []byte) bool {
	// GeoJSON text sequences start each feature with the byte 0x1e.
	sample = bytes.TrimLeft(sample, "\x1e \t\r\n")
	return !bytes.HasPrefix(sample, []byte("{")) && wktStartPattern.Match(sample)
}

var wktStartPattern = regexp.MustCompile(`(?i)(POINT|LINESTRING|POLYGON)[\s\pZ]*(?:Z|M|ZM)?[\s\pZ]*\(`)

// maxLookaheadRows is the number of rows in which the function Table looks for the first geometry.
const maxLookaheadRows = 1000

// Table converts a CSV file with a WKT column to GeoJSON. The first cell that contains a geometry
// determines which column that is. If that geometry has an SRID, it also determines the coordinate
// system.
func Table(text io.Reader) (File, error) {
	rows, err := csvtable.New(text)
	if err != nil {
		return File{}, err
	}
	if slices.ContainsFunc(rows.Header, wktPattern.MatchString) {
		return File{}, errors.New("the CSV file has no header, or its rows have more cells than the header")
	}
	var buffered [][]string
	var lines []int
	column, crs := -1, ""
	for column < 0 {
		values, line, err := rows.Next()
		switch {
		case err != nil && err != io.EOF:
			return File{}, err
		case err == io.EOF && len(lines) == 0:
			return File{}, errors.New("the CSV file has a header but no rows")
		case err == io.EOF || len(lines) == maxLookaheadRows:
			return File{}, fmt.Errorf(
				"lines %d to %d: no column has a geometry such as POLYGON ((127 37, …))",
				lines[0], lines[len(lines)-1])
		}
		column, crs = findGeometry(values)
		buffered, lines = append(buffered, values), append(lines, line)
	}
	return File{CRS: crs, IsUTF8: true, ReadCloser: pipe(func(to io.Writer) error {
		for i, values := range buffered {
			if err := writeRow(to, rows.Header, values, column); err != nil {
				return fmt.Errorf("line %d: %w", lines[i], err)
			}
		}
		for {
			values, line, err := rows.Next()
			if err == io.EOF {
				return nil
			}
			if err != nil {
				return err
			}
			if err := writeRow(to, rows.Header, values, column); err != nil {
				return fmt.Errorf("line %d: %w", line, err)
			}
		}
	})}, nil
}

// findGeometry returns the column of a row's first geometry, or -1. If the geometry has an SRID (a
// spatial reference ID), it also returns that coordinate system.
func findGeometry(row []string) (column int, crs string) {
	for i, value := range row {
		if m := wktPattern.FindStringSubmatch(strings.TrimSpace(value)); m != nil && m[1] != "" {
			return i, "EPSG:" + m[1]
		} else if m != nil {
			return i, ""
		}
	}
	return -1, ""
}

// writeRow writes a row as a GeoJSON feature. The geometry is in values[column].
func writeRow(to io.Writer, header, values []string, column int) error {
	properties := make(map[string]string, len(values))
	for i, value := range values {
		if i != column && header[i] != "" {
			properties[header[i]] = strings.TrimSpace(value)
		}
	}
	propertiesJSON, err := json.Marshal(properties)
	if err != nil {
		return err
	}
	geometry, err := wktToGeoJSON(values[column])
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(to, `{"type":"Feature","properties":%s,"geometry":%s}`+"\n",
		propertiesJSON, geometry)
	return err
}

var geoJSONTypes = map[string]string{"POINT": "Point", "LINESTRING": "LineString",
	"POLYGON": "Polygon", "MULTIPOINT": "MultiPoint",
	"MULTILINESTRING": "MultiLineString", "MULTIPOLYGON": "MultiPolygon"}

// wktToGeoJSON converts a WKT geometry. It replaces parentheses with brackets, and encloses each
// position in brackets. An empty geometry becomes null.
func wktToGeoJSON(text string) (string, error) {
	text = strings.TrimSpace(text)
	m := wktPattern.FindStringSubmatch(text)
	if m == nil && text != "" {
		return "", fmt.Errorf("invalid geometry %.100q; want WKT such as POLYGON ((127 37, …))", text)
	}
	if m == nil || m[3][0] != '(' {
		return "null", nil
	}
	var b strings.Builder
	for rest := m[3]; rest != ""; {
		end := strings.IndexAny(rest, "(),")
		if point := strings.Fields(rest[:end]); len(point) > 0 {
			if !isPosition(point) {
				return "", fmt.Errorf("invalid position %.100q; want coordinates such as 127.5 37",
					strings.TrimSpace(rest[:end]))
			}
			fmt.Fprintf(&b, "[%s,%s]", point[0], point[1])
		}
		b.WriteByte(map[byte]byte{'(': '[', ')': ']', ',': ','}[rest[end]])
		rest = rest[end+1:]
	}
	coordinates, kind := b.String(), geoJSONTypes[strings.ToUpper(m[2])]
	if kind == "Point" {
		coordinates = coordinates[1 : len(coordinates)-1]
	}
	return fmt.Sprintf(`{"type":%q,"coordinates":%s}`, kind, coordinates), nil
}

// isPosition reports whether point consists of two or more numbers. This check rejects a decimal
// comma, as in "127,5 37", because the text before the comma is a single number.
func isPosition(point []string) bool {
	return len(point) > 1 && !slices.ContainsFunc(point, func(number string) bool {
		_, err := strconv.ParseFloat(number, 64)
		return err != nil && !errors.Is(err, strconv.ErrRange)
	})
}
