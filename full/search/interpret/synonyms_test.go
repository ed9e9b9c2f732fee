package interpret

import (
	"slices"
	"strings"
	"testing"
)

func TestNewSynonymsCombinesCustomAndBuiltIn(t *testing.T) {
	s := NewSynonyms([][]string{{"아이폰", "사과폰"}})
	for word, want := range map[string][]string{"아이폰": {"사과폰", "iphone"}, "iphone": {"아이폰"}, "없는말": nil} {
		if got := s[word]; !slices.Equal(got, want) {
			t.Errorf("synonyms of %q = %q, want %q", word, got, want)
		}
	}
}

func TestCheckSynonyms(t *testing.T) {
	if err := CheckSynonyms(builtInSynonyms); err != nil {
		t.Error(err)
	}
	for _, groups := range [][][]string{
		{{"하나"}},
		{{"두 말", "말"}},
		{{"", "말"}},
		{{"a", strings.Repeat("b", 300)}},
		make([][]string, maxSynonymGroups+1),
	} {
		if CheckSynonyms(groups) == nil {
			t.Errorf("CheckSynonyms(%.50q) = nil, want an error", groups)
		}
	}
}
