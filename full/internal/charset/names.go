package charset

import (
	"regexp"
	"strings"
)

// aliases maps the name of an encoding to its other names, separated by spaces. The numbers are
// Windows code pages. The encodings after the blank line are not supported. They are listed so that
// an error message can show the right iconv command.
var aliases = map[string]string{
	"utf-8":             "65001 utf-8-sig ascii us-ascii",
	"utf-16":            "ucs-2",
	"utf-16le":          "1200 ucs-2le",
	"utf-16be":          "1201 ucs-2be",
	"cp949":             "51949 euc-kr uhc ks_c_5601 ks_c_5601-1987",
	"windows-874":       "tis-620",
	"windows-1252":      "28591 iso-8859-1 latin1",
	"iso-8859-2":        "28592 latin2",
	"iso-8859-3":        "28593 latin3",
	"iso-8859-4":        "28594 latin4",
	"iso-8859-5":        "28595",
	"iso-8859-6":        "28596",
	"iso-8859-7":        "28597",
	"iso-8859-8":        "28598",
	"iso-8859-9":        "28599 latin5",
	"iso-8859-10":       "latin6",
	"iso-8859-13":       "28603 latin7",
	"iso-8859-14":       "latin8",
	"iso-8859-15":       "28605 latin9",
	"iso-8859-16":       "latin10",
	"koi8-r":            "20866 koi8",
	"koi8-u":            "21866",
	"macintosh":         "10000 mac mac-roman",
	"mac-cyrillic":      "10007",
	"mac-centraleurope": "10029 mac-ce mac-latin2",

	"cp932":       "shift_jis sjis windows-31j",
	"euc-jp":      "20932 51932",
	"iso-2022-jp": "50220",
	"gbk":         "936 gb2312 euc-cn",
	"gb18030":     "54936",
	"big5":        "950",
	"big5-hkscs":  "",
	"euc-tw":      "",
	"johab":       "1361",
	"utf-32":      "",
	"utf-32le":    "12000",
	"utf-32be":    "12001",
}

// names maps each normalized name to the name of its Encoding.
var names = func() map[string]string {
	all := map[string]string{}
	for name := range codePages {
		all[normalize(name)] = name
	}
	for name, others := range aliases {
		all[normalize(name)] = name
		for other := range strings.FieldsSeq(others) {
			all[normalize(other)] = name
		}
	}
	return all
}()

var (
	punctuation  = regexp.MustCompile(`[^a-z0-9]`)
	vendorPrefix = regexp.MustCompile(`^x?(?:windows|win|cp|ms|ibm|dos|ansi|oem|iso)(\d)`)
)

// normalize converts a name to lower case, and removes punctuation and vendor prefixes.
// Windows-1251, cp1251 and "ANSI 1251" all become 1251, and ISO_8859-5 becomes 88595.
func normalize(name string) string {
	name = punctuation.ReplaceAllString(strings.ToLower(name), "")
	return vendorPrefix.ReplaceAllString(name, "$1")
}
