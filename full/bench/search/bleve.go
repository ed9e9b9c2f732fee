package main

import (
	"context"
	"path/filepath"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/blevesearch/bleve/v2"
	"github.com/blevesearch/bleve/v2/analysis"
	"github.com/blevesearch/bleve/v2/document"
	"github.com/blevesearch/bleve/v2/index/scorch"
	"github.com/blevesearch/bleve/v2/search/query"
	index "github.com/blevesearch/bleve_index_api"
)

const bleveVersion = "2.5.7"

// A bleveEngine is Bleve, configured for speed. It builds documents directly instead of by
// reflection. It indexes term frequencies and field lengths, but no positions or doc values. Its
// tokenizer splits and lowercases in one pass. A call that indexes a batch returns only when the
// batch is on disk.
type bleveEngine struct {
	index    bleve.Index
	analyzer analysis.Analyzer
}

const bleveField = "title"

func openBleve(dir string) (engine, error) {
	mapping := bleve.NewIndexMapping()
	mapping.ScoringModel = index.BM25Scoring
	x, err := bleve.NewUsing(filepath.Join(dir, "bleve"), mapping, scorch.Name, scorch.Name, nil)
	return &bleveEngine{x, &analysis.DefaultAnalyzer{Tokenizer: wordTokenizer{}}}, err
}

// A wordTokenizer splits text into runs of letters and digits, and lowercases them in place. That
// works because the titles are ASCII and Hangul, where lowercasing does not change the length.
type wordTokenizer struct{}

func (wordTokenizer) Tokenize(text []byte) analysis.TokenStream {
	tokens := make([]analysis.Token, 0, 16)
	start := -1 // the offset of the current token; -1 between tokens
	endToken := func(pos int) {
		if start >= 0 {
			tokens = append(tokens, analysis.Token{
				Term:     text[start:pos],
				Start:    start,
				End:      pos,
				Position: len(tokens) + 1,
			})
			start = -1
		}
	}
	for pos := 0; pos < len(text); {
		r, size := rune(text[pos]), 1
		switch {
		case 'A' <= r && r <= 'Z':
			text[pos] += 'a' - 'A'
		case r >= utf8.RuneSelf:
			r, size = utf8.DecodeRune(text[pos:])
		}
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			endToken(pos)
		} else if start < 0 {
			start = pos
		}
		pos += size
	}
	endToken(len(text))
	stream := make(analysis.TokenStream, len(tokens))
	for i := range tokens {
		stream[i] = &tokens[i]
	}
	return stream
}

func (b *bleveEngine) addTitles(first int, titles []string) error {
	batch := b.index.NewBatch()
	for i, title := range titles {
		d := document.NewDocument(strconv.Itoa(first + i))
		d.AddField(document.NewTextFieldCustom(bleveField, nil, []byte(title),
			index.IndexField|index.StoreField, b.analyzer))
		if err := batch.IndexAdvanced(d); err != nil {
			return err
		}
	}
	return b.index.Batch(batch)
}

// optimize merges the index into one segment.
func (b *bleveEngine) optimize() error {
	advanced, err := b.index.Advanced()
	if err != nil {
		return err
	}
	return advanced.(*scorch.Scorch).ForceMerge(context.Background(), nil)
}

func (b *bleveEngine) search(q searchQuery, size int) (*bleve.SearchResult, error) {
	parts := make([]query.Query, len(q.Words))
	for i, word := range q.Words {
		term := query.NewTermQuery(word)
		term.SetField(bleveField)
		parts[i] = term
	}
	var combined query.Query = query.NewConjunctionQuery(parts)
	if q.MatchAny {
		combined = query.NewDisjunctionQuery(parts)
	}
	r := bleve.NewSearchRequestOptions(combined, size, 0, false)
	r.Fields = []string{bleveField}
	return b.index.Search(r)
}

func (b *bleveEngine) topHits(q searchQuery, hits []hit) ([]hit, error) {
	result, err := b.search(q, topK)
	if err != nil {
		return hits, err
	}
	for _, h := range result.Hits {
		number, err := strconv.Atoi(h.ID)
		if err != nil {
			return hits, err
		}
		title, _ := h.Fields[bleveField].(string)
		hits = append(hits, hit{Number: number, Score: h.Score, Title: title})
	}
	return hits, nil
}

func (b *bleveEngine) countMatches(q searchQuery) (int, error) {
	result, err := b.search(q, 0)
	if err != nil {
		return 0, err
	}
	return int(result.Total), nil
}

func (b *bleveEngine) close() error { return b.index.Close() }
