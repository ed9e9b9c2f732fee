package service

import (
	"net/url"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"

	"dongne/full/search/api"
	"dongne/full/search/segment"
)

// Each want field lists the IDs of the expected hits. "a > b" means that a ranks before b. "a?" is
// a guess, and "a-word" is a guess that lacks that query word.

// testSyntax covers "Query syntax" in docs/search.md, and the edge cases of searches.
func testSyntax(s *subject) {
	s.load(
		titled("plain", "자전거 팝니다"),
		titled("object", "자전거를 찾아요"),
		titled("subject", "자전거가 남아요"),
		titled("electric", "전기자전거 배터리"),
		titled("helmet", "자전거 헬멧"),
		titled("parts", "자전거 부품"),
		titled("folding", "접이식 자전거"),
		titled("reversed", "자전거 접이식"),
		titled("scooter", "킥보드 헬멧"),
		titled("dictionary", "한자 자전"),
		titled("cat", "고양이 사료"),
		titled("monitor", "ＬＧ 27인치 모니터"),
		titled("decomposed", "\u110e\u1162\u11a8\u1109\u1161\u11bc"), // 책상
		titled("operator", "now OR never"),
		`{"id":"body","title":"원목 선반","body":"서랍장 포함, 직거래만","region":"r1"}`,
	)
	const bicycles = "plain object subject electric helmet parts folding reversed"
	s.check([]searchCase{
		{q: "자전거", want: bicycles},
		{q: "자전거가", want: "subject > plain object electric helmet parts folding reversed"},
		{q: "ㅈㅈㄱ", want: bicycles},
		{q: "자전ㄱ", want: bicycles},
		{q: "자전거 헬멧", want: "helmet > scooter-자전거"},
		{q: "헬멧 OR 사료", want: "helmet scooter cat"},
		{q: "자전거 -부품", want: "plain object subject electric helmet folding reversed"},
		{q: "헬멧 -자전거", want: "scooter"},
		{q: `"접이식 자전거"`, want: "folding"},
		{q: `"자전거 접이식"`, want: "reversed"},
		{q: `접이식 -"접이식 자전거"`, want: "reversed"},
		{q: "자전*", want: "plain object subject helmet parts folding reversed dictionary"},
		{q: "(자전거 OR 킥보드) 헬멧", want: "helmet scooter"},
		{q: "헬멧 -(자전거 OR 부품)", want: "scooter"},
		{q: "자전거", params: "match=words", want: "plain helmet parts folding reversed"},

		{q: "서랍장", want: "body"},
		{q: "선반 서랍장", want: "body"},
		{q: `"서랍장 포함"`, want: "body"},
		{q: `"선반 서랍장"`, want: ""}, // a phrase does not continue from the title into the body
		{q: "lg", want: "monitor"},
		{q: "책상", want: "decomposed"},
		{q: `27"`, want: "monitor"},
		{q: "*모니터*", want: "monitor"},
		{q: `("킥보드`, want: "scooter"},
		{q: "킥보드 -", want: "scooter"},
		{q: "OR", want: "operator"},
		{q: "ㅈ", want: ""},
		{q: "냉장고", want: ""},
		{q: "자전거", params: "region=empty", want: ""},
	}...)

	for _, q := range []string{"!!!", strings.Repeat("가 ", 33), strings.Repeat("a", 2001)} {
		s.search(q, "").Want(400).WantText(`"detail":"q: column`)
	}
}

// testParticles checks that the last syllable of a query word is treated as a Korean particle only
// if the words in the listings support that reading. For example, 자전거도 finds 자전거 (bicycle), but 고양이
// (cat) does not find 고양 (a town).
func testParticles(s *subject) {
	s.load(
		titled("a", "자전거가 남아요"), titled("b", "자전거 팝니다"), titled("c", "자전거를 팝니다"),
		titled("d", "자전거 헬멧"), titled("cat", "고양이 사료"), titled("cats", "고양이를 찾아요"),
		titled("town1", "고양 화정"), titled("town2", "고양 일산"), titled("town3", "고양 행신"),
		titled("blanket", "전기요"),
		titled("kettle", "전기 포트"), titled("grill", "전기 그릴"), titled("cooker", "전기 밥솥"),
	)
	s.check([]searchCase{
		{q: "자전거도", want: "a b c d"},
		{q: "자전거가 팝니다", want: "b c > a-팝니다 d-팝니다"},
		{q: "자전거가 -헬멧", want: "a > b c"},
		{q: `"자전거가"`, want: "a"},
		{q: "고양이", want: "cat cats"},
		{q: "전기요", want: "blanket"},
		{q: "의자가", want: ""},
	}...)
}

// testJoinedWords checks that a query for a compound word also finds listings that write it as
// separate words. That must work even if the compound already has enough hits.
func testJoinedWords(s *subject) {
	bicycles, bicycleIDs := copies(25, "bicycle", "자전거")
	consoles, consoleIDs := copies(25, "console", "닌텐도스위치")
	s.load(slices.Concat(bicycles, consoles, []string{
		titled("latin", "nintendo switch"), titled("hangul", "닌텐도 스위치"),
		titled("clubs", "골프 채 세트"), titled("noise", "자전 거 팝니다"),
	})...)
	s.check([]searchCase{
		{q: "닌텐도스위치", want: "latin hangul" + consoleIDs},
		{q: "골프채", want: "clubs"},
		{q: "자전거", want: bicycleIDs}, // 거 is too rare to be a word
	}...)
}

// testMissingSpaces checks that a query without spaces finds the listings of the spaced query,
// however many sellers left out the same spaces.
func testMissingSpaces(s *subject) {
	phones, phoneIDs := copies(25, "phone", "갤럭시노트5골드")
	tablets, tabletIDs := copies(25, "tablet", "아이패드")
	s.load(slices.Concat(phones, tablets, []string{
		titled("two", "갤럭시노트5 64g 골드"), titled("three", "골드 노트5 삼성 갤럭시"),
		titled("black", "갤럭시노트5 블랙"), titled("pad", "아이 방수 패드"), titled("baby", "아기 겨울 옷"),
	})...)
	s.check([]searchCase{
		{q: "갤럭시노트5골드", want: phoneIDs + " > two? three?"},
		{q: "노트5골드", params: "sort=newest", want: phoneIDs + " > two? three?"},
		{q: "노트5골드 -블랙", want: phoneIDs},
		{q: "아기옷", want: "baby"},
		{q: "아이패드", want: tabletIDs},
	}...)
}

// testRareSpellings checks that one listing with the typed word does not hide the usual word.
func testRareSpellings(s *subject) {
	makeup, makeupIDs := copies(8, "makeup", "파운데이션")
	coffee, coffeeIDs := copies(8, "coffee", "에스프레소")
	cars, carIDs := copies(11, "car", "duster")
	boxes, _ := copies(8, "box", "아이스박스")
	s.load(slices.Concat(makeup, coffee, cars, boxes, []string{
		titled("a", "화운데이션"), titled("b", "액스프레소"), titled("c", "dust"), titled("d", "아이스크림"),
	})...)
	s.check([]searchCase{
		{q: "화운데이션", want: "a >" + makeupIDs},
		{q: "파운데이션", want: "a" + makeupIDs},
		{q: "액스프레소", want: "b >" + guessed(coffeeIDs)},
		{q: "에스프레소", want: coffeeIDs},
		{q: "dust", want: "c >" + guessed(carIDs)},
		{q: "아이스크림", want: "d"},
	}...)
}

// testCorrections covers "Typos and corrections" in docs/search.md.
func testCorrections(s *subject) {
	chairs, chairIDs := copies(3, "chair", "사무용 의자")
	strollers, strollerIDs := copies(50, "stroller", "유모차")
	enough, enoughIDs := copies(20, "enough", "유머차")
	few, fewIDs := copies(19, "few", "유모챠")
	s.load(slices.Concat(chairs, strollers, enough, few, []string{
		titled("rare", "사무옹 책상"),
		titled("phone", "아이폰 케이스"), titled("charger", "iPhone 충전기"),
		titled("golf", "골프 아이언"), titled("computer", "아이맥"),
		titled("s24", "갤럭시 s24"), titled("s23", "갤럭시 s23"),
		titled("joined", "접이식자전거"), titled("spaced", "접이식 자전거"),
		titled("apart", "자전거 가벼운 접이식"),
		titled("tent2", "캠핑 텐트 소형"), titled("tent4", "캠핑 텐트 대형"), titled("house", "텐트 대형"),
		titled("vest", "등산조끼"), titled("fish", "조기 두름"),
		titled("book", "책 열 권"), titled("model", "모델 rk 키보드"), titled("go", "가 보세요"),
	})...)
	s.check([]searchCase{
		// First, the query is read as if it had been typed with the wrong keyboard layout, Korean
		// or Latin. For example, the keys dkdlvhs produce 아이폰.
		{q: "dkdlvhs", want: "phone charger", corrected: true},
		{q: "ㅑㅔㅙㅜㄷ", want: "phone charger", corrected: true},
		{q: "whRl", want: "vest", corrected: true},
		{q: "whrl", want: "fish", corrected: true},
		{q: "dkdlvhszpdltm", want: "phone", corrected: true},
		{q: "dkdlvhs 충전기", want: "charger > phone-충전기", corrected: true},
		{q: "cor", want: "book rare", corrected: true},
		{q: "Wkwjsrj", want: "joined spaced apart", corrected: true},
		{q: "WKWJSRJ", want: "joined spaced apart", corrected: true},
		{q: "wkwjsr", want: "joined spaced apart", corrected: true},
		{q: "rk", want: "model"},
		{q: "sodwkdrh", want: ""},
		{q: `"dkdlvhs"`, want: ""},

		// Next, words are split and the last syllable is completed.
		{q: "접이식자전거", want: "joined spaced > apart?"},
		{q: "자저", want: "spaced apart"},

		// Next, words that differ by one letter are tried. A different syllable or digit is not a
		// typo.
		{q: "자젼거", want: "joined spaced apart", corrected: true},
		{q: "사무옹", want: "rare >" + guessed(chairIDs)},
		{q: "사무용", want: chairIDs},
		{q: "사무옹", params: "region=r0&sort=newest", want: "rare >" + guessed(chairIDs)},
		{q: "아이폰 캐이스", want: "phone", corrected: true},
		{q: "아이폰", want: "phone > charger"},
		{q: "s24", want: "s24"},
		{q: "유모챠", want: fewIDs + " >" + strollerIDs},
		{q: "유머차", want: enoughIDs},

		// Finally, listings that lack a word are included.
		{q: "캠핑 텐트 대형", want: "tent4 > tent2-대형 house-캠핑"},
		{q: "캠핑 소형 급처", want: "tent2-급처"},
		{q: "갤럭시 s24", want: "s24"},

		// A query with an operator is broadened only if nothing matches.
		{q: `"사무옹"`, want: "rare"},
		{q: "사무옹 -텐트", want: "rare"},
		{q: "사무옹 OR 골프", want: "rare golf"},
		{q: `"캠핑 텐트" 대형`, want: "tent4"},
		{q: "자젼거 -가벼운", want: "joined spaced", corrected: true},
		{q: "사무옹", params: "match=words", want: "rare"},
	}...)
}

// testGuesses checks that guesses come after the actual matches, in every sort order and with every
// page size. It also checks that totals and facets do not count guesses.
func testGuesses(s *subject) {
	priced := func(id, region, title string, price int64) string {
		return bulkLine(api.Document{ID: id, Region: region, Title: title, Price: &price})
	}
	s.load(
		priced("t1", "r0", "oak table", 100), priced("t2", "r0", "pine table", 200),
		priced("c1", "r1", "usb cable", 10), priced("c2", "r1", "lan cable", 20),
		priced("c3", "r1", "red cable", 150), priced("c4", "r0", "long cable", 300),
		priced("c5", "r1", "flat cable", 400), priced("chair", "r1", "oak chair", 5),
		titled("cake", "수제 딸기 치즈케익 한 판 예약 받아요"), titled("case", "안경 케이스"),
	)
	for _, c := range []struct{ q, sort, want string }{
		{"table", "cheapest", "t1 t2 c1? c2? c3? c4? c5?"},
		{"table", "dearest", "t2 t1 c5? c4? c3? c2? c1?"},
	} {
		want := outcome{
			Hits:   strings.Fields(c.want),
			Total:  2,
			Facets: map[string][]segment.Facet{"region": {{Value: "r0", Count: 2}}},
		}
		for pageSize := 1; pageSize <= len(want.Hits); pageSize++ {
			got := s.readAll(c.q, "facet=region&sort="+c.sort, pageSize)
			if diff := cmp.Diff(want, got); diff != "" {
				s.t.Errorf("q=%s&sort=%s&limit=%d (-want +got):\n%s", c.q, c.sort, pageSize, diff)
			}
		}
	}
	s.check([]searchCase{
		{q: "table", want: "t1 t2 > c1? c2? c3? c4? c5?"},
		{q: "table", params: "sort=newest", want: "t1 t2 > c1? c2? c3? c4? c5?"},
		{q: "table", params: "region=r1", want: "c1 c2 c3 c5", corrected: true},
		{q: "oak pine table", params: "sort=dearest", want: "t2-oak > t1-pine"},
		{q: "케이크", want: "cake > case?", corrected: true},
	}...)

	s.load(priced("all", "r0", "oak pine table", 1))
	s.check(searchCase{q: "oak pine table", params: "sort=dearest", want: "all > t2-oak > t1-pine"})
}

// testVariants covers accents, plurals, compounds and kana. An exact match ranks first, and none of
// these matches is a correction.
func testVariants(s *subject) {
	s.load(
		titled("umlaut", "Kühlschrank"), titled("digraph", "Kuehlschrank"), titled("bare", "Kuhlschrank"),
		titled("ball", "Fußball"), titled("shirt", "Áo thun"), titled("city", "Łódź"),
		titled("sister", "søster"), titled("sheets", "sábanas"),
		titled("bag", "leather bag"), titled("bags", "leather bags"), titled("handbag", "red handbag"),
		titled("cabbage", "cabbage"), titled("boxes", "boxes"), titled("cell", "battery"),
		titled("bike", "Fahrrad"), titled("bikes", "Fahrräder"),
		titled("child", "Kinderfahrrad"), titled("helmet", "Fahrradhelm"),
		titled("ring", "Goldring"), titled("spring", "spring"),
		titled("hiragana", "りんご"), titled("katakana", "リンゴ"), titled("juice", "青りんごジュース"),
	)
	s.check([]searchCase{
		{q: "kühlschrank", want: "umlaut > digraph bare"},
		{q: "kuehlschrank", want: "digraph > umlaut bare"},
		{q: "kuhlschrank", want: "bare > umlaut digraph"},
		{q: "kühl*", want: "umlaut digraph bare"},
		{q: "kühlschrank", params: "match=words", want: "umlaut"},
		{q: "fussball", want: "ball"},
		{q: "ao thun", want: "shirt"},
		{q: "lodz", want: "city"},
		{q: "soster", want: "sister"},
		{q: "sabana", want: "sheets"},
		{q: "bags", want: "bags > bag > handbag"},
		{q: "leather -bag", want: ""},
		{q: "box", want: "boxes"},
		{q: "batteries", want: "cell"},
		{q: "fahrrad", want: "bike > bikes > child helmet"},
		{q: "schrank", want: "umlaut digraph bare"},
		{q: "ring", want: "ring"},
		{q: "リンゴ", want: "katakana > hiragana > juice"},
		{q: "りんご", want: "hiragana > katakana juice"},
	}...)
}

// testLoanwords covers "Korean loanwords" in docs/search.md. The common spelling 케이크 has so many
// hits that typo correction does not run. The rare spelling 케익 can therefore be found only as a
// loanword variant.
func testLoanwords(s *subject) {
	cakes, cakeIDs := copies(25, "cake", "케이크")
	s.load(append(cakes,
		titled("rare", "케익"), titled("sofa", "가죽 쇼파"), titled("chocolate", "초콜렛"),
		titled("dog", "개 목줄"), titled("crab", "게 통발"),
	)...)
	s.check([]searchCase{
		{q: "케이크", want: "rare" + cakeIDs},
		{q: "케익", want: "rare >" + cakeIDs},
		{q: `"케이크"`, want: cakeIDs},
		{q: "가죽 소파", want: "sofa"},
		{q: "초콜릿", want: "chocolate", corrected: true},
		{q: "개", want: "dog"},
	}...)
}

func testSynonyms(s *subject) {
	s.load(
		titled("hangul", "아이폰 충전기"), titled("latin", "iPhone 충전기"), titled("slang", "사과폰 충전기"),
		titled("ring", "악세사리 반지"), titled("chain", "액세서리 목걸이"),
		titled("console", "nintendo switch"), titled("carrot", "당근 인형"),
	)
	s.Get("/synonyms").Want(200).WantText(`{"groups":[]}`)
	s.check([]searchCase{
		{q: "아이폰", want: "hangul > latin"},
		{q: "iphone", want: "latin > hangul"},
		{q: `"iphone"`, want: "latin"},
		{q: "악세사리", want: "ring > chain"},
		{q: "닌텐도스위치", want: "console"},
		{q: "사과폰", want: "slang"},
	}...)

	s.Put("/synonyms", `{"groups":[["아이폰","사과폰"]]}`).Want(204)
	s.Put("/synonyms", `{"groups":[["두 단어","단어"]]}`).WantProblem(400, "synonyms-invalid")
	s.Get("/synonyms").Want(200).WantText(`{"groups":[["아이폰","사과폰"]]}`)
	s.check([]searchCase{
		{q: "사과폰", want: "slang > hangul"},
		{q: "아이폰", want: "hangul > latin slang"},
	}...)

	// A request replaces the custom groups, and keeps the built-in ones.
	s.Put("/synonyms", `{"groups":[["당근","캐럿"]]}`).Want(204)
	s.check([]searchCase{
		{q: "캐럿", want: "carrot"},
		{q: "아이폰", want: "hangul > latin"},
	}...)
}

func testPlaceNames(s *subject) {
	s.Put("/regions", `{"items":[
		{"id":"r0","name":"역삼1동","parent":"서울특별시 강남구","lon":127.0,"lat":37},
		{"id":"r1","name":"역삼2동","parent":"서울특별시 강남구","lon":127.1,"lat":37},
		{"id":"r2","name":"삼성동","parent":"서울특별시 강남구","lon":127.2,"lat":37},
		{"id":"r3","name":"삼성동","parent":"대전광역시 동구","lon":127.3,"lat":37},
		{"id":"r4","name":"전동","parent":"전주시","lon":127.4,"lat":37},
		{"id":"r5","name":"Harlem","parent":"New York","lon":127.5,"lat":37}]}`).Want(204)
	s.load(
		located("a", "r0", "자전거"), located("b", "r1", "접이식 자전거"),
		located("c", "r2", "자전거 역삼동 직거래"), located("d", "r3", "자전거"),
		located("e", "r4", "어린이 킥보드"), located("f", "r0", "전동 킥보드"), located("g", "r2", "전동 킥보드"),
		located("h", "r5", "bike"), located("i", "r5", "old bike"), located("j", "r0", "new bike"),
	)
	s.check([]searchCase{
		{q: "역삼동 자전거", want: "a b", places: []string{"역삼동"}},
		{q: "자전거 역삼2동", want: "b", places: []string{"역삼2동"}},
		{q: "역삼동 자젼거", want: "a b", places: []string{"역삼동"}, corrected: true},
		{q: "역삼동 자전거", params: "region=r1,r3", want: "b", places: []string{"역삼동"}},
		{q: "삼성동 자전거", want: "c d", places: []string{"삼성동"}},
		{q: "강남구 삼성동 자전거", want: "c", places: []string{"강남구", "삼성동"}},
		{q: "전동 킥보드 역삼동", want: "f", places: []string{"역삼동"}},
		{q: "harlem bike", want: "h i", places: []string{"harlem"}},
		{q: "전동 킥보드", want: "f g"},
		{q: "new bike", want: "j"},
		{q: `"역삼동" 자전거`, want: "c"},
		{q: "역삼동", want: "c"},
	}...)
	if page := s.page("역삼동 자전거", ""); page.Total != 0 {
		s.t.Errorf("without count=true, the response has the total %d", page.Total)
	}
}

func testSuggestions(s *subject) {
	s.load(
		titled("a", "자전거"), titled("b", "자전거 헬멧"), titled("c", "자전거 자전거 펌프"),
		titled("d", "자전거를 찾아요"), titled("e", "자전거도로 지도"), titled("f", "전기자전거"),
		titled("g", "iPhone"), titled("h", "iphone 케이스"), titled("i", "iPad"),
	)
	s.page("", "") // waits for the write, because /suggest has no min_position
	const bicycle = `{"value":"자전거","count":3}`
	for query, want := range map[string]string{
		"q=자전":                         bicycle + `,{"value":"자전거도로","count":1}`,
		"q=자전ㄱ&limit=1":                bicycle,
		"q=" + url.QueryEscape("중고 헬"): `{"value":"헬멧","count":1}`,
		"q=IP":                         `{"value":"iphone","count":2},{"value":"ipad","count":1}`,
		"q=냉장":                         "",
	} {
		s.Get("/suggest?" + query).Want(200).WantText(`{"items":[` + want + `]`)
	}
}

func testHighlights(s *subject) {
	s.load(
		`{"id":"a","title":"삼천리 접이식자전거 팝니다","body":"이 자전거를 <b>싸게</b>","region":"r0"}`,
		titled("b", "새 iPhone 충전기"),
	)
	bicycle := map[string][]string{
		"title": {"삼천리 ", "접이식자전거", " 팝니다"},
		"body":  {"이 ", "자전거를", " <b>싸게</b>"},
	}
	phone := map[string][]string{"title": {"새 ", "iPhone", " 충전기"}}
	for q, want := range map[string]map[string][]string{
		"자전ㄱ":         bicycle,
		"자젼거":         {"title": {"삼천리 접이식", "자전거", " 팝니다"}, "body": bicycle["body"]},
		"아이폰":         phone,
		"dkdlvhs":     phone,
		"iphone -케이스": phone,
	} {
		items := s.page(q, "highlight=true").Items
		if len(items) != 1 {
			s.t.Fatalf("%s finds %d listings, want 1", q, len(items))
		}
		if diff := cmp.Diff(want, items[0].Highlights); diff != "" {
			s.t.Errorf("highlights of %s (-want +got):\n%s", q, diff)
		}
	}
}
