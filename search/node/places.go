package node

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"dongne/internal/text"
	"dongne/search/query"
	"dongne/search/shard"
)

const placesMax = 2 // words of a question that are tried as places, as in 강남구 역삼동 자전거

// numbered is a part of a neighbourhood that was divided: people say 역삼동 for 역삼1동 and 역삼2동.
var numbered = regexp.MustCompile(`^(\p{Hangul}+?)제?[0-9][0-9.·,]*동$`)

// regionsByName returns the IDs of regions by the folded words that stand for them: their names, and those of what they lie in.
func regionsByName(regions []shard.Region) map[string][]string {
	named := map[string][]string{}
	for _, r := range regions {
		names := []string{r.Name, r.Parent, numbered.ReplaceAllString(r.Name, "${1}동")}
		for part := range strings.FieldsSeq(r.Parent) {
			if part >= "가" { // 서울특별시 강남구 is two places, New York is one
				names = append(names, part)
			}
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			folded := string(text.Fold(nil, name))
			named[folded] = append(named[folded], r.ID)
		}
	}
	return named
}

// narrowed returns those regions that lie in all of some places, and are among the ones that were asked for; nil stands for all.
func (n *Node) narrowed(asked, places []string) []string {
	for _, place := range places {
		before := asked
		n.log.Read(func() { asked = append([]string{}, n.state.named[place]...) })
		asked = slices.DeleteFunc(asked, func(id string) bool { return before != nil && !slices.Contains(before, id) })
	}
	return asked
}

// placed returns the ways to take words of a plain question as places: without these words, in their regions.
func (n *Node) placed(q *question) (ways []*question) {
	if q.After != nil || !q.query.Plain() || q.query.Root.Op != query.And {
		return nil
	}
	words, sets := q.query.Root.Kids, [][]string{nil}
	for _, word := range words {
		if name := word.String(); len(sets) < 1<<placesMax && len(n.narrowed(q.Regions, []string{name})) > 0 {
			for _, set := range sets {
				sets = append(sets, append(slices.Clone(set), name))
			}
		}
	}
	for _, set := range sets[1:] {
		var rest []string
		for _, word := range words {
			if !slices.Contains(set, word.String()) {
				rest = append(rest, word.String())
			}
		}
		c := *q
		c.Q, c.Places, c.Regions = strings.Join(rest, " "), set, n.narrowed(q.Regions, set)
		if len(rest) > 0 && len(c.Regions) > 0 && c.parse() == nil {
			ways = append(ways, &c)
		}
	}
	return ways
}

// readPlaces is read for a question whose words may be places. Many names of places are other words, too: 전동 is a neighbourhood, and a 전동 킥보드 an
// electric scooter. So a word is a place if at least as many listings answer that way.
func (n *Node) readPlaces(ctx context.Context, q *question) (best searched, err error) {
	ways := append([]*question{q}, n.placed(q)...)
	for i, way := range ways {
		var a searched
		way.Count = way.Count || len(ways) > 1
		a.spots, a.coverage = n.where(&Search{Regions: way.Regions, Near: way.Near})
		if a.question, a.findings, err = n.read(ctx, way, a.spots); err != nil {
			return searched{}, err
		}
		if i == 0 || a.findings.Total >= max(best.findings.Total, 1) {
			best = a
		}
	}
	return best, nil
}

// searched is a question as it was read, the shards that were asked, and what they found.
type searched struct {
	question *question
	spots    []spot
	coverage Coverage
	findings *findings
}
