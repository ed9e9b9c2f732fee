package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

func TestSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for id, body := range map[string]string{
		"bike":   `{"region":"mapo","title":"전기자전거를 팝니다"}`,
		"helmet": `{"region":"jung","title":"헬멧","body":"자전거\n탈 때"}`,
		"stand":  `{"region":"mapo","title":"자전 충전거치대"}`,
		"book":   `{"region":"guro","title":"동화\u110e\u1162\u11a8"}`, // decomposed 책
		"phone":  `{"region":"mapo","title":"❤️iPhone 아이폰15 Pro, USB-C"}`,
		"lamp":   `{"region":"Mapo","title":"Café lamps","body":"1,000 中古電気スタンド"}`,
	} {
		c.want("PUT /documents/"+id, body, 200, "")
	}
	for _, test := range [][2]string{
		{"자전거", "bike helmet"},
		{"헬멧,자전거!", "helmet"},
		{"책", "book"},
		{"\u1111\u1169\u11ab", "phone"}, // decomposed 폰
		{"ＩＰＨＯＮＥ 15", "phone"},
		{"phone", ""},
		{"usb-c", "phone"},
		{"c-usb", ""},
		{"(pro)(iphone)", "phone"},
		{"헬멧 팝니다", ""},
		{"자전거를", "bike"},
		{"\u110c\u1161\u110c\u1165\u11ab\u1100\u1165", "bike helmet"}, // decomposed 자전거
		{"CAFÉ", "lamp"},
		{"cafe", "lamp"},
		{"lamp", "lamp"},
		{"1,000", "lamp"},
		{"000,1", ""},
		{"lamps-1", ""}, // A phrase cannot continue from the title into the body.
		{"電気 スタ", "lamp"},
		{"mapo", ""},
		{"and or not", ""},
		{" ", "bike book helmet lamp phone stand"},
		{strings.Repeat("pro ", maxQueryWords), "phone"},
		{textOfSize(maxQueryBytes), ""},
	} {
		c.wantIDs("q="+url.QueryEscape(test[0]), test[1])
	}
	c.wantIDs("region=jung,guro,jung,nowhere", "book helmet")
	c.wantIDs("limit=1", "bike")
	c.wantIDs("region=Mapo", "lamp")
	c.wantIDs("region=map", "")
	c.wantIDs("region=jung&q="+url.QueryEscape("자전거"), "helmet")
}

func TestNumberIsItsOwnWord(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("PUT /documents/shoes", `{"region":"r","title":"러닝화 270mm"}`, 200, "")
	c.want("PUT /documents/card", `{"region":"r","title":"RTX3060 2700원, 12 mm"}`, 200, "")
	c.want("PUT /documents/phone", `{"region":"r","title":"갤럭시 노트5"}`, 200, "")
	c.want("PUT /documents/laptop", `{"region":"r","title":"노트북 i5"}`, 200, "")
	for q, want := range map[string]string{
		"러닝화 270": "shoes", "270MM": "shoes", "27": "", "3060": "card", "rtx3060": "card",
		"rtx2700": "", "12mm": "card", strings.Repeat("270mm ", maxQueryWords): "shoes",
		"노트5": "phone", "노트 5": "phone", "i5": "laptop", "i": "",
	} {
		c.wantIDs("q="+url.QueryEscape(q), want)
	}
}

func TestWordIsFoundByItsBeginning(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for id, listing := range map[string][2]string{
		"case":  {"Bookcase", "bookcase bookcase"},
		"book":  {"Box", strings.Repeat("old ", 1000) + "book"},
		"end":   {"Shelf", "and a bookend"},
		"note":  {"Notebook", ""},
		"phone": {"iPhone7 with USB cable", "6s 240 Größe"},
	} {
		d := document{ID: id, Title: listing[0], Body: listing[1], Region: "r"}
		c.want("PUT /documents/"+id, toJSON(t, d), 200, "")
	}
	for q, want := range map[string]string{
		"book": "book case end", "BOOKC": "case", "bookcases": "case", "boo": "case end book", "b": "",
		"shelf boo": "end", "iphone": "phone", "ip": "phone", "iphone7": "phone", "iphone8": "",
		"usb-ca": "phone", "usb-c": "", "us-cable": "", "6": "", "24": "", "grö": "phone",
	} {
		c.wantIDs("q="+url.QueryEscape(q), want)
	}
}

// Random inputs have found these cases. The IDs of replaced listings repeat.
func TestOverlappingWordsAndReplacedListings(t *testing.T) {
	for name, test := range map[string]struct{ listings, query, want string }{
		"one letter is no beginning":     {"1:a 2:aa", "a aa", ""},
		"a replaced listing counts once": {"1:a 2:a 1:a", "a", "1 2"},
		"an exact word comes first":      {"1:aa 2:aaa 1:aa 3:a", "aa", "1 2"},
		"a repeated bigram":              {"1:자자자자자자", "자자", "1"},
	} {
		x := emptyIndex()
		for listing := range strings.FieldsSeq(test.listings) {
			id, title, _ := strings.Cut(listing, ":")
			x.apply(change{ID: id, Document: &document{ID: id, Title: title}})
		}
		if got := strings.Join(findIDs(t, x, test.query), " "); got != test.want {
			t.Errorf("%s: %q finds %q, want %q", name, test.query, got, test.want)
		}

		for id := range x.listings {
			x.apply(change{ID: id})
		}
		if x.totalLength != 0 {
			t.Errorf("%s: the index without listings has the length %d, want 0", name, x.totalLength)
		}
	}
}

func emptyIndex() *index {
	x := newIndex()
	x.linkAll()
	return x
}

func queryOf(t rapid.TB, q string) query {
	terms, err := parseQuery(q)
	must(t, err)
	return query{terms: terms}
}

func findIDs(t rapid.TB, x *index, q string) (ids []string) {
	for _, h := range x.prepare(queryOf(t, q)).run(nil, 100) {
		ids = append(ids, h.Document.ID)
	}
	return ids
}

// indexTitles returns an index in which each title is also an ID.
func indexTitles(titles ...string) *index {
	x := emptyIndex()
	for _, title := range titles {
		x.apply(change{title, &document{ID: title, Title: title}})
	}
	return x
}

// Each spelling in a group finds the others.
func TestSpellingsFindEachOther(t *testing.T) {
	for _, group := range [][]string{
		{"전기밥솥", "전기 밥솥"}, {"맥북프로충전기", "맥북 프로 충전기"}, {"아기옷", "아기 옷"},
		{"iPhone8", "iphone 8"}, {"PS5", "ps 5", "PS-5"}, {"GalaxyS21", "galaxy s21"},
		{"아이폰SE2", "아이폰 se 2"}, {"MacBook", "mac book", "mac books"}, {"4K", "4 k"},
		{"cafe", "Café", "CAFE\u0301", "cafés"}, {"pho", "Phở"}, {"lodz", "Łódź"},
		{"tshirt", "T-shirt", "t shirt", "T-shirts", "tshirts"}, {"mens", "Men's", "men’s", "men"},
		{"bike", "Bikes", "bikes?"}, {"toy", "toys"}, {"TV", "TVs"}, {"bus", "buses"},
		{"box", "boxes"}, {"watch", "watches"}, {"dish", "dishes"}, {"dress", "dresses"},
		{"battery", "batteries"}, {"shelf", "shelves"}, {"knife", "knives"}, {"tomato", "tomatoes"},
	} {
		for _, q := range group {
			for _, spelling := range group {
				if title := "old " + spelling + " 팝니다"; findIDs(t, indexTitles(title), q) == nil {
					t.Errorf("%q does not find %q", q, title)
				}
			}
		}
	}
}

func TestSpellingsThatMustNotMatch(t *testing.T) {
	for q, titles := range map[string][]string{
		"bus": {"bucket"}, "bikes": {"biker"}, "notes": {"not"}, "dress": {"dres"}, "ps": {"p"},
		"24": {"240", "2.4", "2 4"}, "2 4": {"24"}, "6s": {"6", "6 silver"}, "6": {"6s", "iPhone6"},
		"iphone6s": {"iPhone6", "iPhone 6"}, "iphone 6": {"iPhone6s", "iPhone 6s"}, "3ds": {"3D"},
		"iphone 1": {"iPhone11"}, "iphonexs": {"iPhone X"}, "series-s": {"series"},
		"asus": {"as used"}, "tvs": {"T.V."}, "book": {"MacBook"}, "ab cd": {"a bcd"},
		"책상": {"책 상태", "동화책 상"}, "건조기": {"건조 기능"}, "자전거": {"의자 전거"},
	} {
		// The last title has the query's keys in another region, so that the index cannot decide.
		x := indexTitles(titles...)
		x.apply(change{"far", &document{ID: "far", Title: q + " abcd", Region: "far"}})
		if got := findIDs(t, x, q); !slices.Equal(got, []string{"far"}) {
			t.Errorf("%q finds %q, want only itself", q, got)
		}
		s := x.prepare(queryOf(t, q))
		for _, title := range titles {
			if _, isMatch := s.score(x.listings[title]); isMatch {
				t.Errorf("%q matches %q, but the index hides that", q, title)
			}
		}
	}
}

// The exact title is long, and the other one repeats its word, so BM25 alone would prefer that.
func TestExactSpellingRanksFirst(t *testing.T) {
	for _, pair := range [][2]string{
		{"전기밥솥", "전기 밥솥"}, {"iphone 8", "iPhone8"}, {"iphone8", "iPhone 8"},
		{"cafe", "café"}, {"café", "cafe"}, {"tshirt", "T-shirt"}, {"t-shirt", "tshirt"},
		{"mens", "men's"}, {"bikes", "bike"}, {"bike", "bikes"},
	} {
		want := []string{pair[0] + strings.Repeat(" old", 50), pair[1] + ", " + pair[1]}
		if got := findIDs(t, indexTitles(want...), pair[0]); !slices.Equal(got, want) {
			t.Errorf("%q finds %.20q, want %.20q", pair[0], got, want)
		}
	}
}

func TestOtherSpacingKeepsAParticle(t *testing.T) {
	const title = "쿠쿠전기 밥솥을 팝니다"
	if findIDs(t, indexTitles(title), "전기밥솥") == nil {
		t.Errorf("전기밥솥 does not find %q", title)
	}
}

// With fewer keys, a search would still be correct, but would read more listings.
func TestSearchReadsTheListingsOfItsRarestKey(t *testing.T) {
	x := emptyIndex()
	for id, title := range map[string]string{
		"anna:1": "Bookcase", "anna:2": "book box", "bo:1": "boot 270", "bo:2": "자전거 a", "bo:3": "전거 abc",
	} {
		x.apply(change{id, &document{ID: id, Title: title}})
	}
	for _, test := range []struct {
		q, seller string
		want      int
	}{
		{"", "", 5}, {"", "anna", 2}, {"boo", "", 3}, {"book", "", 2}, {"bookshelf", "", 2},
		{"boo 270", "", 1}, {"a", "", 1}, {"book case", "", 1}, {"books", "", 2}, {"boos", "", 0}, {"27", "", 0},
		{"전거", "", 2}, {"자전거", "", 1}, {"거", "", 2},
	} {
		q := queryOf(t, test.q)
		q.seller = test.seller
		if got := slices.Concat(x.prepare(q).candidates...); len(got) != test.want {
			t.Errorf("%q of %q reads %d listings, want %d", test.q, test.seller, len(got), test.want)
		}
	}
}

const syllables = `\p{Hangul}\p{Han}\p{Hiragana}\p{Katakana}ー`

var (
	wordPattern   = regexp.MustCompile(`[` + syllables + `]+|([^\pZ\pP\pS\pC\x{FE0F}` + syllables + `]+)`)
	numberPattern = regexp.MustCompile(`\d\d+`)
)

// naiveWords returns the words of a text, with their accents.
func naiveWords(raw string) (words []string) {
	for _, match := range wordPattern.FindAllStringSubmatch(strings.ToLower(normalize(raw)), -1) {
		words = append(words, strings.Fields(numberPattern.ReplaceAllString(match[0], " $0 "))...)
	}
	return words
}

func TestSearchableMatchesPatterns(t *testing.T) {
	check := func(raw string) {
		want := text{gaps: "\x01"}
		for _, word := range naiveWords(raw) {
			plain, gap := strings.Map(removeAccent, word), "\x01"
			if isDigit(word, 0) && isDigit(want.letters, len(want.letters)-1) {
				want.letters += " "
				want.gaps += gap
			}
			if plain != word {
				gap = "\x02"
			}
			want.letters += plain
			want.gaps = (want.gaps + strings.Repeat("\x00", len(plain)))[:len(want.letters)] + gap
			want.words++
		}
		if got := searchable(raw); got != want {
			t.Fatalf("searchable(%q) = %#v, want %#v", raw, got, want)
		}
	}
	for r := range rune(0x20100) {
		check(string(r))
	}
	random, pieces := rand.New(rand.NewPCG(1, 2)), strings.Split("1|2|７|a|É|\u0301|책|ー|٣|-| |\xff", "|")
	for range 10_000 {
		var text string
		for range random.IntN(8) {
			text += pieces[random.IntN(len(pieces))]
		}
		check(text)
	}
}

func TestStartIndexesOnlyWhatRemains(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	running, started := emptyIndex(), newIndex()
	for n := range 500 {
		c := change{ID: fmt.Sprint("anna:", random.IntN(50))}
		if random.IntN(3) > 0 {
			c.Document = &document{ID: c.ID, Title: fmt.Sprint("책상 desk ", n), Region: fmt.Sprint(n % 3)}
		}
		running.apply(c)
		started.apply(c)
	}
	if len(started.listingsWith) > 0 {
		t.Error("the journal's records were indexed before linkAll")
	}
	started.linkAll()
	everyField := cmp.Exporter(func(reflect.Type) bool { return true })
	if diff := cmp.Diff(running, started, everyField); diff != "" {
		t.Errorf("the index (-while running +after a start):\n%s", diff)
	}
}

// A scan runs without the lock, so later writes must not change its result.
func TestScanIgnoresLaterWrites(t *testing.T) {
	x := emptyIndex()
	put := func(id string) { x.apply(change{id, &document{ID: id, Title: "desk"}}) }
	for _, id := range []string{"a", "b", "c"} {
		put(id)
	}
	prepared := x.prepare(queryOf(t, "desk"))
	want := toJSON(t, prepared.run(nil, 10))
	x.apply(change{ID: "c"})
	put("d")
	put("a")
	if got := toJSON(t, prepared.run(nil, 10)); got != want || strings.Count(got, "desk") != 3 {
		t.Errorf("the hits after the writes are %s, want %s", got, want)
	}
}

// naiveMatch tries each run of a title's words for one part of a query. The run can also be the
// part together with one of its neighbors.
func naiveMatch(title string, parts []string, i int) (isMatch, isExact bool) {
	plain := func(words []string, space string) string { // The space between digits always stays.
		text := strings.Map(removeAccent, strings.Join(words, " "))
		for range 2 {
			text = digitSpace.ReplaceAllString(text, "$1,$2")
		}
		return strings.ReplaceAll(text, " ", space)
	}
	spellings := func(part string) []string { return append(inflect(part), part) }
	typed, words := naiveWords(parts[i]), naiveWords(title)
	last := typed[len(typed)-1]
	isPrefix := len([]rune(last)) > 1 && !isDigit(last, 0)
	for start := range words {
		for end := start + 1; end <= len(words); end++ {
			run := words[start:end]
			isExact = isExact || slices.Equal(run, typed)
			isMatch = isMatch || isPrefix && strings.HasPrefix(plain(run, " "), plain(typed, " "))
			for _, spelling := range spellings(parts[i]) {
				space := ""
				if spelling != parts[i] && len(plain(naiveWords(spelling), "")) < 4 {
					space = " "
				}
				isMatch = isMatch || plain(run, space) == plain(naiveWords(spelling), space)
			}
			for second := max(i, 1); second <= i+1 && second < len(parts); second++ {
				for _, spelling := range spellings(parts[second]) {
					a, b := naiveWords(parts[second-1]), naiveWords(spelling)
					isNumber := digitSpace.MatchString(a[len(a)-1] + " " + b[0])
					isMatch = isMatch || !isNumber && plain(run, " ") == plain(a, " ")+plain(b, " ")
				}
			}
		}
	}
	return isMatch, isExact
}

var digitSpace = regexp.MustCompile(`(\d) (\d)`)

// The few letters give many words that share their keys, but not their spelling.
func TestLatinMatchesScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	anyWords := func(most int) (words []string) {
		for range 1 + random.IntN(most) {
			var word string
			for range 1 + random.IntN(3) {
				word += []string{"a", "a", "aa", "as", "s", "y", "ies", "1"}[random.IntN(8)]
			}
			words = append(words, word)
		}
		return words
	}
	for range 200 {
		parts := anyWords(3)
		parts = strings.Fields(strings.Replace(strings.Join(parts, " "), " ", "-", random.IntN(2)))
		x, want := emptyIndex(), map[string]int{} // the exact terms of each match
		for i := range 40 {
			id, title := fmt.Sprint(i%35), strings.Join(anyWords(4), " ")
			if i%2 == 0 { // The query with other spacing is much more likely to match.
				title = strings.NewReplacer(" ", "", "-", "").Replace(strings.Join(parts, ""))
				cut := random.IntN(len(title) + 1)
				title = title[:cut] + " " + title[cut:] + []string{"", "s", " a", "a"}[random.IntN(4)]
			}
			// Another accent before a gap in a part counts as other spacing, which naiveMatch ignores.
			if len(naiveWords(strings.Join(parts, " "))) == len(parts) && random.IntN(4) == 0 {
				title = strings.Replace(title, "a", "á", 1)
			}
			x.apply(change{ID: id, Document: &document{ID: id, Title: title}})
			want[id] = 0
			for i := range parts {
				isMatch, isExact := naiveMatch(title, parts, i)
				if !isMatch {
					delete(want, id)
					break
				}
				if isExact {
					want[id]++
				}
			}
		}

		got := findIDs(t, x, strings.Join(parts, " "))
		for id, l := range x.listings {
			if _, isMatch := want[id]; isMatch != slices.Contains(got, id) {
				t.Fatalf("%q finds %q = %t, want %t", parts, l.Title, !isMatch, isMatch)
			}
		}
		isSorted := slices.IsSortedFunc(got, func(a, b string) int { return want[b] - want[a] })
		if !isSorted || len(got) != len(want) {
			t.Fatalf("%q finds %q, want each once, by their exact terms %v", parts, got, want)
		}
	}
}

func TestSeller(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	for id, title := range map[string]string{
		"anna:1": "bike", "anna:2:x": "desk", "anna:3": "desk", "ann:1": "bike", "anna": "anna",
	} {
		c.want("PUT /documents/"+id, `{"title":"`+title+`","region":"r"}`, 200, "")
	}
	c.want("PUT /documents/bo:1", `{"title":"lamp","region":"r","seller":"anna"}`, 400, "colon")
	c.want("PUT /documents/bo:1", `{"title":"lamp","region":"r","seller":"bo"}`, 200, "")
	stop()
	editFile(t, "journal", func(text string) string {
		if strings.Contains(text, "seller") {
			t.Errorf("the journal has a field that older versions reject:\n%s", text)
		}
		return text
	})
	c, _ = start(t)
	c.want("GET /documents/bo:1", "", 200, `"seller":"bo"`)
	c.want("GET /documents/anna", "", 200, `"region":"r","version"`)
	c.want("GET /search?q=desk", "", 200, `"seller":"anna"`)
	c.wantIDs("seller=anna", "anna:1 anna:2:x anna:3")
	c.wantIDs("seller=anna&q=bike", "anna:1")
	c.wantIDs("seller=anna&q=lamp", "")
	c.wantIDs("seller=anna&region=other", "")
	c.wantIDs("seller=an", "")
}

func TestSizesAndShapes(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for id, title := range map[string]string{
		"corner": "원목 ㄱ자 책상", "chair": "의자 책상", "sofa": "ㄷ형소파", "table": "식탁 120*60*72cm",
		"shelf": "선반 W80*D30", "screen": `27" 모니터`, "laptop": "15.6”노트북", "frame": `액자 8*10"`,
	} {
		c.want("PUT /documents/"+id, toJSON(t, document{ID: id, Title: title, Region: "r"}), 200, "")
	}
	for q, want := range map[string]string{
		"ㄱ자 책상": "corner", "ㄷ자 책상": "", "ㄷ형": "sofa", "120*60": "table", "120＊60*72cm": "table",
		"60*120": "", "w80*d30": "shelf", `27"`: "screen", "27” 모니터": "screen", `32"`: "",
		`15.6"노트북`: "laptop", `8*10"`: "frame",
	} {
		c.wantIDs("q="+url.QueryEscape(q), want)
	}
	for _, q := range []string{
		`"red bike"`, `"bike 27"`, `"27"`, `27""`, `27"|32"`, `-27"`, "bike*", "bi*ke", "12*", "*60",
		"120*60*", "-120*60", "-red", "-ㄱ자", "ㄱ자*", "ㅈㅈ자", "ㄱ 자", "ㄱ자 책ㅅ",
	} {
		c.want("GET /search?q="+url.QueryEscape(q), "", 400, "query-invalid")
	}
}

// The exception for sizes and shapes must not touch a query that is valid without it.
func TestPlainQueryNeedsNoException(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := strings.Split(`1 27 w cm 자 형 책 ㄱ * " ” | - ( ) , . OR`, " ")
	pieces = append(pieces, " ")
	for range 20_000 {
		var q string
		for range 1 + random.IntN(6) {
			q += pieces[random.IntN(len(pieces))]
		}
		parts := queryPart.FindAllString(q, -1)
		if slices.ContainsFunc(parts, unsupported.MatchString) {
			continue
		}
		parts = slices.DeleteFunc(parts, func(part string) bool { return naiveWords(part) == nil })
		want := termsOf(parts)
		if len(parts) == 0 && strings.TrimSpace(q) != "" {
			want = []term{nil}
		}
		if got, err := parseQuery(q); !reflect.DeepEqual(got, want) {
			t.Fatalf("parseQuery(%q) = %v, %v; want %v", q, got, err, want)
		}
	}
}

func TestQueryWithoutAWordFindsNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("PUT /documents/a", `{"title":"bike ??? 🚲 <>","region":"r"}`, 200, "")
	for q, want := range map[string]string{"???": "", "🚲": "", "<>": "", " ": "a", "bike?": "a"} {
		c.wantIDs("q="+url.QueryEscape(q), want)
		c.wantIDs("sort=newest&region=r&q="+url.QueryEscape(q), want)
	}
}

func TestRegionsWithListings(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("GET /regions", "", 200, `{"items":[]}`)
	for _, id := range []string{"c", "a", "b"} {
		c.want("PUT /documents/"+id, `{"title":"bike","region":"`+id+`"}`, 200, "")
	}
	c.want("DELETE /documents/b", "", 204, "")
	c.want("GET /regions", "", 200, `{"items":["a","c"]}`)
	c.with("X-User", "kim").want("GET /regions", "", 403, "scope-missing")
}

func TestNewestFirst(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	for _, id := range []string{"b", "d", "a", "c", "d"} {
		c.want("PUT /documents/"+id, `{"title":"bike","region":"`+id+`"}`, 200, "")
	}
	c.wantIDs("sort=newest", "d c a b")
	stop()
	c, _ = start(t)
	c.wantIDs("sort=newest&q=bike&limit=3", "d c a")
	c.wantIDs("sort=relevance", "a b c d")
}

func TestRejections(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for _, q := range []string{
		"a OR b", "a|b", "a,-b", "－a", `"a b"`, "“a”", "a*", "ㅈㅈㄱ", "자전ㄱ", "a\xff",
		"a -(b c)", "(-a)", "NOT(a)", "(a)OR(b)",
		strings.Repeat("a ", maxQueryWords+1), textOfSize(maxQueryBytes + 1), "a AND b",
	} {
		c.want("GET /search?q="+url.QueryEscape(q), "", 400, "query-invalid")
	}
	c.want("GET /search?sort=cheapest", "", 400, "query-invalid")
	c.want("PUT /documents/a", `{"title":"a"}`, 400, "document-invalid")
	c.want("PUT /documents/%ff", `{"title":"a","region":"r"}`, 400, "document-invalid")
	c.want("PUT /documents/a", `{"title":"a","region":"r","lat":1}`, 400, "json-unknown-field")
	c.with("Idempotency-Key", "k").want("DELETE /documents/a", "", 400, "request-invalid")
	c.with("X-User", "kim").want("PUT /documents/a", "{}", 403, "scope-missing")
	c.with("X-User", "kim").want("DELETE /documents/a", "", 403, "scope-missing")
	c.with("X-User", "").want("GET /search", "", 401, "unauthenticated")
	c.with("X-User", "").want("GET /documents/a", "", 401, "unauthenticated")
	c.with("X-User", "").want("DELETE /documents/a", "", 401, "unauthenticated")
	c.with("X-User", "Admin").want("DELETE /documents/a", "", 403, "scope-missing")
	c.with("Idempotency-Key", "k").want("PUT /documents/a", "{}", 400, "request-invalid")
	c.want("GET /search?limit=0", "", 400, "query-invalid")
	c.want("GET /search?limit=101", "", 400, "query-invalid")
	c.want("GET /search?unknown=1", "", 400, "query-invalid")
	c.with("X-User", "kim").wantIDs("", "")
}

func TestFieldLimits(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for _, test := range []struct {
		field          string
		valid, invalid any
	}{
		{"id", "a", "b"},
		{"title", " A ", " "},
		{"title", "a b", "a\nb"},
		{"title", textOfSize(500), textOfSize(501)},
		{"body", "a\r\n\tb", "a\x00b"},
		{"body", textOfSize(20_000), textOfSize(20_001)},
		{"region", "a b", "a,b"},
		{"region", textOfSize(100), textOfSize(101)},
		{"price", 0, -1},
		{"price", int64(maxPrice), int64(maxPrice + 1)},
	} {
		fields := map[string]any{"title": "desk", "region": "mapo"}
		fields[test.field] = test.valid
		c.want("PUT /documents/a", toJSON(t, fields), 200, "")
		fields[test.field] = test.invalid
		c.want("PUT /documents/a", toJSON(t, fields), 400, "document-invalid")
		c.want("GET /documents/a", "", 200, `"`+test.field+`":`+toJSON(t, test.valid))
	}

	longest := "/documents/" + textOfSize(128)
	c.want("PUT "+longest, `{"title":"a","region":"r"}`, 200, "")
	c.want("PUT "+longest+"a", `{"title":"a","region":"r"}`, 400, "document-invalid")
	c.want("DELETE "+longest, "", 204, "")
	c.want("DELETE "+longest+"a", "", 400, "document-invalid")
}

// TestChangesAreVisible repeats the same searches after each change, and again after a restart.
func TestChangesAreVisible(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	for _, test := range []struct {
		request, body       string
		wantStatus          int
		wantOak, wantInMapo string
	}{
		{"PUT /documents/a", `{"title":"desk","body":"oak","region":"mapo"}`, 200, "a", "a"},
		{"PUT /documents/b", `{"title":"oak","body":"desk","region":"mapo"}`, 200, "b a", "b a"},
		{"PUT /documents/a", `{"title":"desk","body":"oak","region":"mapo"}`, 200, "b a", "a b"},
		{"PUT /documents/a", `{"title":"desk","body":"oak","region":"jung"}`, 200, "b a", "b"},
		{"PUT /documents/a", `{"title":"desk","region":"jung"}`, 200, "b", "b"},
		{"DELETE /documents/B", "", 204, "b", "b"},
		{"DELETE /documents/b", "", 204, "", ""},
		{"DELETE /documents/b", "", 204, "", ""},
		{"PUT /documents/b", `{"title":"oak","body":"desk","region":"mapo"}`, 200, "b", "b"},
	} {
		c.want(test.request, test.body, test.wantStatus, "")
		c.with("X-User", "kim").want("DELETE /documents/a", "", 403, "scope-missing")
		c.with("X-User", "kim").want("GET /documents/a", "", 200, `"id":"a"`)
		c.wantIDs("q=oak", test.wantOak)
		c.wantIDs("region=mapo&sort=newest", test.wantInMapo)
		stop()
		c, stop = start(t)
		c.wantIDs("q=oak", test.wantOak)
		c.wantIDs("region=mapo&sort=newest", test.wantInMapo)
		if t.Failed() {
			t.Fatalf("the last change was %s %s", test.request, test.body)
		}
	}
}

// TestManyListings has one large region and many small ones. The best matches are far apart, so a
// search must rank all of its candidates.
func TestManyListings(t *testing.T) {
	t.Chdir(t.TempDir())
	var records []byte
	var ids []string
	for n := range 10_500 {
		d := document{ID: fmt.Sprintf("%05d", n), Title: "desk", Body: fmt.Sprint(n), Region: "mapo"}
		if n%5200 == 0 {
			d.Body = "desk"
		}
		if n%35 == 10 {
			d.Region = d.ID
		}
		records = append(records, journal.Line([]byte(toJSON(t, change{ID: d.ID, Document: &d})))...)
		ids = append(ids, d.ID)
	}
	must(t, os.MkdirAll(defaultDir, 0o700))
	must(t, os.WriteFile(filepath.Join(defaultDir, "journal"), records, 0o600))

	c, stop := start(t)
	c.want("DELETE /documents/00500", "", 204, "")
	c.want("PUT /documents/00001", `{"title":"chair","region":"mapo"}`, 200, "")
	c.want("PUT /documents/new", `{"title":"chair","region":"jung"}`, 200, "")
	check := func() {
		c.wantIDs("q=desk&limit=4", "00000 05200 10400 00002")
		c.wantIDs("sort=newest&limit=4", "new 00001 10499 10498")
		c.wantIDs("q=chair", "00001 new")
		c.wantIDs("q=500", "")
		c.wantIDs("", strings.Join(ids[:20], " "))
		c.wantIDs("limit=100", strings.Join(ids[:100], " "))
		for n := 2; n < len(ids); n += 499 {
			c.wantIDs(fmt.Sprint("q=desk+", n), ids[n])
			c.want("GET /documents/"+ids[n], "", 200, ids[n])
		}
	}
	check()
	stop()
	c, _ = start(t)
	check()
}

// A testService has the directory whose gate its responses pass.
type testService struct {
	*service
	dir *journal.Dir
}

func openService(t *testing.T, path string) testService {
	x, dir := newIndex(), openDir(t, path)
	j, err := journal.Open(dir, "journal", x.apply)
	must(t, err)
	x.linkAll()
	return testService{&service{UserHeader: "X-User", Admin: "admin", index: x, journal: j}, dir}
}

// TestConcurrentWrites reopens the journal without a shutdown, as after a crash.
func TestConcurrentWrites(t *testing.T) {
	dir := t.TempDir()
	s := openService(t, dir)
	var clients sync.WaitGroup
	for n := range 30 {
		clients.Go(func() {
			callDirectly(t, s, fmt.Sprint("PUT /documents/", n%15), `{"title":"desk","region":"mapo"}`)
			callDirectly(t, s, "GET /search?q=desk", "")
			callDirectly(t, s, "GET /documents/0", "")
		})
	}
	clients.Wait()
	var before, after struct{ Items []hit }
	const search = "GET /search?q=desk&sort=newest"
	must(t, json.NewDecoder(callDirectly(t, s, search, "").Body).Decode(&before))
	s = openService(t, dir)
	must(t, json.NewDecoder(callDirectly(t, s, search, "").Body).Decode(&after))
	if len(before.Items) != 15 || toJSON(t, before) != toJSON(t, after) {
		t.Errorf("want the same 15 hits after a restart:\n%s\n%s", toJSON(t, before), toJSON(t, after))
	}
}

func TestFailedWriteIsInvisible(t *testing.T) {
	s := openService(t, t.TempDir())
	const body = `{"title":"desk","region":"mapo"}`
	callDirectly(t, s, "PUT /documents/a", body)
	s.journal.Close()
	for _, test := range []struct {
		request, body string
		want          int
	}{
		{"PUT /documents/b", body, 503},
		{"GET /documents/b", "", 503},
		{"DELETE /documents/a", "", 503},
		{"GET /search", "", 503},
	} {
		if got := callDirectly(t, s, test.request, test.body); got.Code != test.want {
			t.Errorf("%s = %d %s, want %d", test.request, got.Code, got.Body, test.want)
		}
	}
}

// hasSyllables reports whether a title has a word, perhaps with spaces. Next to such a space, a part
// of one of the title's words needs two syllables.
func hasSyllables(title, word string) bool {
	pattern := regexp.MustCompile(`^` + strings.Join(strings.Split(word, ""), " *"))
	title = " " + title + " "
	for start := range title {
		pieces := strings.Fields(pattern.FindString(title[start:]))
		end := start + len(pattern.FindString(title[start:]))
		fits := func(piece string, next byte) bool { return next == ' ' || len(piece) > len("책") }
		if len(pieces) == 1 ||
			len(pieces) > 1 && fits(pieces[0], title[start-1]) && fits(pieces[len(pieces)-1], title[end]) {
			return true
		}
	}
	return false
}

// The four syllables give many listings that have a query's bigrams, but not its word.
func TestIndexMatchesScan(t *testing.T) {
	anyRune, anyRegion := rapid.RuneFrom([]rune("자전거책 ")), rapid.SampledFrom([]string{"a", "b", "c"})
	rapid.Check(t, func(t *rapid.T) {
		x := emptyIndex()
		var newestFirst []document
		remove := func(t *rapid.T) (id string) {
			id = fmt.Sprint(rapid.IntRange(0, 20).Draw(t, "id"))
			newestFirst = slices.DeleteFunc(newestFirst, func(d document) bool { return d.ID == id })
			return id
		}
		t.Repeat(map[string]func(*rapid.T){
			"delete": func(t *rapid.T) { x.apply(change{ID: remove(t)}) },
			"put": func(t *rapid.T) {
				d := document{ID: remove(t), Region: anyRegion.Draw(t, "region")}
				d.Title = rapid.StringOfN(anyRune, 6, 12, -1).Draw(t, "title")
				x.apply(change{ID: d.ID, Document: &d})
				newestFirst = slices.Insert(newestFirst, 0, d)
			},
			"": func(t *rapid.T) {
				words := strings.Fields(rapid.StringOfN(anyRune, 0, 4, -1).Draw(t, "query"))
				regions := rapid.SliceOfNDistinct(anyRegion, 0, 2, rapid.ID).Draw(t, "regions")
				var want []string
				for _, d := range newestFirst {
					isMissing := func(word string) bool { return !hasSyllables(d.Title, word) }
					isInRegions := len(regions) == 0 || slices.Contains(regions, d.Region)
					if isInRegions && !slices.ContainsFunc(words, isMissing) {
						want = append(want, d.ID)
					}
				}
				check := func(order string, limit int, options ...cmp.Option) {
					var got []string
					for _, hit := range x.prepare(query{termsOf(words), regions, "", order}).run(nil, limit) {
						got = append(got, hit.Document.ID)
					}
					if diff := cmp.Diff(want[:min(limit, len(want))], got, options...); diff != "" {
						t.Fatalf("the hits by %s (-want +got):\n%s", order, diff)
					}
				}
				check("newest", rapid.IntRange(1, 5).Draw(t, "limit"))
				check("relevance", 100, cmpopts.SortSlices(strings.Compare))
			},
		})

		for id := range x.listings {
			x.apply(change{ID: id})
		}
		if len(x.regions) != 0 || len(x.listingsWith) != 0 || x.totalLength != 0 {
			t.Errorf("the index without listings is %+v, want it empty", x)
		}
	})
}

func TestScore(t *testing.T) {
	x := emptyIndex()
	x.apply(change{"a", &document{ID: "a", Region: "mapo", Title: "desk"}})
	x.apply(change{"b", &document{ID: "b", Region: "jung", Title: "old red chair"}})
	// One of two listings has the term. It counts twice there, in a text of half the average length.
	// The bonus for an exact word is the limit of that.
	want := math.Log(2)*2*2.2/(2+1.2*(0.25+0.75*0.5)) + math.Log(2)*2.2
	if got := x.prepare(queryOf(t, "desk")).run(nil, 1)[0].Score; math.Abs(got-want) > 1e-9 {
		t.Errorf("the score is %v, want %v", got, want)
	}
}

func TestLongListingMatchesToItsEnd(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	const words = "b c d e f g h i j k l m n o p q"
	body := strings.Repeat("a ", 9000) + words
	c.want("PUT /documents/a", `{"title":"a","region":"r","body":"`+body+`"}`, 200, "")
	c.wantIDs("q="+url.QueryEscape(words), "a")
}

func TestOnlyTheSameUserWaitsForASearch(t *testing.T) {
	s := &service{index: emptyIndex()}
	for range maxUserScans {
		release, err := s.turns.Acquire(t.Context(), "eve", maxUserScans)
		must(t, err)
		defer release()
	}
	ctx, leave := context.WithCancel(t.Context())
	leave()
	r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/search", nil)
	must(t, s.search(httptest.NewRecorder(), r, "kim"))
	if got := s.index.scans.Load(); got != 0 {
		t.Errorf("%d scans are running after the search, want 0", got)
	}
	if err := s.search(httptest.NewRecorder(), r, "eve"); !strings.HasPrefix(fmt.Sprint(err), "499") {
		t.Errorf("an abandoned search that must wait = %v, want a 499", err)
	}
}

// TestPages compares the pages with one long search. Where a cursor survives writes, it also
// changes listings between the pages, including the one at the cursor.
func TestPages(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := &service{index: emptyIndex()}
	put := func(id string) {
		d := document{ID: id, Title: "desk" + strings.Repeat(" old", random.IntN(4))}
		d.Region = fmt.Sprint(random.IntN(3))
		s.index.apply(change{ID: id, Document: &d})
	}
	for _, test := range []struct {
		words, regions []string
		order          string
		hasWrites      bool
	}{
		{[]string{"desk"}, nil, "relevance", false},
		{[]string{"old"}, []string{"0", "1"}, "newest", true},
		{nil, nil, "newest", true},
		{nil, nil, "relevance", true},
	} {
		for n := range 200 {
			put(fmt.Sprint("책 ", n))
		}
		q := query{termsOf(test.words), test.regions, "", test.order}
		var got, want []string
		for _, h := range s.index.prepare(q).run(nil, 1000) {
			want = append(want, h.Document.ID)
		}
		changed := map[string]bool{}
		for next, hasNext := "", true; hasNext && len(got) < 1000; {
			limit := 1 + random.IntN(9)
			target := "/search?" + url.Values{
				"q": test.words, "region": {strings.Join(test.regions, ",")}, "sort": {test.order},
				"limit": {fmt.Sprint(limit)}, "cursor": {next},
			}.Encode()
			w := httptest.NewRecorder()
			must(t, s.search(w, httptest.NewRequest("GET", target, nil), "kim"))
			var page hitPage
			must(t, json.Unmarshal(w.Body.Bytes(), &page))
			next, hasNext = page.Next, page.Next != ""
			for _, h := range page.Items {
				got = append(got, h.Document.ID)
			}
			if test.hasWrites {
				deleted, replaced := got[len(got)-1], fmt.Sprint("책 ", random.IntN(250))
				s.index.apply(change{ID: deleted})
				put(replaced)
				changed[replaced] = true
			}
		}
		isChanged := func(id string) bool { return changed[id] }
		got, want = slices.DeleteFunc(got, isChanged), slices.DeleteFunc(want, isChanged)
		if !slices.Equal(got, want) || len(want) < 50 {
			t.Errorf("the pages of %v have %q, want %q", test, got, want)
		}
	}
}

type hitPage struct {
	Items []hit
	Next  string
}

func TestLongListingsContinueOnTheNextPage(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	long := toJSON(t, document{Title: "a", Region: "r", Body: strings.Repeat("<", 20_000)})
	for i := range 6 { // JSON needs six bytes for each "<", so four fit.
		c.want(fmt.Sprint("PUT /documents/", i), long, 200, "")
	}
	var first hitPage
	must(t, json.Unmarshal(c.want("GET /search", "", 200, ""), &first))
	c.wantIDs("", "0 1 2 3")
	c.wantIDs("cursor="+first.Next, "4 5")
}

func TestEditNeedsTheCurrentVersion(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	const put = "PUT /documents/anna:1"
	get := func() (d document) {
		must(t, json.Unmarshal(c.want("GET /documents/anna:1", "", 200, ""), &d))
		return d
	}
	c.want(put, `{"title":"bike","region":"r"}`, 200, "")
	seen := map[string]bool{}
	for _, edit := range []func(*document){
		func(d *document) { d.Title = "bik" },
		func(d *document) { d.Body = "e" },
		func(d *document) { d.Region = "s" },
		func(d *document) { d.Price = new(int64(5)) },
	} {
		edited, outdated := get(), get()
		edit(&edited)
		outdated.Body = "from another form"
		c.want(put, toJSON(t, edited), 200, "")
		c.want(put, toJSON(t, edited), 200, "") // a retry
		c.want(put, toJSON(t, outdated), 409, "listing-changed")
		seen[edited.Version] = true
	}
	last := get()
	if len(seen) != 4 || seen[last.Version] || last.Body != "e" {
		t.Errorf("the versions were %v before %+v, want a new one for each edit", seen, last)
	}

	stop()
	c, _ = start(t)
	c.want("GET /search", "", 200, last.Version)
	c.want("DELETE /documents/anna:1", "", 204, "")
	c.want(put, toJSON(t, last), 404, "unknown")
}

func TestQuota(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	put := func(target string, size, status int) {
		t.Helper()
		listing := document{Title: "a", Body: textOfSize(size - 1), Region: "r"}
		c.want("PUT /documents/"+target, toJSON(t, listing), status, "")
	}
	put("anna:1?quota=2000", 1488, 200)
	put("anna:2?quota=2000", minQuotaBytes+1, 409)
	put("anna:2?quota=1999", 10, 409)
	put("anna:2?quota=2000", 10, 200)
	put("bo:1?quota=2000", 2000, 200)
	put("anna:3", 5000, 200)
	put("anna:4?quota=-1", 10, 400)

	stop() // A seller who is above the quota keeps their listings, and can edit or shorten them.
	c, _ = start(t)
	c.wantIDs("seller=anna", "anna:1 anna:2 anna:3")
	put("anna:3?quota=2000", 5001, 409)
	put("anna:3?quota=2000", 5000, 200)
	put("anna:3?quota=2000", 4000, 200)
	c.want("DELETE /documents/anna:3", "", 204, "")
	put("anna:4?quota=2000", 10, 409)
	c.want("DELETE /documents/anna:1", "", 204, "")
	put("anna:4?quota=2000", 1488, 200)
}

func TestCursors(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	for _, id := range []string{"a", "b", "c"} {
		c.want("PUT /documents/"+id, `{"title":"bike","region":"mapo"}`, 200, "")
	}
	next := func(query string) string {
		var page struct{ Next string }
		must(t, json.Unmarshal(c.want("GET /search?"+query, "", 200, ""), &page))
		return page.Next
	}
	if got := next("limit=3"); got != "" {
		t.Errorf("a full last page has the cursor %q, want none", got)
	}
	best, newest := next("q=bike&limit=1"), next("sort=newest&limit=1")
	for _, query := range []string{
		"cursor=x", "cursor=e30", "cursor=%ff", "q=bike&cursor=" + best[:20], "cursor=" + newest,
		"q=desk&cursor=" + best, "q=bike&region=mapo&cursor=" + best, "q=bike&seller=a&cursor=" + best,
	} {
		c.want("GET /search?"+query, "", 400, "cursor-invalid")
	}

	stop()
	c, _ = start(t)
	c.wantIDs("q=bike&cursor="+best, "b c")
	c.want("DELETE /documents/c", "", 204, "")
	c.want("GET /search?q=bike&cursor="+best, "", 410, "cursor-forgotten")
	c.wantIDs("sort=newest&cursor="+newest, "b a")
}

func TestRestart(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	c.want("PUT /documents/a", `{"title":"desk","region":"mapo","price":0}`, 200, "")
	c.want("PUT /documents/b", `{"title":"desk","region":"mapo"}`, 200, "")
	stop()

	c, stop = start(t)
	c.want("DELETE /documents/b", "", 204, "")
	stop()

	c, stop = start(t)
	c.wantIDs("q=desk", "a")
	c.want("GET /documents/a", "", 200, `"price":0`)
	c.want("GET /documents/b", "", 404, "unknown")
	stop()

	newer := journal.Line([]byte(`{"id":"a","sold":true}`)) // from a newer version
	editFile(t, "journal", func(string) string { return string(newer) })
	wantFailedStart(t, `unknown field "sold"`)
}

func TestSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t, "DATA_DIR=other", "ADMIN=kim", "USER_HEADER=X-Login")
	c = c.with("Host", "shop.example")
	const body = `{"title":"desk","region":"mapo"}`
	c.with("X-User", "kim").want("PUT /documents/a", body, 401, "unauthenticated")
	c.with("X-Login", "admin").want("PUT /documents/a", body, 403, "scope-missing")
	c.with("X-Login", "kim").want("PUT /documents/a", body, 200, "")
	c.with("X-Login", "kim").wantIDs("", "a")
	c.with("X-User", "kim").want("GET /search", "", 401, "unauthenticated")

	c, _ = start(t, "USER_HEADER=")
	c.want("GET /search", "", 401, "data/search/access-key")
}

// testEnv returns an environment with a free port and the given settings, such as ADMIN=kim.
func testEnv(settings ...string) func(string) string {
	env := map[string]string{"PORT": "0", "USER_HEADER": "X-User"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		env[name] = value
	}
	return func(name string) string { return env[name] }
}

// An addrWriter receives the service's log, and passes on the address that it listens on.
type addrWriter chan string

func (w addrWriter) Write(line []byte) (int, error) {
	var record struct{ Addr string }
	err := json.Unmarshal(line, &record)
	if record.Addr != "" {
		w <- record.Addr
	}
	return len(line), err
}

type client struct {
	t      *testing.T
	url    string
	header http.Header
}

// start runs the service in the current directory, and returns a client for the user admin.
func start(t *testing.T, settings ...string) (c client, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	listening := make(addrWriter, 1)
	done := make(chan error, 1)
	log := slog.New(slog.NewJSONHandler(io.MultiWriter(t.Output(), listening), nil))
	go func() { done <- run(ctx, testEnv(settings...), log) }()
	stop = sync.OnceFunc(func() {
		cancel()
		must(t, <-done)
	})
	select {
	case err := <-done:
		t.Fatal(err)
	case addr := <-listening:
		c = client{t, "http://" + addr, http.Header{"Content-Type": {"application/json"}}}
	}
	t.Cleanup(stop)
	return c.with("X-User", "admin"), stop
}

func wantFailedStart(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, testEnv(), testLog(t))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

func (c client) with(header, value string) client {
	c.header = c.header.Clone()
	c.header.Set(header, value)
	return c
}

// want sends a request, checks the response's status and a part of its body, and returns the body.
func (c client) want(request, body string, status int, part string) []byte {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	must(c.t, err)
	r.Header = c.header
	r.Host = c.header.Get("Host")
	response, err := http.DefaultClient.Do(r)
	must(c.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(c.t, err)
	if response.StatusCode != status || !strings.Contains(string(got), part) {
		c.t.Errorf("%s %.80q = %d %.500s, want %d %s",
			request, body, response.StatusCode, got, status, part)
	}
	return got
}

// wantIDs checks the IDs that a search returns, which are separated by spaces in want.
func (c client) wantIDs(query, want string) {
	c.t.Helper()
	var result struct{ Items []hit }
	must(c.t, json.Unmarshal(c.want("GET /search?"+query, "", 200, `"items":[`), &result))
	var ids []string
	for _, item := range result.Items {
		ids = append(ids, item.Document.ID)
	}
	if got := strings.Join(ids, " "); got != want {
		c.t.Errorf("GET /search?%s found %q, want %q", query, got, want)
	}
}

func editFile(t *testing.T, name string, edit func(string) string) {
	t.Helper()
	path := filepath.Join(defaultDir, name)
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(edit(string(content))), 0o600))
}

// textOfSize returns a string with the given number of bytes, but fewer characters.
func textOfSize(size int) string { return "책" + strings.Repeat("a", size-len("책")) }

// callDirectly sends a request as admin to a service that has no server.
func callDirectly(t *testing.T, s testService, request, body string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-User", "admin")
	response := httptest.NewRecorder()
	serve.Wrap(testLog(t), s.dir, serve.Handler(openapi, maxBodyBytes, s.routes())).ServeHTTP(response, r)
	return response
}

func toJSON(t *testing.T, value any) string {
	data, err := json.Marshal(value)
	must(t, err)
	return string(data)
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

// openDir takes no lock, so a test can open the directory again, as after a crash.
func openDir(t *testing.T, path string) *journal.Dir {
	dir := journal.NewDir(path, testLog(t))
	t.Cleanup(dir.Close)
	return dir
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
