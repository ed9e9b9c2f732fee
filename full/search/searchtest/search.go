package searchtest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// A Page is the response to a search.
type Page struct {
	Items []struct {
		Document Listing
		Score    float64
	}
	Next     string
	Total    int
	Coverage node.Coverage
}

// Search requests one page, and checks that its coverage is consistent. It returns nil if the
// request fails.
func (l *Load) Search(ctx context.Context, server *Process, parameters url.Values) *Page {
	p := &Page{}
	reply, ok := l.send(ctx, "GET", server.URL+"/search?"+parameters.Encode(), "")
	if !ok || !l.decode(reply, p) {
		return nil
	}
	c := p.Coverage
	missing := c.Failed + c.TimedOut
	consistent := c.Answered+missing == c.ShardsTotal && c.Complete == (missing == 0) &&
		c.Complete == (c.DocShare == 1) && c.DocShare >= 0 && c.DocShare <= 1
	mustBeComplete := l.Steady || parameters.Has("require_complete")
	if !consistent || mustBeComplete && !c.Complete {
		l.failf("%v returned unexpected coverage %+v", parameters, c)
		return nil
	}
	return p
}

// Walk requests all pages of a search, and checks the results against the model. It picks a random
// node for each page. It returns false if a request failed or a page was incomplete.
func (l *Load) Walk(ctx context.Context, q *Query, rng *rand.Rand, nodes ...*Process) bool {
	since, position := l.snapshot()
	var until time.Time
	var got []Listing
	parameters, complete := maps.Clone(q.Parameters), true
	parameters.Set("min_position", position)
	parameters.Set("limit", strconv.Itoa(pageSize))
	parameters.Set("count", "true")
	for {
		p := l.Search(ctx, nodes[rng.IntN(len(nodes))], parameters)
		if p == nil {
			return false
		}
		if until.IsZero() { // all later pages use the first page's log position
			until = time.Now()
		}
		for _, item := range p.Items {
			got = append(got, item.Document)
		}
		complete = complete && p.Coverage.Complete
		parameters.Set("cursor", p.Next)
		if p.Next != "" && complete {
			continue
		}
		if complete && p.Total != len(got) {
			l.failf("%v returned a total of %d, but %d listings", parameters, p.Total, len(got))
		}
		break
	}
	if err := l.Check(q, since, until, got, complete); err != nil {
		l.failf("%v: %v", parameters, err)
	}
	if complete {
		l.Complete.Add(1)
	} else {
		l.Partial.Add(1)
	}
	return complete
}

// Everything is the search that matches all listings.
var Everything = &Query{url.Values{}, func(*Listing) bool { return true }}

// randomSearch runs one random request and checks the result. The request is a search by region, by
// distance or by word, a search for all listings, or a lookup by ID.
func (l *Load) randomSearch(ctx context.Context, rng *rand.Rand, server *Process) {
	r, word := &l.regions[rng.IntN(len(l.regions))], markerWords[rng.IntN(len(markerWords))]
	q := Everything
	switch kind := rng.IntN(20); {
	case kind < 8:
		regions := append([]string{r.ID}, r.Neighbors...)
		q = &Query{url.Values{"region": regions}, func(l *Listing) bool {
			return slices.Contains(regions, l.Region)
		}}
	case kind < 14:
		km := 1 + 20*rng.Float64()
		q = &Query{
			Parameters: url.Values{
				"lon":  {fmt.Sprint(r.Lon)},
				"lat":  {fmt.Sprint(r.Lat)},
				"km":   {fmt.Sprint(km)},
				"sort": {"nearest"},
			},
			Matches: func(l *Listing) bool { return segment.Distance(r.Lon, r.Lat, l.Lon, l.Lat) <= km },
		}
	case kind < 16:
		q = &Query{url.Values{"q": {word}, "match": {"words"}}, func(l *Listing) bool {
			return strings.HasSuffix(l.Title, " "+word)
		}}
	case kind < 19:
		w := l.writers[rng.IntN(len(l.writers))]
		l.lookUp(ctx, w.name+strconv.Itoa(rng.IntN(w.documents)), server)
		return
	}
	if rng.IntN(2) == 0 {
		q = &Query{maps.Clone(q.Parameters), q.Matches}
		q.Parameters.Set("require_complete", "true")
	}
	l.Walk(ctx, q, rng, l.nodes...)
}

// lookUp requests one listing from a node, and checks it. Before that, it sends a search with
// min_position, which makes the node apply all acknowledged writes.
func (l *Load) lookUp(ctx context.Context, id string, server *Process) {
	since, position := l.snapshot()
	// This search queries only one shard, so other nodes can still lag, and the lookup must cope
	// with that.
	if l.Search(ctx, server, url.Values{"min_position": {position}, "region": {"none"}}) == nil {
		return
	}
	reply, ok := l.send(ctx, "GET", server.URL+"/documents/"+id, "")
	got := make([]Listing, 1)
	if reply.Status == http.StatusNotFound {
		got = nil
	} else if !ok || !l.decode(reply, &got[0]) {
		return
	}
	const complete = true
	q := &Query{Matches: func(l *Listing) bool { return l.ID == id }}
	if err := l.Check(q, since, time.Now(), got, complete); err != nil {
		l.failf("listing %s: %v", id, err)
	}
}
