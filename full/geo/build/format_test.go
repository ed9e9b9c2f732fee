package build_test

import (
	"archive/zip"
	"strings"
	"testing"

	"dongne/full/geo/build"
	"dongne/full/geo/source"
	"dongne/full/internal/testutil/testcheck"
)

func TestUnsupportedInput(t *testing.T) {
	zipWith := func(name string) string {
		var file strings.Builder
		w := zip.NewWriter(&file)
		_, err := w.Create(name)
		testcheck.NoError(t, err)
		testcheck.NoError(t, w.Close())
		return file.String()
	}
	// dutch returns a polygon in the coordinates of the Dutch national grid, with the given JSON
	// fields as its CRS.
	dutch := func(crs string) string {
		return `{"crs":{"properties":{` + crs + `}},"type":"Polygon",` +
			`"coordinates":[[[155000,463000],[156000,463000],[156000,464000],[155000,463000]]]}`
	}
	for _, test := range []struct{ file, want string }{
		{"\ufeff<?xml version=\"1.0\"?>\n<kml><Document/></kml>", "the file is KML"},
		{zipWith("doc.kml"), "the file is KMZ"},
		{"SQLite format 3\x00", "the file is a GeoPackage"},
		{zipWith("wards.gpkg"), `extract "wards.gpkg"`},
		{dutch(`"name":"urn:ogc:def:crs:EPSG::28992"`), "crs: EPSG:28992 is not supported"},
		{dutch(`"code":28992`), "crs: EPSG:28992 is not supported"},
	} {
		_, err := build.File(t.Context(), strings.NewReader(test.file), 0, source.Options{},
			"2026-01-01", func(string, float64) {})
		if err == nil || !strings.Contains(err.Error(), test.want) ||
			!strings.Contains(err.Error(), "ogr2ogr -t_srs EPSG:4326") {
			t.Errorf("got %v, want %s and the command that converts the file", err, test.want)
		}
	}
}
