package convert

import (
	"archive/zip"
	"fmt"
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
// The ID 87 is missing, because it names no code page. It means "ANSI", which is the code page of
// the computer that wrote the file, so it appears with Korean text as well as with Latin-1.
var languageDrivers = map[string][]byte{
	"437": {1, 11, 13, 15, 17, 21, 24, 25, 27},
	"850": {2, 10, 14, 16, 18, 20, 22, 26, 29, 37, 55},
	"852": {31, 34, 35, 64, 100, 135},
	"737": {106, 134}, "857": {107, 136}, "860": {36}, "861": {103}, "863": {28, 108},
	"865": {8, 23, 102}, "866": {38, 101}, "874": {80, 124},
	"932": {19, 123}, "936": {77, 122}, "949": {78, 121}, "950": {79, 120},
	"1250": {200}, "1251": {201}, "1252": {3, 88, 89}, "1253": {203}, "1254": {202}, "1257": {204},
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

// encodingError returns the error for text in a .dbf that cannot be decoded. For an unsupported
// encoding, the advice is to use ogr2ogr. The more common iconv would corrupt a .dbf, whose columns
// have fixed widths in bytes.
func (t *dbfTable) encodingError(rest []byte) error {
	switch {
	case !t.encoding.IsSupported():
		return fmt.Errorf("the encoding %[1]s is not supported; convert the shapefile: "+
			"ogr2ogr -oo ENCODING=%[1]s -lco ENCODING=UTF-8 NEW_FILE.shp FILE.shp",
			strings.ToUpper(t.encoding.String()))
	case t.declaredBy != "":
		return fmt.Errorf("%w, which %s declares", charset.NewError(t.encoding, rest), t.declaredBy)
	}
	return charset.NewError(t.encoding, rest)
}

// decodeNames converts the file names in an archive to UTF-8, which package fs requires. Windows
// writes the names in the system's code page, and does not record which code page that is. If the
// declared encoding cannot decode a name, its bytes are written as %NN, so that the names stay
// distinct.
func decodeNames(archive *zip.Reader, declared charset.Encoding) {
	if declared.IsUTF16() { // it applies only to the content of the files
		declared = charset.Encoding{}
	}
	for _, f := range archive.File {
		if utf8.ValidString(f.Name) {
			continue
		}
		name, rest := declared.Decode(nil, []byte(f.Name))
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
