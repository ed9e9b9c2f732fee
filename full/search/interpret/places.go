package interpret

import (
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/shard"
)

// maxPlaces is the maximum number of place names that are tried in one query. For example, 강남구 역삼동
// 자전거 has two.
const maxPlaces = 2

// article matches an article at the start of a name, which people usually omit, as in la Sagrada
// Família.
var article = regexp.MustCompile(`(?i)^((el|els|la|las|le|les|los|the) |l['’])`)

// Places maps the placeKey of a name to its regions. It must not be modified.
type Places map[string][]place

type place struct {
	name   string // folded
	region string
}

// placeKey returns a key that ignores the spelling and punctuation of a folded name, so that
// schoneberg finds Schöneberg, and saint denis finds Saint-Denis.
func placeKey(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune(" -'’.,", r) })
	return text.PlainKey(strings.Join(words, " "))
}

// NewPlaces lists each region under its own name and the names of the areas that contain it.
func NewPlaces(regions []shard.Region) Places {
	places := Places{}
	for _, r := range regions {
		names := append(text.UnnumberedNames(r.Name), r.Name, r.Parent)
		for _, name := range names {
			names = append(names, article.ReplaceAllString(name, ""))
		}
		for part := range strings.FieldsSeq(r.Parent) {
			if isHangul(part) { // 서울특별시 강남구 is two places, but New York is one
				names = append(names, part)
			}
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			folded := string(text.Fold(nil, name))
			key := placeKey(folded)
			places[key] = append(places[key], place{folded, r.ID})
		}
	}
	return places
}

// narrow filters regions, and returns those that are inside all of the named places. If regions is
// nil, it starts from all regions.
func (p Places) narrow(regions, names []string) []string {
	for _, name := range names {
		inside := []string{}
		for _, place := range p[placeKey(name)] {
			allowed := regions == nil || slices.Contains(regions, place.region)
			if allowed && text.AccentsAgree(name, place.name) {
				inside = append(inside, place.region)
			}
		}
		regions = inside
	}
	return regions
}

// leadingNameLen returns the number of words in the longest place name at the start of words, or 0.
func (p Places) leadingNameLen(regions, words []string) int {
	n := len(words)
	for n > 0 && len(p.narrow(regions, []string{strings.Join(words[:n], " ")})) == 0 {
		n--
	}
	return n
}

// candidates returns a query for each combination of the place names in a plain query. Each
// returned query searches for the remaining words in the regions of those places.
func (p Places) candidates(typed Query) []Query {
	if !typed.Parsed.Plain() || typed.Parsed.Root.Op != query.And {
		return nil
	}
	var words []string
	for _, child := range typed.Parsed.Root.Children {
		words = append(words, child.String())
	}
	combinations := [][]string{nil}
	for i := 0; i < len(words) && len(combinations) < 1<<maxPlaces; i++ {
		n := p.leadingNameLen(typed.Regions, words[i:])
		if n == 0 {
			continue
		}
		name := strings.Join(words[i:i+n], " ")
		words = slices.Replace(words, i, i+n, name)
		for _, names := range combinations {
			combinations = append(combinations, append(slices.Clone(names), name))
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
