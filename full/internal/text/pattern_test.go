package text

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// keysLeadTo reports whether a dictionary lookup with the pattern's keys finds a word that has the
// given keys.
func keysLeadTo(p *Pattern, keys []uint32) bool {
	isMissing := func(key uint32) bool { return !slices.Contains(keys, key) }
	wordHasAll := func(set []uint32) bool { return len(set) > 0 && !slices.ContainsFunc(set, isMissing) }
	return p.Mode == Whole || slices.ContainsFunc(p.Keys(), wordHasAll)
}

func TestFind(t *testing.T) {
	for _, c := range []struct {
		query string
		mode  Mode
		word  string
		want  string
	}{
		{query: "자전거", mode: Parts, word: "전기자전거를", want: "자전거"},
		{query: "ㅈㅈㄱ", mode: Parts, word: "자전거를", want: "자전거"},
		{query: "자전거에서", mode: Parts, word: "자전거도", want: "자전거"},
		{query: "자ㅈ", mode: Prefix, word: "자전거", want: "자전"},
		{query: "자잔거", mode: Similar, word: "자전거를", want: "자전거"},
		{query: "자전거", mode: Whole, word: "자전거", want: "자전거"},
		{query: "phone", mode: Parts, word: "갤럭시phone14", want: "phone"},
		{query: "헬멧", mode: Parts, word: "자전거", want: ""},
	} {
		if _, start, end := Compile(c.query, c.mode).Find([]byte(c.word)); c.word[start:end] != c.want {
			t.Errorf("Compile(%q, %d).Find(%q) is %q, want %q", c.query, c.mode, c.word, c.word[start:end], c.want)
		}
	}
}

func TestMatch(t *testing.T) {
	for _, c := range []struct {
		query string
		mode  Mode
		wants map[string]Class // maps each word to the expected class of its match
	}{
		{"자전거", Whole, map[string]Class{"자전거": Exact, "자전거를": None, "전기자전거": None}},
		// A word matches with another particle, such as 를, and inside a longer word.
		{"자전거", Parts, map[string]Class{
			"자전거": Exact, "자전거를": Inflected, "자전거에서는": Inflected, "자전거도로": Part, "전기자전거": Part,
			"자전차": None, "자전": None,
		}},
		{"자전거를", Parts, map[string]Class{
			"자전거를": Exact, "자전거": Inflected, "자전거가": Inflected, "전기자전거": Part, "자전": None,
		}},
		// These nouns end in a syllable that looks like a particle, which must not be removed.
		{"고양이", Parts, map[string]Class{"고양이": Exact, "고양이는": Inflected, "고양": None, "고양시": None}},
		{"마을", Parts, map[string]Class{"마을": Exact, "마": None, "마트": None, "새마을": Part}},
		{"새마을", Parts, map[string]Class{"새마": None, "새마을에": Inflected}},
		{"바나나", Parts, map[string]Class{"바나": None, "바나나가": Inflected, "바나나를": Inflected, "바나나은": Part}},
		{"제주도", Parts, map[string]Class{"제주": None, "제주도에서": Inflected}},
		// After a single syllable, only an unambiguous particle counts.
		{"사", Parts, map[string]Class{"사과": Part, "사는": Inflected, "회사": Part}},
		{"지", Parts, map[string]Class{"지도": Part, "지를": Inflected}},
		{"집을", Parts, map[string]Class{"집": None}},
		{"책", Parts, map[string]Class{"책을": Inflected, "공책": Part, "책상": Part}},
		// A match cannot start or end inside a number, or inside a short Latin word.
		{"14", Parts, map[string]Class{"아이폰14": Part, "2014": None, "14인치": Part, "145": None, "a14b": Part}},
		{"phone", Parts, map[string]Class{
			"iphone": None, "phone을": Inflected, "phone14": Part, "phones": Plural, "갤럭시phone": Part,
		}},
		{"아이폰14", Parts, map[string]Class{"아이폰14를": Inflected, "아이폰145": None, "아이폰14pro": Part}},
		// A consonant matches the syllables that start with it, unless it is the entire query.
		{"ㅈㅈㄱ", Parts, map[string]Class{"자전거": Inflected, "전기자전거": Part, "ㅈㅈㄱ": Exact, "자전": None, "전기": None}},
		{"ㄳㄱ", Parts, map[string]Class{"가습기": Inflected, "ㄳㄱ": Exact, "가습": None}},
		{"ㅋㅋ", Parts, map[string]Class{"ㅋㅋㅋ": Part, "쿠키": Inflected}},
		{"ㅋ", Parts, map[string]Class{"ㅋㅋㅋ": Part, "쿠키": None}},
		{"자전ㄱ", Parts, map[string]Class{"자전거": Inflected, "자전거를": Inflected, "전기자전거": Part, "자전": None}},
		{"자저", Parts, map[string]Class{"자전거": None}},
		{"👍", Parts, map[string]Class{"👍": Exact, "👍🏽": Part}},
		// In a prefix, further keystrokes can still change the last syllable.
		{"ㅈ", Prefix, map[string]Class{"자전거": Part, "가지": None}},
		{"자ㅈ", Prefix, map[string]Class{"자전거": Part, "자기": None}},
		{"자저", Prefix, map[string]Class{"자전거": Part, "자전": Inflected, "자자": None}},
		{"자전", Prefix, map[string]Class{"자전거": Part, "자전": Exact, "전기자전거": None}},
		{"갑", Prefix, map[string]Class{
			"가방": Inflected, "갑옷": Part, "값": Inflected, "갑바": Part, "각": None, "가구": None,
		}},
		{"갋", Prefix, map[string]Class{"갈비": Inflected, "갈매기": None}},
		{"닭", Prefix, map[string]Class{"닭갈비": Part, "달걀": Inflected, "달리기": None}},
		{"고", Prefix, map[string]Class{"과일": Part, "고양이": Part, "괴물": Part, "가방": None, "교복": None}},
		{"아이폰1", Prefix, map[string]Class{"아이폰14": Part, "아이폰": None}},
		{"ip", Prefix, map[string]Class{"iphone": Part, "ship": None}},
		// One typo is tolerated, except in a very short word or in a number.
		{"자잔거", Similar, map[string]Class{"자전거": Alike, "자전거를": Alike, "자전": None, "자정": None}},
		{"자적너", Similar, map[string]Class{"자전거": Alike}},
		{"목거리", Similar, map[string]Class{"목걸이": Alike, "목걸이를": Alike}},
		{"웬만한", Similar, map[string]Class{"왠만한": Alike}},
		{"가방", Similar, map[string]Class{
			"가방": Exact, "가방을": Inflected, "가빙": Alike, "가발": Alike, "나방": Alike, "가바": Alike, "가": None,
		}},
		{"galaxy", Similar, map[string]Class{
			"galaxi": Alike, "glaaxy": Alike, "gaalxy": Alike, "galxy": Alike, "gallaxy": Alike, "glxy": None,
		}},
		{"cat", Similar, map[string]Class{"car": None}},
		{"가고", Similar, map[string]Class{"각": None, "가거": Alike}},
		{"rtx3080", Similar, map[string]Class{"rtx3070": None, "rtx308": None, "rtx3008": None, "rtz3080": Alike}},
		{"아이폰14", Similar, map[string]Class{"아이폰15": None, "아이펀14": Alike}},
	} {
		got := map[string]Class{}
		for word := range c.wants {
			p := Compile(c.query, c.mode)
			got[word] = p.Match([]byte(word))
			if got[word] != None && !keysLeadTo(p, AppendKeys(nil, []byte(word))) {
				t.Errorf("the keys of Compile(%q, %d) do not lead to %q", c.query, c.mode, word)
			}
		}
		if diff := cmp.Diff(c.wants, got); diff != "" {
			t.Errorf("Compile(%q, %d).Match mismatch (-want +got):\n%s", c.query, c.mode, diff)
		}
	}
}
