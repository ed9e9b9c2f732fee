package service

import "fmt"

// Each want field lists the IDs of the expected hits. "a > b" means that a ranks before b.

// testSpellings covers the spellings in "Latin script and Japanese" in docs/search.md.
func testSpellings(s *subject) {
	s.Put("/regions", `{"items":[
		{"id":"r1","name":"Mitte","parent":"Berlin","lon":13.4,"lat":52.5},
		{"id":"r2","name":"Schöneberg","parent":"Berlin","lon":13.3,"lat":52.4}]}`).Want(204)
	s.load(
		titled("umlaut", "Kühlschrank weiß"), titled("digraph", "Kuehlschrank defekt"),
		titled("pretty", "Vase sehr schön"), titled("already", "schon verkauft"),
		titled("shirt", "Áo thun nam"), titled("juice", "りんごジュース"),
		located("near", "r2", "Sofa grau"), located("far", "r1", "Sofa blau"),
	)
	s.check([]searchCase{
		{q: "kühlschrank", want: "umlaut > digraph"},
		{q: "kuehlschrank", want: "digraph > umlaut"},
		{q: "kuhlschrank", want: "umlaut digraph"},
		{q: "weiss", want: "umlaut"},
		{q: "schön", want: "pretty > already"},
		{q: "ao thun", want: "shirt"},
		{q: "リンゴ", want: "juice"},
		{q: "ﾘﾝｺﾞ", want: "juice"},
		{q: "kuhls*", want: "umlaut digraph"},
		{q: `"schön"`, want: "pretty"},
		{q: "schon", params: "match=words", want: "already"},
		{q: "kuhlschrank -weiss", want: "digraph"},
		{q: `schön -"schon"`, want: "pretty"},
		{q: "schoneberg sofa", want: "near", places: []string{"schoneberg"}},
		{q: "schoeneberg sofa", want: "near", places: []string{"schoeneberg"}},
	}...)
	s.Get("/suggest?q=weis").Want(200).WantText(`{"items":[{"value":"weiß","count":1}]`)
}

// testPluralsAndCompounds covers the rest of "Latin script and Japanese" in docs/search.md.
func testPluralsAndCompounds(s *subject) {
	bags, bagIDs := copies(25, "bags", "Brown paper bags")
	s.load(append(bags,
		titled("bag", "Leather bag"),
		titled("bike", "Fahrrad 28 Zoll blau"), titled("bikes", "Zwei Fahrräder"),
		titled("child", "Kinderfahrrad"), titled("helmet", "Fahrradhelm"),
		titled("ring", "Silver ring"), titled("spring", "Spring jacket"),
	)...)
	s.check([]searchCase{
		{q: "bags", want: bagIDs + " > bag"},
		{q: "bag", want: "bag >" + bagIDs},
		{q: "fahrrad", want: "bike > bikes > child helmet"},
		{q: "fahrrad -helm", want: "bike > bikes > child"},
		{q: `"bag"`, want: "bag"},
		{q: "rings", want: "ring"},
	}...)
}

// testLongTitles checks that exact matches rank first in a shop where most titles are long.
func testLongTitles(s *subject) {
	const details = " for men and women, new with tags, brown or black, 40 x 30 cm, ships free today"
	sofas, _ := copies(10, "sofa", "Sofa"+details)
	s.load(append(sofas,
		titled("exact", "Leather wallet"+details),
		titled("plural", "Two wallets"),
	)...)
	s.check(searchCase{q: "wallet", want: "exact > plural"})
}

// testAccents checks that a word typed with accents does not find the same letters with different
// accents. Such a listing must not even be shown as a guess.
func testAccents(s *subject) {
	shoes, shoeIDs := copies(10, "shoes", "túi giày")
	s.load(append(shoes, titled("paper", "túi giấy"), titled("plain", "tui giay"))...)
	s.check([]searchCase{
		{q: "giấy", want: "paper > plain"},
		{q: "giấy", params: "sort=cheapest", want: "paper plain"},
		{q: "giấ*", want: "paper plain"},
		{q: "giay", want: "plain > paper" + shoeIDs},
		{q: "túi -giấy", want: shoeIDs},
		{q: "túi -giay", want: ""},
	}...)
}

func testHyphensAndApostrophes(s *subject) {
	s.load(
		titled("apostrophe", "Women’s coat"), titled("bare", "Womens coat"), titled("men", "Men's coat"),
		titled("bike", "Kids bike"), titled("range", "2-3 years"), titled("number", "23 years"),
		titled("one", "red T-shirt"), titled("two", "red T-shirts"), titled("word", "red tshirt"),
		titled("apart", "red shirt size T"),
	)
	s.check([]searchCase{
		{q: "women's", want: "apostrophe > bare"},
		{q: "women’s", want: "apostrophe > bare"},
		{q: "coat -women's", want: "men"},
		{q: `"women's"`, want: "apostrophe"},
		{q: "women's", params: "match=words", want: "apostrophe"},
		{q: "kid's bike", want: "bike"},
		{q: "kid's biek", want: "bike", corrected: true},
		{q: "t-shirts", want: "one two word"},
		{q: "t-shirt", want: "one two word"},
		{q: "red -t-shirts", want: "apart"},
		{q: "2-3", want: "range"},
	}...)
}

func testAttachedUnits(s *subject) {
	s.load(
		titled("unit", "아이패드 프로 12.9인치"), titled("bare", "아이패드 12.9 케이스"),
		titled("both", "패드프로12.9인치"), titled("longer", "112.9인치 12.95인치 129인치"),
		titled("apart", "12개 9인치 접시"), titled("cable", "USB-C타입 케이블"), titled("cord", "usb-cord"),
		titled("weight", "사과 1.5kg내외"), titled("coupon", "10,000원권 1+1행사"),
	)
	s.check([]searchCase{
		{q: "12.9", want: "unit bare both"},
		{q: "12.9*", want: "unit bare both longer"},
		{q: "12.9", params: "sort=cheapest", want: "unit bare both"},
		{q: "12.9인치", want: "unit both"},
		{q: "12.9 인치 -접시", want: "unit both"},
		{q: "인치 -12.9", want: "longer apart"},
		{q: `"12.9"`, want: "bare"},
		{q: "12.9", params: "match=words", want: "bare"},
		{q: "usb-c", want: "cable"},
		{q: "1.5kg", want: "weight"},
		{q: "10,000 1+1", want: "coupon"},
	}...)
}

// testRareUnits checks a unit that is rarer than 60 other words that start with its digit.
func testRareUnits(s *subject) {
	lines := []string{titled("mac", "맥북 에어 13.3인치"), titled("buds", "이어폰 블루투스5.3")}
	for i := range 120 {
		lines = append(lines, titled(fmt.Sprint(i), fmt.Sprintf("상품 3%c", '가'+i/2*28)))
	}
	// These words would need more clauses than a cluster allows.
	for i := range 300 {
		lines = append(lines, titled(fmt.Sprint("x", i), fmt.Sprintf("7%c 물건 %[1]c7", '가'+i*28)))
	}
	s.load(lines...)
	s.check([]searchCase{
		{q: "13.3", want: "mac"},
		{q: "5.3", want: "buds"},
		{q: "맥북 13.3", want: "mac"},
		{q: "맥북 -13.3", want: ""},
		{q: "7.7* 7-7* 7+7 7/7 7:7", want: ""},
	}...)
}

func testJoinedPrefixes(s *subject) {
	s.load(titled("a", "프린터 SL-M2030"), titled("b", "프린터 SLM2070"), titled("c", "프린터 M2030 SL"))
	s.check([]searchCase{
		{q: "sl-m20*", want: "a b"},
		{q: "sl-m20*", params: "match=words", want: "a"},
		{q: "sl_m20*", want: "a"},
		{q: "프린터 -sl-m20*", want: "c"},
		{q: "sl-m20", want: ""},
		{q: `"sl-m20*"`, want: ""},
	}...)
}

func testLongPlaceNames(s *subject) {
	s.Put("/regions", `{"items":[
		{"id":"r1","name":"la Sagrada Família","parent":"l'Eixample","lon":2.1,"lat":41},
		{"id":"r2","name":"Saint-Denis","lon":2.2,"lat":48},
		{"id":"r3","name":"Bình Thạnh","lon":106.7,"lat":10},
		{"id":"r4","name":"Bình Thành","lon":106.8,"lat":10}]}`).Want(204)
	s.load(
		located("a", "r1", "sofa"), located("b", "r2", "sofa"),
		located("c", "r3", "sofa"), located("d", "r4", "sofa"),
	)
	s.check([]searchCase{
		{q: "sofa sagrada familia", want: "a", places: []string{"sagrada familia"}},
		{q: "la Sagrada Família sofa", want: "a", places: []string{"la sagrada família"}},
		{q: "eixample sagrada familia sofa", want: "a", places: []string{"eixample", "sagrada familia"}},
		{q: "saint denis sofa", want: "b", places: []string{"saint denis"}},
		{q: "saint-denis sofa", want: "b", places: []string{"saint-denis"}},
		{q: "sofa bình thạnh", want: "c", places: []string{"bình thạnh"}},
		{q: "sofa binh thanh", want: "c d", places: []string{"binh thanh"}},
	}...)
}
