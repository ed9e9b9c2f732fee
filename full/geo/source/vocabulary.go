package source

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// This file classifies properties by their names, and single values by their form.

var (
	colorPattern = regexp.MustCompile(`(?i)^(#([0-9a-f]{3}|[0-9a-f]{6}|[0-9a-f]{8})$|(rgb|hsl)a?\()`)

	// wordPattern matches each word in a property name such as fill-opacity, fillColor, OGR_STYLE
	// or 색상 (Korean for "color").
	wordPattern = regexp.MustCompile(`\p{Lu}?\p{Ll}+|\p{Lu}+|\p{Lo}+`)

	// The remaining patterns match the output of lowerWords.
	stylePattern = regexp.MustCompile(
		`(^| )(fill|stroke|style|styleurl|stylehash|icon|opacity|farbe|couleur|색|색상|색깔|色)( |$)|` +
			`colou?r( |$)`)
	rowCounterPattern = regexp.MustCompile(
		`^((ogc|ogr|orig|target|join) )?(fid|oid|object ?id)( |$)|` +
			`^(gid|(cartodb|row|feature) ?id|row ?(no|num|number)|s[lr]? ?no|index|번호|순번|연번)$`)
	personPattern = regexp.MustCompile(
		`councill?or|council ?(member|m[ae]n|wom[ae]n|person)|corporator|alder(m[ae]n|person)|` +
			`officer|incumbent|representative|supervisor|commissioner|contact|phone|e ?mail|` +
			`(^| )(mayor|member|owner|user|editor|mobile|tel|fax|mla|mp)( |$)|^mobile|의원|담당자`)
	quantityPattern = regexp.MustCompile(
		`population|household|(^| )(total|count|pop|type|class|category|status|version)( |$)`)
	codePattern = regexp.MustCompile(
		`(id|cd)$|code|코드|^iso|(^| )(iso|key|cod|kod|ref|ags|ars|gkz|insee|istat|fips)( |$)`)
	numberPattern = regexp.MustCompile(
		`(no|nr|num|numbers?|nummer|numero|번호)$|^(ward|precinct|sector|tract|zone)$`)
)

// lowerWords returns a property's name as lowercase words that are separated by spaces. It drops
// digits and punctuation.
func lowerWords(property string) string {
	return strings.ToLower(strings.Join(wordPattern.FindAllString(property, -1), " "))
}

// The results of keyRank, in ascending order of preference.
const (
	notKey    = iota
	numberKey // a name such as Ward_No; the values must be numbered
	codeKey   // a name such as VILLAGEID or iso
)

// keyRank returns how strongly a property's name suggests that it is a key.
func keyRank(property string) int {
	words := lowerWords(property)
	switch {
	case personPattern.MatchString(words) || quantityPattern.MatchString(words):
		return notKey
	case codePattern.MatchString(words):
		return codeKey
	case numberPattern.MatchString(words):
		return numberKey
	}
	return notKey
}

// meansRowCounter reports whether a property has a name that GIS programs give to row numbers.
func meansRowCounter(property string) bool {
	isGADM := strings.HasPrefix(strings.ToLower(property), "gid_") // in GADM's data, GID_1 is a real key
	return !isGADM && rowCounterPattern.MatchString(lowerWords(property))
}

// meansPerson reports whether a property's name refers to a person, such as a ward's councilor.
func meansPerson(property string) bool { return personPattern.MatchString(lowerWords(property)) }

// meansStyle reports whether a property's name refers to a drawing style. It knows the names that
// the simplestyle specification, KML, Leaflet and GDAL use.
func meansStyle(property string) bool {
	return strings.HasPrefix(property, "marker-") || stylePattern.MatchString(lowerWords(property))
}

// meansName reports whether a property's name means "name" in one of the languages that public data
// files commonly use.
func meansName(property string) bool {
	lower := strings.TrimRight(strings.ToLower(property), "0123456789_")
	stems := strings.Fields("nam naam nazw naziv nimi navn libel label title 이름 명 名")
	return slices.ContainsFunc(stems, func(stem string) bool { return strings.Contains(lower, stem) }) ||
		strings.HasPrefix(lower, "nom") || strings.HasSuffix(lower, "nom") ||
		strings.HasSuffix(lower, "nm") || lower == "gen"
}

// maxNameBytes is the length above which a value is a description rather than a name or a key.
const maxNameBytes = 200

// isText reports whether a value consists of words, unlike a code, color, date or URL.
func isText(value string) bool {
	letters, characters := 0, 0
	for _, c := range value {
		characters++
		if unicode.IsLetter(c) {
			letters++
		}
	}
	return 2*letters > characters && len(value) <= maxNameBytes &&
		value[0] != '#' && !strings.Contains(value, "://")
}

func isInteger(value string) bool { return value != "" && strings.Trim(value, "0123456789") == "" }

// isCode reports whether a value could be a key.
func isCode(value string) bool { return value != "" && len(value) <= maxNameBytes }

// isNumbered reports whether a value is a code with a number, such as 12, W9 or XIV.
func isNumbered(value string) bool {
	isRoman := strings.Trim(value, "IVXL") == ""
	return isCode(value) && (isRoman || strings.ContainsFunc(value, unicode.IsDigit))
}
