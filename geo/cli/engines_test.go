//go:build system

package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestShapefilesOfGDAL reads what ogr2ogr writes. Where the encoding is not supported, it runs the
// command that the error shows.
func TestShapefilesOfGDAL(t *testing.T) {
	execute := func(line string) {
		t.Helper()
		words := strings.Fields(line)
		if output, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, output)
		}
	}
	for encoding, name := range map[string]string{
		"CP1251": "Арбат", "88595": "Арбат", "LDID/38": "Арбат", "LDID/87": "Zürich", "1250": "Śródmieście",
		"CP949": "새빛동", "UTF-8": "Plzeň", "GBK": "朝阳区", "BIG5": "大安區", "LDID/19": "渋谷区",
	} {
		t.Chdir(t.TempDir())
		table := "code,name,WKT\n1," + name + ",\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n"
		if err := os.WriteFile("table.csv", []byte(table), 0o600); err != nil {
			t.Fatal(err)
		}
		execute("ogr2ogr -select code,name -lco ENCODING=" + encoding + " FILE.shp table.csv")
		_, stdout, stderr := run(t, "", "", "lookup -in FILE.shp 1.5,1.5")
		if _, command, ok := strings.Cut(stderr, "Convert the shapefile: "); ok {
			execute(command)
			_, stdout, stderr = run(t, "", "", "lookup -in NEW_FILE.shp 1.5,1.5")
		}
		if !strings.Contains(stdout, "\t"+name+"\t") {
			t.Errorf("%s: %s%s; want %s", encoding, stdout, stderr, name)
		}
	}
}
