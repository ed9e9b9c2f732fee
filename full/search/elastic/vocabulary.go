package elastic

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/url"
	"strconv"
	"strings"

	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

const (
	maxCountedWords = 2_000_000
	maxRecentWords  = 200_000
	wordsPerPage    = 2000
)

// vocabulary contains the words of an index. It is immutable. It consists of a large lexicon
// (counted) and a small one (recent), so that only the small one must be rebuilt after a write.
type vocabulary struct {
	counted *segment.Lexicon // the words at the last full count
	recent  *segment.Lexicon // the words of the listings that were written after that count
}

// Documents returns the number of listings. Here and in Frequency, replaced and deleted listings
// are included until the next full count.
func (v vocabulary) Documents() int64 { return v.counted.Documents() + v.recent.Documents() }

// Frequency returns the number of listings that match a pattern.
func (v vocabulary) Frequency(p *text.Pattern) int64 {
	return v.counted.Frequency(p) + v.recent.Frequency(p)
}

// Suggest returns up to limit words that match a pattern, most frequent first.
func (v vocabulary) Suggest(p *text.Pattern, limit int) []segment.Facet {
	if v.recent.Documents() == 0 {
		return v.counted.Suggest(p, limit)
	}
	counts := map[string]int64{}
	for _, part := range []*segment.Lexicon{v.counted, v.recent} {
		for _, word := range part.Suggest(p, math.MaxInt) {
			counts[word.Value] += word.Count
		}
	}
	words := segment.SortedFacets(counts)
	return words[:min(limit, len(words))]
}

// Scoring returns the statistics for ranking a query's results. It omits the field lengths, because
// each listing stores its own length weights.
func (v vocabulary) Scoring(q *query.Query) rank.Scoring {
	scoring := rank.Scoring{Documents: v.Documents()}
	for _, p := range q.Patterns {
		scoring.Frequencies = append(scoring.Frequencies, v.Frequency(p))
	}
	return scoring
}

// wordCounts counts the listings that contain each word, in bounded memory.
type wordCounts struct {
	listings        int64
	counts          map[string]int64
	maxDroppedCount int64 // words in this many listings or fewer might be missing
}

// trim removes the rarest words until at most limit remain.
func (w *wordCounts) trim(limit int) {
	if len(w.counts) <= limit {
		return
	}
	for rarest := int64(1); len(w.counts) > limit; rarest++ {
		maps.DeleteFunc(w.counts, func(_ string, count int64) bool { return count <= rarest })
		w.maxDroppedCount = max(w.maxDroppedCount, rarest)
	}
}

// pageCounter returns a function for scan that counts the words of each hit. After each page, it
// drops the rarest words if there are more than limit.
func (w *wordCounts) pageCounter(limit int) func([]hit) error {
	return func(hits []hit) error {
		for _, h := range hits {
			w.listings++
			for _, word := range distinctWords(splitWords(h.Source.Title), splitWords(h.Source.Body)) {
				w.counts[strings.Clone(word)]++ // a substring would retain the entire text
			}
		}
		w.trim(limit)
		return nil
	}
}

func (w *wordCounts) lexicon() *segment.Lexicon {
	lexicon := segment.NewLexicon(w.counts, w.listings)
	lexicon.Prepare()
	return lexicon
}

// countAllWords returns the words of all searchable listings.
func (e *Engine) countAllWords(ctx context.Context) (*segment.Lexicon, error) {
	listings, err := e.countListings(ctx, e.index)
	if err != nil {
		return nil, err
	}
	all := wordCounts{counts: map[string]int64{}}
	if listings <= maxSmallIndexListings { // reading a few listings is several times faster than aggregating
		body := object{"query": isListing(), "sort": []string{"id"}}
		err = e.scan(ctx, e.index, nil, body, all.pageCounter(maxCountedWords))
	} else {
		all.listings = listings
		err = e.aggregateWords(ctx, &all)
	}
	if err != nil {
		return nil, err
	}
	if all.maxDroppedCount > 0 {
		e.logger.Warn("the vocabulary is too large, so rare words match only when typed exactly",
			"limit", maxCountedWords, "rare_up_to_listings", all.maxDroppedCount)
	}
	return all.lexicon(), nil
}

// aggregateWords pages through a composite aggregation, whose counts are exact.
func (e *Engine) aggregateWords(ctx context.Context, w *wordCounts) error {
	composite := object{
		"size":    wordsPerPage,
		"sources": []object{{"word": object{"terms": object{"field": "search.words"}}}},
	}
	body := object{
		"size":             0,
		"track_total_hits": false,
		"aggs":             object{"words": object{"composite": composite}},
	}
	for {
		response, err := e.searchAllShards(ctx, e.index, url.Values{"request_cache": {"false"}}, body)
		if err != nil {
			return err
		}
		page := response.Aggregations["words"]
		for _, bucket := range page.Buckets {
			var key struct{ Word string }
			if err := json.Unmarshal(bucket.Key, &key); err != nil {
				return fmt.Errorf("decode a word: %w", err)
			}
			if bucket.Count > w.maxDroppedCount {
				w.counts[key.Word] = bucket.Count
			}
		}
		w.trim(maxCountedWords)
		if len(page.Buckets) < wordsPerPage {
			return nil
		}
		composite["after"] = page.AfterKey
	}
}

// addWordsSince adds to w the words of the listings that a shard stored after the given sequence
// number.
func (e *Engine) addWordsSince(ctx context.Context, w *wordCounts, shard int, seqNo int64) error {
	newer := object{"range": object{"_seq_no": object{"gt": seqNo}}}
	body := object{
		"query": object{"bool": object{"filter": []object{newer, isListing()}}},
		"sort":  []string{"_seq_no"},
	}
	onlyShard := url.Values{"preference": {"_shards:" + strconv.Itoa(shard)}}
	return e.scan(ctx, e.index, onlyShard, body, w.pageCounter(maxRecentWords))
}
