package main

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/blevesearch/bleve/v2"
	_ "github.com/blevesearch/bleve/v2/analysis/lang/cjk" // These three imports register analyzers.
	_ "github.com/blevesearch/bleve/v2/analysis/lang/de"
	_ "github.com/blevesearch/bleve/v2/analysis/lang/en"
	"github.com/blevesearch/bleve/v2/search/query"
)

// bleveAnalyzer returns the name of Bleve's analyzer for the collection's language.
func (c *collection) bleveAnalyzer() string {
	if c.language == korean {
		return "cjk"
	}
	return c.language
}

// evaluateBleve measures the relevance of Bleve's match query. In English and German, a hit must
// have all words of the query. For Korean, the analyzer produces character pairs, and one matching
// pair is enough.
func evaluateBleve(dir string, c *collection) (quality, error) {
	mapping := bleve.NewIndexMapping()
	mapping.DefaultAnalyzer = c.bleveAnalyzer()
	index, err := bleve.New(filepath.Join(dir, "bleve"), mapping)
	if err != nil {
		return quality{}, err
	}
	defer index.Close()
	batch := index.NewBatch()
	for i, title := range c.titles {
		if err := batch.Index(strconv.Itoa(i), map[string]string{bleveField: title}); err != nil {
			return quality{}, err
		}
	}
	if err := index.Batch(batch); err != nil {
		return quality{}, err
	}
	return c.evaluate(func(text string) (hits []int, err error) {
		match := bleve.NewMatchQuery(text)
		if c.language != korean {
			match.SetOperator(query.MatchQueryOperatorAnd)
		}
		result, err := index.Search(bleve.NewSearchRequestOptions(match, c.maxHits, 0, false))
		if err != nil {
			return nil, err
		}
		for _, h := range result.Hits {
			number, err := strconv.Atoi(h.ID)
			if err != nil {
				return nil, err
			}
			hits = append(hits, number)
		}
		return hits, nil
	})
}

// evaluateSQLite measures the relevance of FTS5 with prefix queries. A prefix query also matches a
// word that is followed by a Korean particle or a plural suffix. FTS5 removes accents, and stems
// English words (https://www.sqlite.org/fts5.html#tokenizers).
func evaluateSQLite(dir string, c *collection) (quality, error) {
	e, err := openSQLite(dir)
	if err != nil {
		return quality{}, err
	}
	s := e.(*sqlite)
	defer s.close()
	tokenizer := "unicode61 remove_diacritics 2"
	if c.language == "en" {
		tokenizer = "porter " + tokenizer
	}
	create := fmt.Sprintf("create virtual table titles using fts5(title, tokenize = '%s')", tokenizer)
	if err := s.exec("drop table titles; " + create); err != nil {
		return quality{}, err
	}
	if err := s.addTitles(0, c.titles); err != nil {
		return quality{}, err
	}
	return c.evaluate(func(text string) (hits []int, err error) {
		// The query has the form "red"* AND "bike"*.
		match := `"` + strings.Join(splitWords(text), `"* AND "`) + `"*`
		for len(hits) < c.maxHits {
			page, err := s.prepare(fmt.Sprintf("select rowid, rank, title from titles "+
				"where titles match ? order by rank limit %d offset %d", topK, len(hits)))
			if err != nil {
				return nil, err
			}
			rows, err := s.runMatch(page, match)
			s.finalize(page)
			for _, id := range s.rows.ids[:rows] {
				hits = append(hits, int(id))
			}
			if rows < topK {
				return hits, err
			}
		}
		return hits, nil
	})
}
