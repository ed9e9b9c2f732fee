package interpret_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/interpret"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

// vocabulary is a naive interpret.Vocabulary for titles of about two words.
type vocabulary struct {
	counts    map[string]int64
	documents int64
}

func (v vocabulary) Documents() int64 { return v.documents }

func (v vocabulary) Frequency(p *text.Pattern) int64 {
	var sum int64
	for _, word := range v.Suggest(p, len(v.counts)) {
		sum += word.Count
	}
	return sum
}

func (v vocabulary) Suggest(p *text.Pattern, limit int) []segment.Facet {
	matches := map[string]int64{}
	for word, count := range v.counts {
		if p.Match([]byte(word)) != text.None {
			matches[word] = count
		}
	}
	return segment.SortedFacets(matches)[:min(limit, len(matches))]
}

func (v vocabulary) Scoring(q *query.Query) rank.Scoring {
	scoring := rank.Scoring{Documents: v.documents}
	scoring.Words[rank.Title] = 2 * v.documents
	for _, p := range q.Patterns {
		scoring.Frequencies = append(scoring.Frequencies, v.Frequency(p))
	}
	return scoring
}

// search runs a query on some titles, without an index and without the built-in synonyms. It
// returns the distinct titles that it finds, from best to worst. If a title lacks a query word, a
// minus sign and that word are appended, as in "kinder -fahrrad".
func search(t *testing.T, titles []string, typed string) []string {
	t.Helper()
	words := vocabulary{counts: map[string]int64{}, documents: int64(len(titles))}
	for _, title := range titles {
		for word := range strings.FieldsSeq(title) {
			words.counts[word]++
		}
	}
	index := interpret.Index{Words: words}
	run := func(q interpret.Query) (interpret.Result[[]string], error) {
		scorer := rank.New(q.Scoring)
		scores := map[string]int64{}
		var hits []string
		for _, title := range titles {
			matches, score, _ := scorer.Explain(q.Parsed, rank.Document{Title: title})
			if matches {
				hits = append(hits, title)
				scores[title] = score
			}
		}
		slices.SortFunc(hits, func(a, b string) int {
			return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b))
		})
		return interpret.Result[[]string]{Page: hits, Hits: len(hits)}, nil
	}
	results, err := interpret.FirstPage(index, interpret.Query{Text: typed, Match: text.Parts}, run)
	testcheck.NoError(t, err)
	var hits []string
	for _, result := range results {
		for _, title := range slices.Compact(result.Page) {
			lacks := result.Query.CompileLacks()(&segment.Document{Title: title})
			hits = append(hits, strings.Join(append([]string{title}, lacks...), " -"))
		}
	}
	return hits
}

// withUnrelated returns the given titles together with 80 unrelated ones.
func withUnrelated(titles ...string) []string {
	return append(slices.Repeat([]string{"원목 식탁"}, 80), titles...)
}

// repeated repeats a title so that a search for it has enough hits and is not widened.
func repeated(title string) []string { return slices.Repeat([]string{title}, 20) }

// wantHits checks that a search of the titles for the typed query finds the wanted hits, in order.
func wantHits(t *testing.T, titles []string, typed string, want ...string) {
	t.Helper()
	got := search(t, titles, typed)
	if !slices.Equal(got, want) {
		t.Errorf("%s finds %q, want %q", typed, got, want)
	}
}

func TestLoanwordSpellings(t *testing.T) {
	// Each pair has two spellings of the same word.
	const pairs = `케이크/케익 자켓/재킷 캐리어/케리어 쇼파/소파 초콜릿/초콜렛 초콜릿/초코렛 텔레비전/텔레비젼
		메트리스/매트리스 주스/쥬스 슈트/수트 브러시/브러쉬 셰이크/쉐이크 워크숍/워크샵 메시지/메세지
		리모컨/리모콘 디지털/디지탈 센터/센타 캐러멜/카라멜 선글라스/썬글라스 프라이팬/후라이팬 로봇/로보트
		도넛/도너츠 테이프/테잎 카펫/카페트 세트/셋트 러닝/런닝 플라스틱/프라스틱 캐비닛/캐비넷 어댑터/어뎁터
		파운데이션/화운데이션 피트니스/휘트니스 에어프라이어/에어후라이어`
	for pair := range strings.FieldsSeq(pairs) {
		a, b, _ := strings.Cut(pair, "/")
		for _, c := range [][2]string{{a, b}, {b, a}} {
			typed, other := c[0], c[1]
			// The typed spelling ranks first, even if it has the longer title.
			wantHits(t, withUnrelated(append(repeated(typed+" 팝니다"), other)...), typed, typed+" 팝니다", other)
			wantHits(t, withUnrelated(append(repeated(other), typed+" 팝니다")...), typed, typed+" 팝니다", other)
		}
	}
}

func TestDifferentWordsStayApart(t *testing.T) {
	// Each pair has two words that look similar, but have different meanings.
	const pairs = `개/게 모래/모레 결재/결제 재고/제고 팬/펜 커피/코피 카트/커트 마트/매트 마스크/머스크 바지/배지
		레인/라인 플러그/플래그 플레이/플라이 브러시/블러시 이슈/이수 사인/샤인 마크/막 세트/셋 밴드/반드시
		배트/베트남 화이트/파이트 화장품/파장품`
	for pair := range strings.FieldsSeq(pairs) {
		a, b, _ := strings.Cut(pair, "/")
		titles := withUnrelated(append(repeated(a), repeated(b)...)...)
		wantHits(t, titles, a, a)
		wantHits(t, titles, b, b)
	}
}

func TestSpellingsInContext(t *testing.T) {
	titles := withUnrelated(append(repeated("딸기 케이크"), "생일케익", "케익을 구워요", "케익상자", "상자", "딸기 케익")...)
	wantHits(t, titles, "케이크", "딸기 케이크", "딸기 케익", "생일케익", "케익상자", "케익을 구워요")
	wantHits(t, titles, "케이크를", "딸기 케이크", "딸기 케익", "생일케익", "케익상자", "케익을 구워요")
	wantHits(t, titles, "딸기 케이크", "딸기 케이크", "딸기 케익")
	wantHits(t, titles, `"케이크"`, "딸기 케이크")
	wantHits(t, titles, "케이크 -상자", "딸기 케이크")
	wantHits(t, withUnrelated(append(repeated("배트"), "야구베트", "베트남 커피")...), "배트", "배트", "야구베트")
}

func TestJoinedWordsBehaveLikeSeparateWords(t *testing.T) {
	for _, titles := range [][]string{
		{"아디다스 바지", "흰색 운동화", "새 운동화"},
		{"아디다스 바지"},
		{"여성운동화 팝니다"},
		{"아디다스 흰색 운동화", "아디다스 바지", "흰색 운동화", "새 운동화"},
		append(repeated("아디다스 운동화"), "운동화 흰색 아디다스"),
	} {
		want := search(t, withUnrelated(titles...), "아디다스 운동화")
		if len(want) == 0 {
			t.Errorf("the separate words find none of %q", titles)
		}
		wantHits(t, withUnrelated(titles...), "아디다스운동화", want...)
	}
	// 아이스크림 (ice cream) starts with 아이 (child), but must find nothing here.
	wantHits(t, withUnrelated("아이 장난감"), "아이스크림")
	wantHits(t, withUnrelated("접이식자전거", "접이식 자전거", "자전거 가벼운 접이식"), "접이식자전거",
		"접이식자전거", "접이식 자전거", "자전거 가벼운 접이식")
}

func TestKnownLatinWordsNeedAllPieces(t *testing.T) {
	others := append(repeated("toy car"), "pet bowl", "pet bed")
	wantHits(t, withUnrelated(append(others, "red carpet")...), "carpet", "red carpet")
	wantHits(t, withUnrelated("fahrrad blau", "fahrrad rot", "kinder", "kinder"), "kinderfahrrad",
		"kinder -fahrrad", "fahrrad blau -kinder", "fahrrad rot -kinder")
}
