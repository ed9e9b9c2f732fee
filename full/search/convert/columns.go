package convert

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// MaxFieldNameBytes is the length limit of a field's name.
const MaxFieldNameBytes = 100

const (
	fieldPrefix = "fields."
	ignored     = "ignore"    // the attribute of a column that is skipped
	htmlBody    = "body_html" // the attribute of a column that becomes the body, without its markup
)

// attributes lists the column names that are recognized for each attribute, in the form that
// normalizeName returns.
//
// The shopNames come from the exports of online shops, and were added in a later release than the
// commonNames. They apply only if the commonNames find no title column or no region column. A table
// in which the commonNames find both could be loaded before that release, so its listings must keep
// the same IDs and fields.
var attributes = []struct{ name, commonNames, shopNames string }{
	{"id", "id 번호 상품번호 상품코드 no code", "productid itemid itemnumber listingid"},
	{"title", "title 제목 상품명 품명 name 이름", "productname producttitle itemname itemtitle titel"},
	{"body", "body 내용 설명 상품설명 description", "productdescription beschreibung 본문"},
	{htmlBody, "", "body(html) bodyhtml descriptionhtml"},
	{"category", "category 카테고리 분류", "producttype kategorie"},
	{"price", "price 가격 판매가 금액", "variantprice finalprice currentprice startprice preis"},
	{"region", "region 지역 동네 행정동 neighbourhood neighborhood", ""},
	{"lon", "lon lng longitude 경도 x", ""},
	{"lat", "lat latitude 위도 y", ""},
	{"created_at", "createdat created date 등록일 작성일 등록일시 날짜", "datecreated startdate"},
}

var nameSeparators = strings.NewReplacer(" ", "", "_", "", "-", "")

// normalizeName returns a column's name in lower case, without spaces, underscores and hyphens.
func normalizeName(name string) string { return strings.ToLower(nameSeparators.Replace(name)) }

// parseColumns parses a mapping such as title=상품명,fields.color=색,ignore=비고. It returns the
// attribute for each column name.
func parseColumns(text string) (map[string]string, error) {
	var names []string
	for _, a := range attributes {
		names = append(names, a.name)
	}
	columns, seen := map[string]string{}, map[string]bool{ignored: false}
	for part := range strings.SplitSeq(text, ",") {
		attribute, column, ok := strings.Cut(part, "=")
		attribute, column = strings.TrimSpace(attribute), strings.TrimSpace(column)
		isField := strings.HasPrefix(attribute, fieldPrefix) && attribute != fieldPrefix
		switch {
		case strings.TrimSpace(part) == "":
			continue
		case !ok || column == "":
			return nil, fmt.Errorf("%.100q is not in the form attribute=column, such as title=상품명", part)
		case attribute != ignored && !isField && !slices.Contains(names, attribute):
			return nil, fmt.Errorf("unknown attribute %.100q; use %s, %sNAME or %s",
				attribute, strings.Join(names, ", "), fieldPrefix, ignored)
		case seen[attribute] && attribute != ignored:
			return nil, fmt.Errorf("the attribute %s appears more than once", attribute)
		case columns[column] != "":
			return nil, fmt.Errorf("the column %.100q appears more than once", column)
		}
		columns[column], seen[attribute] = attribute, true
	}
	if seen["body"] && seen[htmlBody] {
		return nil, fmt.Errorf("set either body or %s, not both", htmlBody)
	}
	return columns, nil
}

// layout assigns the columns of a table to attributes.
type layout struct {
	header        []string
	attributes    []string // the attribute of each column, or "" if it has none yet
	usesShopNames bool     // whether columns were also matched against the shopNames
	fields        []string // the names of the columns that became fields by default
}

// newLayout assigns every named column to an attribute or a field. It fails if the title or the
// region cannot be found.
func newLayout(header []string, o *Options) (*layout, error) {
	l := &layout{header: header, attributes: make([]string, len(header))}
	columnList := strings.Join(header, ", ")
	for _, name := range slices.Sorted(maps.Keys(o.columns)) {
		i := slices.Index(header, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown column %q; the columns are %s", name, columnList)
		}
		l.attributes[i] = o.columns[name]
	}
	for _, a := range attributes {
		l.assign(a.name, a.commonNames)
	}
	hasRegion := l.has("region") || l.has("lon") && l.has("lat")
	l.usesShopNames = !l.has("title") || !hasRegion
	if l.usesShopNames {
		for _, a := range attributes {
			l.assign(a.name, a.shopNames)
		}
		if isShopify(header) {
			l.assign("category", "type")
		}
	}

	if !l.has("title") {
		return nil, fmt.Errorf("cannot find the title column; select it with %stitle=NAME; "+
			"the columns are %s", o.Prefix, columnList)
	}
	if !hasRegion && o.region == "" {
		return nil, fmt.Errorf("cannot find the region column; use the option region=ID to give "+
			"one region for all rows, or select a column with %sregion=NAME; the columns are %s",
			o.Prefix, columnList)
	}
	return l, l.assignFields(o.Prefix)
}

// has reports whether a column is assigned to the attribute. It treats body and body_html as the
// same attribute.
func (l *layout) has(attribute string) bool {
	if attribute == "body" || attribute == htmlBody {
		return slices.Contains(l.attributes, "body") || slices.Contains(l.attributes, htmlBody)
	}
	return slices.Contains(l.attributes, attribute)
}

// assign finds a column for an attribute, unless it already has one. It tries the given
// space-separated column names in order, and takes the first such column that is unassigned.
func (l *layout) assign(attribute, names string) {
	for name := range strings.FieldsSeq(names) {
		i := findColumn(l.header, name)
		if i >= 0 && l.attributes[i] == "" && !l.has(attribute) {
			l.attributes[i] = attribute
		}
	}
}

// findColumn returns the index of the first column with one of the normalized names, or -1.
func findColumn(header []string, names ...string) int {
	return slices.IndexFunc(header, func(name string) bool {
		return slices.Contains(names, normalizeName(name))
	})
}

// assignFields assigns each remaining named column to a field of the same name. If that field is
// already in use, it appends a number to the name. The prefix is Options.Prefix, which is used in
// error messages.
func (l *layout) assignFields(prefix string) error {
	uses := map[string]int{}
	for _, attribute := range l.attributes {
		uses[attribute]++
	}
	for i, name := range l.header {
		if l.attributes[i] != "" || name == "" {
			continue
		}
		field := name
		for uses[fieldPrefix+field] > 0 {
			uses[fieldPrefix+name]++
			field = fmt.Sprint(name, " ", uses[fieldPrefix+name])
		}
		if len(field) > MaxFieldNameBytes {
			return fmt.Errorf("the name of column %d is %d bytes long, but the limit for a field "+
				"name is %d; rename it with %sfields.NAME=%s, or skip it with %[4]signore=%[5]s",
				i+1, len(name), MaxFieldNameBytes, prefix, name)
		}
		uses[fieldPrefix+field]++
		l.attributes[i] = fieldPrefix + field
		l.fields = append(l.fields, field)
	}
	return nil
}
