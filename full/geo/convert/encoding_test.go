package convert_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"dongne/full/geo/convert"
	"dongne/full/internal/charset"
	"dongne/full/internal/testutil/testcheck"
)

func TestShapefileEncodings(t *testing.T) {
	// These are Арбат in Windows-1251, 새빛동 in CP949, and 朝阳区 in GBK.
	const arbat, saebit, chaoyang = "\xc0\xf0\xe1\xe0\xf2", "\xbb\xf5\xba\xfb\xb5\xbf", "\xb3\xaf\xd1\xf4\xc7\xf8"
	for _, test := range []struct {
		name   string // the bytes of the name in the .dbf
		option string // the encoding that the user declares
		cpg    string // the content of the .cpg file
		driver byte   // the language driver ID in the .dbf; 87 is "ANSI"
		want   string // the name, or a part of the error
	}{
		{name: arbat, cpg: "1251", want: `"Арбат"`},
		{name: arbat, cpg: "ANSI 1251\r\n", driver: 87, want: `"Арбат"`},
		{name: arbat, cpg: "\ufeffCP1251", want: `"Арбат"`},
		{name: arbat, cpg: "LDID/201", want: `"Арбат"`},
		{name: arbat, driver: 201, want: `"Арбат"`},
		{name: arbat, cpg: "1252", option: "cp1251", want: `"Арбат"`},
		{name: "\xb0\xe0\xd1\xd0\xe2", cpg: "88595", want: `"Арбат"`},
		{name: "\x80\xe0\xa1\xa0\xe2", cpg: "OEM 866", want: `"Арбат"`},
		{name: "Plze\xf2", cpg: "ISO-8859-2", want: `"Plzeň"`},
		{name: "Caf\xe9", cpg: "ISO-8859-1", want: `"Café"`},
		{name: "Caf\xe9", driver: 3, want: `"Café"`},
		{name: "Köln", driver: 87, want: `"Köln"`},
		{name: "Köln\x00\xff", want: `"Köln"`},
		{name: "Köln", cpg: "UTF-16", want: `"Köln"`},
		{name: saebit, driver: 78, want: `"새빛동"`},
		{name: saebit, cpg: "UTF-8", option: "cp949", want: `"새빛동"`},
		{name: "새빛동", cpg: "EUC-KR", option: "utf-8", want: `"새빛동"`},
		{name: "새빛동\xec", want: `"새빛동"`},
		{name: saebit + "\xb0", cpg: "949", want: `"새빛동"`},

		{name: saebit, want: `row 2 of the .dbf: column "NAME": the text at "\xbb\xf5`},
		{name: saebit, cpg: "UTF-8", want: `"-encoding cp949"`},
		{name: saebit, cpg: "UTF-8", want: "UTF-8, which the .cpg or language driver declares"},
		{name: saebit, cpg: "System", want: `"-encoding cp949"`},
		{name: saebit, driver: 87, want: `"-encoding cp949"`},
		{name: "새빛동", cpg: "EUC-KR", want: `"-encoding NAME", such as utf-8`},
		{name: "Caf\xe9", want: `the text at "\xe9" is not valid UTF-8`},
		{name: "Caf\xe9", option: "utf-8", want: `the text at "\xe9" is not valid UTF-8`},
		{name: chaoyang, cpg: "GBK", want: "ogr2ogr -oo ENCODING=GBK -lco ENCODING=UTF-8"},
		{name: chaoyang, driver: 77, want: "the encoding GBK is not supported"},
	} {
		var option charset.Encoding
		if test.option != "" {
			testcheck.NoError(t, option.Set(test.option))
		}
		dbf := dbfFile("Plain", test.name)
		dbf[29] = test.driver // the offset of the language driver ID
		files := fstest.MapFS{
			"a.shp": {Data: shpFile(5, [][]float64{square}, [][]float64{island})},
			"a.dbf": {Data: dbf},
			"a.cpg": {Data: []byte(test.cpg)},
		}
		got, err := read(convert.Shapefile(files, "a.shp", option))
		if err != nil {
			got = charset.Explain(err, charset.FlagOption).Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("Shapefile for %#v returned %s, want it to contain %s", test, got, test.want)
		}
	}
}

// TestArchiveNames checks that the files of a ZIP archive can be opened if their names are in a
// Windows code page instead of UTF-8.
func TestArchiveNames(t *testing.T) {
	for _, test := range []struct{ stored, label, want string }{
		{"\xc0\xbe\xb8\xe9\xb5\xbf", "cp949", "읍면동.shp"},
		{"\xc0\xbe\xb8\xe9\xb5\xbf", "", "%C0%BE%B8%E9%B5%BF.shp"},
		{"\xc0\xbe\xb8\xe9\xb5\xbf", "utf-16", "%C0%BE%B8%E9%B5%BF.shp"},
		{"\x95\x5c\x8e\xa6", "", "%95%5C%8E%A6.shp"}, // 表示 in Shift JIS
	} {
		stored, want := test.stored, test.want
		archive := zipFile(stored+".shp", string(shpFile(5, [][]float64{square})), stored+".dbf",
			string(dbfFile("a")))
		got := ""
		err := convert.Archive(archive, charset.Label(test.label), func(f convert.File) error {
			got = f.Name
			_, err := read(f, nil)
			return err
		})
		if got != want || err != nil {
			t.Errorf("Archive with the stored name %q: got name %q and error %v, want %q",
				stored, got, err, want)
		}
	}
}
