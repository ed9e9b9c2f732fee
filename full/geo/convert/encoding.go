package convert

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/charset"
)

// languageDrivers lists the language driver IDs of each code page. A language driver ID is a byte
// in the header of a .dbf that identifies the file's encoding. The list has the IDs that GDAL
// trusts (ConvertCodePage in ogrshapelayer.cpp), except for code pages that package charset does
// not support.
//
// GDAL and ArcGIS write the ID 87 ("ANSI", which means Windows-1252) regardless of the text's real
// encoding, so the IDs of Windows-1252 are unreliable. They are listed as ISO-8859-1, because
// charset.Label treats that name as a program's default rather than as a reliable declaration.
var languageDrivers = map[string][]byte{
	"iso-8859-1": {3, 87, 88, 89},

	"437": {1, 11, 13, 15, 17, 21, 24, 25, 27},
	"850": {2, 10, 14, 16, 18, 20, 22, 26, 29, 37, 55},
	"852": {31, 34, 35, 64, 100, 135},
	"737": {106, 134}, "857": {107, 136}, "860": {36}, "861": {103}, "863": {28, 108},
	"865": {8, 23, 102}, "866": {38, 101}, "874": {80, 124},
	"932": {19, 123}, "936": {77, 122}, "949": {78, 121}, "950": {79, 120},
	"1250": {200}, "1251": {201}, "1253": {203}, "1254": {202}, "1257": {204},
	"10000": {4}, "10007": {150}, "10029": {151},
}

// tableLabel returns the encoding that a shapefile declares. As in GDAL, the .cpg takes precedence
// over the language driver ID in the .dbf. The .cpg can also contain such an ID, as in LDID/201.
func tableLabel(cpg string, languageDriver byte) charset.Encoding {
	if number, ok := strings.CutPrefix(strings.ToUpper(cpg), "LDID/"); ok {
		id, _ := strconv.ParseUint(number, 10, 8)
		languageDriver = byte(id)
	} else if cpg != "" {
		return charset.Label(cpg)
	}
	for name, ids := range languageDrivers {
		if slices.Contains(ids, languageDriver) {
			return charset.Label(name)
		}
	}
	return charset.Encoding{}
}

// tableEncoding reads the whole .dbf of a shapefile and returns its encoding. It fails if the
// encoding is uncertain.
func tableEncoding(files fs.FS, base string, declared charset.Encoding) (charset.Encoding, error) {
	cpg, err := readSibling(files, base, ".cpg")
	if err != nil {
		return charset.Encoding{}, err
	}
	file, err := openSibling(files, base, ".dbf")
	if err != nil {
		return charset.Encoding{}, err
	}
	defer file.Close()
	t, err := openTable(file)
	if err != nil {
		return charset.Encoding{}, err
	}
	if !declared.IsDeclared() {
		declared = tableLabel(cpg, t.languageDriver)
	}
	if strings.HasPrefix(declared.String(), "utf-16") { // a .dbf cannot hold UTF-16
		declared = charset.Encoding{}
	}
	sample := charset.Sample{Declared: declared}
	var uncertain error // describes the first value that is not UTF-8
	add := func(text []byte, row, column int) {
		sample.Add(text)
		if uncertain == nil && !utf8.Valid(text) {
			problem := charset.NewProblem(charset.Encoding{}, text[charset.ValidPrefix(text):])
			uncertain = fmt.Errorf("%s of the .dbf, column %d: %w",
				rowName(row), column, encodingError(problem))
		}
	}
	for i, c := range t.columns {
		add(c.name, 0, i+1)
	}
	for row := 1; ; row++ {
		if _, err := io.ReadFull(t.from, t.row); err != nil {
			break // appendRow reports a row that is missing
		}
		column := 0
		for _, text := range t.values {
			column++
			add(text, row, column)
		}
	}
	if encoding := sample.Encoding(); encoding.IsDeclared() {
		return encoding, nil
	}
	return charset.Encoding{}, uncertain
}

func rowName(row int) string {
	if row == 0 {
		return "the header"
	}
	return fmt.Sprintf("row %d", row)
}

// encodingError returns the error for an encoding problem in a .dbf, with advice on how to convert
// the file. The advice is to use ogr2ogr. The more common iconv would corrupt a .dbf, whose columns
// have fixed widths in bytes.
func encodingError(p charset.Problem) error {
	const convert = "ogr2ogr -oo ENCODING=%s -lco ENCODING=UTF-8 NEW_FILE.shp FILE.shp"
	if p.IsUnsupported() {
		return fmt.Errorf("%v. Convert the shapefile: "+convert, p, strings.ToUpper(p.Encoding.String()))
	}
	return fmt.Errorf("%v. Declare the encoding, for example with -encoding windows-1251 or in a .cpg "+
		"file, or convert the shapefile, for example from Shift JIS: "+convert, p, "CP932")
}

// decodeNames converts the file names in an archive to UTF-8, which package fs requires. Windows
// writes the names in the system's code page, and does not record which code page that is. If the
// encoding is uncertain, non-ASCII bytes are written as %NN, so that the names stay distinct.
func decodeNames(archive *zip.Reader, declared charset.Encoding) {
	sample := charset.Sample{Declared: declared}
	for _, f := range archive.File {
		if !utf8.ValidString(f.Name) {
			sample.Add([]byte(f.Name))
		}
	}
	encoding := sample.Encoding()
	for _, f := range archive.File {
		if utf8.ValidString(f.Name) {
			continue
		}
		name, rest := encoding.Decode(nil, []byte(f.Name))
		afterEscape := false
		for _, c := range rest {
			// In Shift JIS, GBK and Big5, the second byte of a character can equal a backslash.
			// Escape that byte too.
			afterEscape = c >= utf8.RuneSelf || afterEscape && c == '\\'
			if afterEscape {
				name = fmt.Appendf(name, "%%%02X", c)
			} else {
				name = append(name, c)
			}
		}
		f.Name = string(name)
	}
}
