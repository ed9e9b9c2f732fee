package convert

import (
	"slices"
	"strings"
)

// MaxIDBytes is the length limit of a listing's ID.
const MaxIDBytes = 128

// productColumns are columns that Shopify fills only in a product's first row. Shopify does the
// same with the title, the body and most other attributes, so newShopify treats their columns in
// the same way.
var productColumns = strings.Fields("vendor type productcategory tags published status " +
	"option1name option2name option3name")

// shopify completes the rows of Shopify's product export. Consecutive rows with the same handle,
// which is Shopify's key for a product, belong to one product. The first row has the title. Each
// further row is another variant, or only adds an image.
type shopify struct {
	layout                    *layout
	handleColumn, titleColumn int   // column indexes
	options                   []int // the columns with a variant's option values
	inherited                 []int // the columns that a variant copies from the product's first row
	firstRow                  []string
}

// isShopify reports whether a header is from Shopify's product export.
func isShopify(header []string) bool {
	return findColumn(header, "handle", "urlhandle") >= 0 && findColumn(header, "option1value") >= 0
}

func newShopify(l *layout) *shopify {
	s := &shopify{
		layout:       l,
		handleColumn: findColumn(l.header, "handle", "urlhandle"),
		titleColumn:  slices.Index(l.attributes, "title"),
	}
	shared := []string{"title", "body", htmlBody, "category", "region", "lon", "lat", "created_at"}
	for i, name := range l.header {
		switch name := normalizeName(name); {
		case name == "option1value" || name == "option2value" || name == "option3value":
			s.options = append(s.options, i)
		case slices.Contains(productColumns, name) || slices.Contains(shared, l.attributes[i]):
			s.inherited = append(s.inherited, i)
		}
	}
	return s
}

// continuesProduct reports whether a row has no title and belongs to the previous product.
func (s *shopify) continuesProduct(cells []string) bool {
	return strings.TrimSpace(cells[s.titleColumn]) == "" && s.firstRow != nil &&
		cells[s.handleColumn] == s.firstRow[s.handleColumn]
}

// isImageRow reports whether a row only adds an image to the previous product.
func (s *shopify) isImageRow(cells []string) bool {
	priceColumn := slices.Index(s.layout.attributes, "price")
	hasPrice := priceColumn >= 0 && cells[priceColumn] != ""
	return s.continuesProduct(cells) && len(s.optionValues(cells)) == 0 && !hasPrice
}

// optionValues returns the values that distinguish a variant, such as Gold and Large.
func (s *shopify) optionValues(cells []string) []string {
	var values []string
	for _, i := range s.options {
		value := strings.TrimSpace(cells[i])
		if value != "" && value != "Default Title" { // Shopify's value for a product without variants
			values = append(values, value)
		}
	}
	return values
}

// completeRow copies cells from the product's first row into the empty cells of a variant's row. If
// the layout uses the shop column names, completeRow also adds the option values to the title, and
// sets a default ID in record. That ID consists of the handle and the option values, so it stays
// the same when the price changes.
func (s *shopify) completeRow(cells []string, record map[string]any) {
	if s.continuesProduct(cells) {
		for _, i := range s.inherited {
			if cells[i] == "" {
				cells[i] = s.firstRow[i]
			}
		}
		if s.layout.attributes[s.handleColumn] == "id" { // give the variant its own ID
			cells[s.handleColumn] += ":" + strings.Join(s.optionValues(cells), ":")
		}
	} else {
		s.firstRow = slices.Clone(cells)
	}
	handle := strings.TrimSpace(cells[s.handleColumn])
	if !s.layout.usesShopNames || handle == "" || cells[s.titleColumn] == "" {
		return
	}

	values := s.optionValues(cells)
	if len(values) > 0 {
		cells[s.titleColumn] = strings.TrimSpace(cells[s.titleColumn]) + " (" + strings.Join(values, ", ") + ")"
	}
	id := strings.Join(append([]string{handle}, values...), ":")
	if len(id) > MaxIDBytes {
		id = hashID(id)
	}
	record["id"] = id
}
