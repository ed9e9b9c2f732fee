package main

import (
	_ "embed"
	"math/rand/v2"
	"strings"
)

const (
	titlesPerProduct = 50
	maxSyntheticHits = 100
)

//go:embed meaning.txt
var productsText string

// product is an entry of meaning.txt.
type product struct {
	spellings   []string
	accessoryOf string // the product that this one is an accessory for, if any
	queries     []productQuery
}

// productQuery is a query for a product. A title of that product is fully relevant only if it
// contains the required text, ignoring spaces.
type productQuery struct{ text, required string }

// splitList returns the elements of a list without their surrounding spaces.
func splitList(list, separator string) (elements []string) {
	for element := range strings.SplitSeq(list, separator) {
		elements = append(elements, strings.TrimSpace(element))
	}
	return elements
}

// parseProducts parses meaning.txt, whose first lines describe its format.
func parseProducts(text string) (products []product) {
	for line := range strings.Lines(text) {
		switch line[0] {
		case '#', '\n': // a comment or a blank line
		case '\t': // the last product's queries: "query:required | query | ..."
			last := &products[len(products)-1]
			for _, entry := range splitList(line, "|") {
				query, required, _ := strings.Cut(entry, ":")
				last.queries = append(last.queries, productQuery{query, required})
			}
		default: // a product: "name = spelling | spelling > the product that it is an accessory for"
			names, accessoryOf, _ := strings.Cut(line, ">")
			name, alternatives, _ := strings.Cut(names, "=")
			spellings := append([]string{strings.TrimSpace(name)}, splitList(alternatives, "|")...)
			products = append(products, product{
				spellings:   spellings,
				accessoryOf: strings.TrimSpace(accessoryOf),
			})
		}
	}
	return products
}

// generateCollection returns synthetic Korean titles and queries, with missing spaces, typos, and
// brand names in two scripts.
func generateCollection(seed uint64) *collection {
	prefixes := []string{"", "", "급처", "새상품", "미개봉", "[무료배송]", "S급", "★★", "거의 새것"}
	suffixes := []string{"", "팝니다", "판매합니다", "싸게 드려요", "상태 좋아요", "010-****-1234", "🔥🔥",
		"2개 일괄", "직거래만", "네고 가능"}
	random := rand.New(rand.NewPCG(seed, 11))
	pick := func(list []string) string { return list[random.IntN(len(list))] }
	products := parseProducts(productsText)
	c := &collection{language: korean, maxHits: maxSyntheticHits}
	for range titlesPerProduct {
		for _, p := range products {
			name := pick(p.spellings)
			title := pick(prefixes) + " " + name + " " + pick(suffixes)
			c.titles = append(c.titles, strings.Join(strings.Fields(title), " "))
		}
	}
	for i, p := range products {
		for _, q := range p.queries {
			grades := map[int]grade{}
			for number, title := range c.titles {
				// The titles were generated for each product in turn.
				titleProduct := number % len(products)
				if titleProduct == i && strings.Contains(strings.ReplaceAll(title, " ", ""), q.required) {
					grades[number] = directMatch
				} else if titleProduct == i || products[titleProduct].accessoryOf == p.spellings[0] {
					grades[number] = related
				}
			}
			c.queries = append(c.queries, judgedQuery{text: q.text, grades: grades})
		}
	}
	return c
}
