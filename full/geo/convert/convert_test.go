package convert_test

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"dongne/full/geo/convert"
	"dongne/full/internal/charset"
	"dongne/full/internal/testsize"
)

// shpFile returns a .shp file. Each shape is a list of parts, and each part is a list of
// coordinates in the order x, y, x, y and so on. The kind argument is the shape type: 3 for lines,
// 5 for polygons, or 15 for polygons with heights.
func shpFile(kind uint32, shapes ...[][]float64) []byte {
	b := make([]byte, 100)
	binary.BigEndian.PutUint32(b, 9994) // the magic number
	for i, rings := range shapes {
		shape := binary.LittleEndian.AppendUint32(nil, kind)
		shape = append(shape, make([]byte, 32)...) // the bounding box, which is ignored
		points := 0
		for _, r := range rings {
			points += len(r) / 2
		}
		shape = binary.LittleEndian.AppendUint32(shape, uint32(len(rings)))
		shape = binary.LittleEndian.AppendUint32(shape, uint32(points))
		start := 0
		for _, r := range rings {
			shape = binary.LittleEndian.AppendUint32(shape, uint32(start))
			start += len(r) / 2
		}
		for _, r := range rings {
			shape, _ = binary.Append(shape, binary.LittleEndian, r)
		}
		if kind > 10 {
			shape = append(shape, make([]byte, 16+8*points)...) // the range of heights, and the heights
		}
		b = binary.BigEndian.AppendUint32(b, uint32(i+1))
		b = binary.BigEndian.AppendUint32(b, uint32(len(shape)/2))
		b = append(b, shape...)
	}
	return b
}

// dbfFile returns a .dbf file with the 10-byte text column NAME and the numeric column NO.
func dbfFile(names ...string) []byte {
	b := make([]byte, 32)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(names)))
	binary.LittleEndian.PutUint16(b[8:], 97)      // the header's size: 32, 32 per column, and 1
	binary.LittleEndian.PutUint16(b[10:], 1+10+4) // a row's size: the deletion flag and the columns
	column := func(name string, kind, length byte) {
		d := make([]byte, 32)
		copy(d, name)
		d[11], d[16] = kind, length
		b = append(b, d...)
	}
	column("NAME", 'C', 10)
	column("NO", 'N', 4)
	b = append(b, '\r')
	for i, name := range names {
		b = fmt.Appendf(b, " %s%s%4d", name, strings.Repeat(" ", 10-len(name)), i+1)
	}
	return b
}

var (
	square = []float64{0, 0, 0, 4, 4, 4, 4, 0, 0, 0} // clockwise
	hole   = []float64{1, 1, 2, 1, 2, 2, 1, 2, 1, 1}
	island = []float64{9, 9, 9, 10, 10, 10, 9, 9}
)

const villageGeoJSON = `{"type":"Feature","properties":{"NAME":"새빛동","NO":1},"geometry":{"type":"MultiPolygon","coordinates":` +
	`[[[[0,0],[4,0],[4,4],[0,4],[0,0]],[[1,1],[1,2],[2,2],[2,1],[1,1]]],[[[9,9],[10,10],[9,10],[9,9]]]]}}` + "\n"

// read returns the text of a converted file. Its arguments are the results of Shapefile or Table,
// and it returns err if that is not nil.
func read(f convert.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(f)
	return string(text), errors.Join(err, f.Close())
}

// readArchive returns the concatenated border files of a ZIP archive.
func readArchive(archive io.Reader) (all string, err error) {
	err = convert.Archive(archive, charset.Encoding{}, func(f convert.File) error {
		text, err := io.ReadAll(f)
		all += string(text)
		return err
	})
	return all, err
}

// TestShapefile checks that sibling files are found regardless of case, and that heights are
// ignored.
func TestShapefile(t *testing.T) {
	for _, kind := range []uint32{5, 15} {
		f, err := convert.Shapefile(fstest.MapFS{
			"a.SHP": {Data: shpFile(kind, [][]float64{hole, square, island})},
			"A.DBF": {Data: dbfFile("새빛동")},
			"a.prj": {Data: []byte("EPSG:5186\n")},
		}, "a.SHP", charset.Encoding{})
		if got, err := read(f, err); got != villageGeoJSON || err != nil || f.CRS != "EPSG:5186" {
			t.Errorf("Shapefile of type %d: error %v, CRS %q, got\n%s, want\n%s",
				kind, err, f.CRS, got, villageGeoJSON)
		}
	}
}

func TestPointsAndLines(t *testing.T) {
	// shpFile cannot write a MultiPoint, so write lines and then patch the record. The record's
	// content starts at byte 108, after the headers of the file and of the record.
	points := shpFile(3, [][]float64{{1, 2, 3, 4}, {5, 6}})
	lines := bytes.Clone(points)
	points[108] = 8                                // change the shape type to MultiPoint
	copy(points[108+36:], []byte{3, 0, 0, 0})      // the number of points
	copy(points[108+40:], lines[len(lines)-3*16:]) // the coordinates
	for want, shp := range map[string][]byte{
		`"MultiLineString","coordinates":[[[1,2],[3,4]],[[5,6]]]}`: lines,
		`"MultiPoint","coordinates":[[1,2],[3,4],[5,6]]}`:          points,
	} {
		got, err := readArchive(zipFile("a.shp", string(shp), "a.dbf", string(dbfFile("a"))))
		if !strings.Contains(got, want) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

// zipFile returns a ZIP archive of files, given as pairs of name and content.
func zipFile(files ...string) io.Reader {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for file := range slices.Chunk(files, 2) {
		w, _ := z.Create(file[0]) // writing to memory cannot fail
		io.WriteString(w, file[1])
	}
	z.Close()
	return &b
}

func TestArchive(t *testing.T) {
	shp, dbf := string(shpFile(5, [][]float64{square, hole, island})), string(dbfFile("새빛동"))
	for name, archive := range map[string]io.Reader{
		"a shapefile in a folder": zipFile("x/", "", "x/읍면동.shp", shp, "x/읍면동.dbf", dbf, "x/읍면동.prj",
			"", "__MACOSX/x/._읍면동.shp", "x", "readme.json", "{}"),
		"GeoJSON": zipFile("borders.geojson", villageGeoJSON, "README.txt", "x", "codes.csv", "x"),
	} {
		if got, err := readArchive(archive); got != villageGeoJSON || err != nil {
			t.Errorf("%s: Archive returned %v and\n%s, want the village", name, err, got)
		}
	}
	two, err := readArchive(zipFile("a.shp", shp, "a.dbf", dbf, "b.shp", shp, "b.dbf", dbf))
	if two != villageGeoJSON+villageGeoJSON || err != nil {
		t.Errorf("Archive with two shapefiles returned %v and\n%s, want the village twice", err, two)
	}
	for want, archive := range map[string]io.Reader{
		"no shapefile, GeoJSON or CSV":        zipFile("README.txt", "x"),
		"has 9 border files":                  zipFile(strings.Fields(strings.Repeat("a.json {} ", 9))...),
		"cannot open the .dbf":                zipFile("a.shp", shp),
		"zip":                                 strings.NewReader("PK\x03\x04 and no end"),
		"the .shp is not a valid shapefile":   zipFile("a.shp", "x", "a.dbf", dbf),
		"shape 1: the .shp is truncated":      zipFile("a.shp", shp[:150], "a.dbf", dbf),
		"the table has fewer rows":            zipFile("a.shp", shp, "a.dbf", dbf[:97]),
		"the header of the .dbf is truncated": zipFile("a.shp", shp, "a.dbf", dbf[:40]),
	} {
		if _, err := readArchive(archive); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Archive = %v, want an error that contains %s", err, want)
		}
	}
}

func TestDamagedShapefileDoesNotPanic(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	shp, dbf := shpFile(5, [][]float64{square, hole, island}), dbfFile("새빛동")
	for range testsize.Fewer(2000) {
		a, b := bytes.Clone(shp), bytes.Clone(dbf)
		a[random.IntN(len(a))] = byte(random.Uint32())
		b[random.IntN(len(b))] = byte(random.Uint32())
		read(convert.Shapefile(fstest.MapFS{"a.shp": {Data: a}, "a.dbf": {Data: b}}, "a.shp", charset.Encoding{}))
	}
}

func TestTable(t *testing.T) {
	want := strings.Replace(villageGeoJSON, `"NO":1`, `"NO":"1"`, 1)
	const wkt = "MULTIPOLYGON Z (((0 0 5, 4 0 5, 4 4 5, 0 4 5, 0 0 5), (1 1, 1 2, 2 2, 2 1, 1 1)), ((9 9, 10 10, 9 10, 9 9)))"
	for name, text := range map[string]string{
		"commas":   "NAME,NO,geom\n새빛동,1,\"" + wkt + "\"\n",
		"CR CR LF": "NAME,NO,geom\r\r\n새빛동,1,\"" + wkt + "\"\r\r\n",
		// The unquoted geometry is split at the semicolon after its SRID, so this file must fail.
		"semicolons": "행정동 경계\n\nNAME;geom;NO\n새빛동;SRID=5186;" + "\n",
		"tabs":       "NAME\tgeom\tNO\n새빛동\tSRID=5186;" + strings.ToLower(wkt) + "\t1\n",
	} {
		f, err := convert.Table(strings.NewReader(text))
		got, err := read(f, err)
		switch {
		case name == "semicolons":
			if err == nil || !strings.Contains(err.Error(), "no column has a geometry") {
				t.Errorf("%s: Table = %v, want an error that no column has a geometry", name, err)
			}
		case got != want || err != nil || (f.CRS == "EPSG:5186") != (name == "tabs"):
			t.Errorf("%s: Table returned error %v, CRS %q and\n%s, want\n%s", name, err, f.CRS, got, want)
		}
	}
	for want, text := range map[string]string{
		`line 4: invalid geometry "here"`:                                   "a,b\nx,POINT (1 2)\ny,POINT (1 2)\nz,here\n",
		`line 2: invalid geometry "here"`:                                   "a,b\nz,here\nx,POINT (1 2)\n",
		`line 3: invalid geometry "127,5"`:                                  "a,b\nx,POINT (1 2)\nz,\"127,5\"\n",
		`line 2: invalid position "127"; want coordinates such as 127.5 37`: "a;b\nx;POINT (127,5 37,1)\n",
		`line 3: the row has more cells`:                                    "a,b\nPOINT (1 2),x\nPOINT (1 2),y, z\n",
		`has no header`:                                                     "x,POINT (1 2)\ny,POINT (1 2)\n",
		`lines 2 to 3: no column has a geometry such as POLY`:               "a,b\nx,1\ny,POINT\n",
	} {
		_, err := read(convert.Table(strings.NewReader(text)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Table = %v, want an error that contains %s", err, want)
		}
	}
}

// TestTableAcceptsHandEditedGeometries uses a table whose first geometry is empty, and whose second
// geometry contains a line break and non-breaking spaces.
func TestTableAcceptsHandEditedGeometries(t *testing.T) {
	const text = "name,geom\n가동,\n나동,\"POLYGON\u00a0((0 0,\n 1\u00a00, 1 1))\"\n"
	const want = `{"type":"Feature","properties":{"name":"가동"},"geometry":null}` + "\n" +
		`{"type":"Feature","properties":{"name":"나동"},"geometry":{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1]]]}}` + "\n"
	if got, err := read(convert.Table(strings.NewReader(text))); got != want || err != nil {
		t.Errorf("Table returned error %v and\n%s, want\n%s", err, got, want)
	}
	if !convert.HasWKT([]byte(text)) || convert.HasWKT([]byte(`{"centre":"POINT (1 2)"}`)) {
		t.Error("HasWKT must be true for the CSV file and false for JSON")
	}
}
