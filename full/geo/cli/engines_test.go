//go:build system

package cli

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestShapefilesOfGDAL reads shapefiles that ogr2ogr writes. If geo does not support the encoding,
// the test runs the conversion command that the error suggests, and reads the result.
func TestShapefilesOfGDAL(t *testing.T) {
	execute := func(line string) {
		t.Helper()
		words := strings.Fields(line)
		(&servetest.Process{Binary: words[0]}).MustRun(t, words[1:]...)
	}
	for encoding, name := range map[string]string{
		"CP1251": "Арбат", "88595": "Арбат", "LDID/38": "Арбат", "LDID/3": "Zürich", "1250": "Śródmieście",
		"CP949": "새빛동", "UTF-8": "Plzeň", "GBK": "朝阳区", "BIG5": "大安區", "LDID/19": "渋谷区",
	} {
		t.Chdir(t.TempDir())
		table := "code,name,WKT\n1," + name + ",\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n"
		writeFile(t, "table.csv", table)
		execute("ogr2ogr -select code,name -lco ENCODING=" + encoding + " FILE.shp table.csv")
		_, stdout, stderr := run(t, "", "", "lookup -in FILE.shp 1.5,1.5")
		if _, command, ok := strings.Cut(stderr, "convert the shapefile: "); ok {
			execute(command)
			_, stdout, stderr = run(t, "", "", "lookup -in NEW_FILE.shp 1.5,1.5")
		}
		if !strings.Contains(stdout, "\t"+name+"\t") {
			t.Errorf("lookup in a shapefile with encoding %s printed %s%s; want %s",
				encoding, stdout, stderr, name)
		}
	}
}
