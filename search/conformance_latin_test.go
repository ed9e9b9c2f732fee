package main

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
		{q: "schon", with: "match=words", want: "already"},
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
