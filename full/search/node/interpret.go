package node

import (
	"context"

	"dongne/full/search/interpret"
)

// queryResult is the result of one rewritten query, with the shards that were needed for it.
type queryResult struct {
	request  *shardRequest
	targets  []shardTarget
	coverage Coverage
	result   *shardResult
}

// runInterpreted passes the query to package interpret, which tries rewritten versions of it and
// chooses one. It returns the result of the chosen version. A second result follows if there are
// guesses, which are the hits that only a wider version finds.
func (n *Node) runInterpreted(ctx context.Context, original *shardRequest) ([]queryResult, error) {
	index := interpret.Index{Words: n.lexicon(ctx)}
	n.log.Read(func() { index.Synonyms, index.Places = n.state.synonyms, n.state.places })
	if original.After == nil {
		original.Repeats = n.words.placeholderSeller.Load()
	}

	run := func(rewritten interpret.Query) (interpret.Result[queryResult], error) {
		q := *original
		q.Q, q.query, q.Scoring = rewritten.Text, rewritten.Parsed, rewritten.Scoring
		q.Regions, q.Limit, q.Count = rewritten.Regions, rewritten.Limit, rewritten.Count
		q.Facets = rewritten.Facets
		if rewritten.FromStart {
			q.After = nil
		}
		targets, coverage := n.targetShards(&Search{Regions: q.Regions, Near: q.Near})
		result, err := n.fanOut(ctx, &q, targets, nil)
		return interpret.Result[queryResult]{
			Page:    queryResult{&q, targets, coverage, result},
			Hits:    len(result.Hits),
			Total:   result.Total,
			Facets:  result.Facets,
			Partial: len(result.Missing) > 0,
		}, err
	}

	fetchPage := interpret.FirstPage[queryResult]
	if original.After != nil {
		fetchPage = interpret.NextPage[queryResult]
	}
	results, err := fetchPage(index, interpret.Query{
		Text: original.Q, Match: original.Match, Regions: original.Regions, Limit: original.Limit,
		Count: original.Count, Facets: original.Facets, Scoring: original.Scoring, Reading: original.reading,
	}, run)
	if err != nil {
		return nil, err
	}
	var all []queryResult
	for _, result := range results {
		// Modify a copy, because a call to a slow replica may still be reading the request.
		q := *result.Page.request
		q.reading = result.Query.Reading
		result.Page.request = &q
		result.Page.result.Total, result.Page.result.Facets = result.Total, result.Facets
		all = append(all, result.Page)
	}
	return all, nil
}
