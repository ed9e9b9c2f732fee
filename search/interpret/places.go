package interpret

import (
	"regexp"
	"slices"
	"strings"

	"dongne/internal/text"
	"dongne/search/query"
	"dongne/search/shard"
)

// maxPlaces is the number of words in a query that are tried as places, as in 강남구 역삼동 자전거.
const maxPlaces = 2

// subdivision matches a numbered part of a neighborhood. People write 역삼동 for 역삼1동 and 역삼2동.
var subdivision = regexp.MustCompile(`^(\p{Hangul}+?)제?[0-9][0-9.·,]*동$`)

// Places maps place names to the IDs of their regions. Its keys are from text.PlainKey, so that
// schoneberg finds Schöneberg. It must not be modified.
type Places map[string][]string

// NewPlaces lists each region under its own name and the names of the areas that contain it.
func NewPlaces(regions []shard.Region) Places {
	places := Places{}
	for _, r := range regions {
		names := []string{r.Name, r.Parent, subdivision.ReplaceAllString(r.Name, "${1}동")}
		for part := range strings.FieldsSeq(r.Parent) {
			if isHangul(part) { // 서울특별시 강남구 is two places, but New York is one
				names = append(names, part)
			}
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			key := text.PlainKey(string(text.Fold(nil, name)))
			places[key] = append(places[key], r.ID)
		}
	}
	return places
}

// narrow returns the regions that are in all of the named places. A nil slice means all regions.
func (p Places) narrow(regions, names []string) []string {
	for _, name := range names {
		inside := []string{}
		for _, id := range p[text.PlainKey(name)] {
			if regions == nil || slices.Contains(regions, id) {
				inside = append(inside, id)
			}
		}
		regions = inside
	}
	return regions
}

// candidates returns a query for each combination of the words of a plain query that name places.
// Each of them searches for the remaining words in the regions of those places.
func (p Places) candidates(typed Query) []Query {
	if !typed.Parsed.Plain() || typed.Parsed.Root.Op != query.And {
		return nil
	}
	var words []string
	combinations := [][]string{nil}
	for _, kid := range typed.Parsed.Root.Kids {
		word := kid.String()
		words = append(words, word)
		if len(combinations) == 1<<maxPlaces || len(p.narrow(typed.Regions, []string{word})) == 0 {
			continue
		}
		for _, names := range combinations {
			combinations = append(combinations, append(slices.Clone(names), word))
		}
	}

	var candidates []Query
	for _, names := range combinations[1:] {
		rest := slices.DeleteFunc(slices.Clone(words), func(word string) bool {
			return slices.Contains(names, word)
		})
		q := typed
		q.Text = strings.Join(rest, " ")
		q.Places = names
		q.Regions = p.narrow(typed.Regions, names)
		err := q.parse()
		if err == nil && len(rest) > 0 && len(q.Regions) > 0 {
			candidates = append(candidates, q)
		}
	}
	return candidates
}
