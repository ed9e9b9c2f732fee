package source

import (
	"bytes"
	"errors"
	"fmt"
)

// convertCommand converts any file that GDAL can read to one that geo can read.
const convertCommand = "ogr2ogr -t_srs EPSG:4326 borders.geojson FILE"

// UnsupportedFormat returns the error for a file in a format that GDAL can convert, such as KML.
func UnsupportedFormat(format string) error {
	return fmt.Errorf("the file is %s, which is not supported; convert it with GDAL: %s "+
		"(append the layer's name if the file has several)", format, convertCommand)
}

// CheckFormat fails if head is the start of a file in a known format that is not supported.
func CheckFormat(head []byte) error {
	head = bytes.TrimLeft(head, "\ufeff \t\r\n")
	isXML := bytes.HasPrefix(head, []byte("<"))
	switch {
	case bytes.HasPrefix(head, []byte("SQLite format 3")):
		return UnsupportedFormat("a GeoPackage")
	case isXML && bytes.Contains(head, []byte("<kml")):
		return UnsupportedFormat("KML")
	case isXML && bytes.Contains(head, []byte("opengis.net/gml")):
		return UnsupportedFormat("GML")
	case isXML:
		return errors.New("the file is XML or HTML, which is not supported; if it is a web page, " +
			"download the raw file instead; otherwise convert it with GDAL: " + convertCommand)
	}
	return nil
}

// checkStart looks at the start of the file, and reports whether it recognizes the format. It
// recognizes JSON, an empty file, and the unsupported formats that CheckFormat knows. For an
// unsupported format, it also sets the reader's error.
func (r *reader) checkStart() bool {
	first := r.peek()
	r.fillForNumber()
	if err := CheckFormat(r.buf[r.pos:]); err != nil {
		r.fail("%w", err)
		return true
	}
	return first == 0 || first == '{' || first == '['
}
