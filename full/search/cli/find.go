package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
	"dongne/full/search/api"
	"dongne/full/search/shard"
)

const maxPageSize = 100 // the most results that one response can have

// searchResponse is the response to a search.
type searchResponse struct {
	Items     []json.RawMessage
	Next      string
	Total     int64
	Corrected bool
	Places    []string
	Currency  *api.Currency
	Coverage  struct {
		Complete bool
		Total    int     `json:"shards_total"`
		Answered int     `json:"answered"`
		Share    float64 `json:"doc_share"`
	}
}

// item has the parts of a result that are printed.
type item struct {
	Document     api.Document
	Score        float64
	Km           *float64
	Lacks        []string
	Guess        bool
	MoreBySeller int64                    `json:"more_by_seller"`
	Highlights   struct{ Title []string } // the fragments at odd indexes are matches
}

// searchRequest is the body of POST /search.
type searchRequest struct {
	Q         string   `json:"q"`
	Match     string   `json:"match,omitempty"`
	Filter    string   `json:"filter,omitempty"`
	Sort      string   `json:"sort,omitempty"`
	Region    []string `json:"region,omitempty"`
	Lon       *float64 `json:"lon,omitempty"`
	Lat       *float64 `json:"lat,omitempty"`
	Km        *float64 `json:"km,omitempty"`
	Limit     int      `json:"limit"`
	Cursor    string   `json:"cursor,omitempty"`
	Count     bool     `json:"count,omitempty"`
	Highlight bool     `json:"highlight,omitempty"`
}

func find(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags, q := flag.NewFlagSet("find", flag.ContinueOnError), searchRequest{}
	region := flags.String("region", "",
		"search only these `places`: comma-separated region IDs, or names of neighborhoods, districts or provinces")
	flags.Func("near", "search only within a circle, given as `lon,lat,km`", q.setNear)
	flags.StringVar(&q.Filter, "filter", "",
		"`conditions` that a listing must meet, such as 'category:자전거 price:10000..200000 -fields.brand:삼천리'")
	flags.StringVar(&q.Sort, "sort", "",
		"sort `order`: relevance (default), newest, cheapest, dearest or nearest")
	flags.StringVar(&q.Match, "match", "",
		"matching `mode`: parts (default) also matches parts of words; words matches only complete words")
	limit := flags.Int("n", 20, "maximum `number` of listings to print")
	asJSON := flags.Bool("json", !c.Interactive,
		"print each result as a line of JSON; on by default if the output is not a terminal")
	words, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if *limit < 1 {
		return terminal.ExitFailed, fmt.Errorf("-n must be at least 1, got %d", *limit)
	}
	var regions struct{ Items []shard.Region }
	if *region != "" || !*asJSON {
		if err := c.Call(ctx, http.MethodGet, "/regions", nil, nil, &regions); err != nil {
			return terminal.ExitFailed, err
		}
	}
	if *region != "" {
		if q.Region, err = resolveRegions(*region, regions.Items); err != nil {
			return terminal.ExitFailed, err
		}
	}
	q.Q = strings.Join(words, " ")
	q.Count, q.Highlight = !*asJSON, !*asJSON
	return printResults(ctx, c, &q, *limit, *asJSON, regions.Items)
}

func (q *searchRequest) setNear(text string) error {
	parts := strings.Split(text, ",")
	if len(parts) != 3 {
		return errors.New("want lon,lat,km, such as 126.99,37.55,6")
	}
	for i, field := range []**float64{&q.Lon, &q.Lat, &q.Km} {
		n, err := strconv.ParseFloat(strings.TrimSpace(parts[i]), 64)
		if err != nil {
			return fmt.Errorf("%q is not a number", parts[i])
		}
		*field = &n
	}
	return nil
}

// resolveRegions returns the IDs of the regions that match a comma-separated list of names or IDs.
func resolveRegions(places string, regions []shard.Region) (ids []string, err error) {
	if len(regions) == 0 { // no regions are defined, so these can only be IDs
		return strings.Split(places, ","), nil
	}
	for place := range strings.SplitSeq(places, ",") {
		countBefore := len(ids)
		for _, r := range regions {
			names := " " + r.Parent + " " + r.Name + " " // the spaces make only whole names match
			if r.ID == place || strings.Contains(names, " "+place+" ") {
				ids = append(ids, r.ID)
			}
		}
		if len(ids) == countBefore {
			return nil, fmt.Errorf("-region: no region has the name or ID %q", place)
		}
	}
	return ids, nil
}

// printResults prints up to limit results, and requests as many pages as that needs.
func printResults(ctx context.Context, c *terminal.Command, q *searchRequest, limit int,
	asJSON bool, regions []shard.Region) (int, error) {
	regionNames := map[string]string{}
	for _, r := range regions {
		regionNames[r.ID] = r.Parent + " " + r.Name
	}
	code, shown := terminal.ExitOK, 0
	for first := true; shown < limit && (first || q.Cursor != ""); first = false {
		q.Limit = min(limit-shown, maxPageSize)
		body, err := json.Marshal(q)
		if err != nil {
			return terminal.ExitFailed, err
		}
		var response searchResponse
		header := http.Header{"Content-Type": {"application/json"}}
		if err := c.Call(ctx, http.MethodPost, "/search", body, header, &response); err != nil {
			return terminal.ExitFailed, err
		}
		if len(response.Places) > 0 && first {
			fmt.Fprintln(c.Stderr, "search: showing results in", strings.Join(response.Places, " "))
		}
		if response.Corrected && first {
			fmt.Fprintln(c.Stderr, "search: no exact matches; showing results for similar words")
		}
		for _, result := range response.Items {
			if err := printResult(c, result, asJSON, regionNames, response.Currency); err != nil {
				return terminal.ExitFailed, err
			}
		}
		if coverage := response.Coverage; !coverage.Complete {
			fmt.Fprintf(c.Stderr,
				"search: results may be incomplete: %d of %d shards responded, covering %.0f%% of the listings\n",
				coverage.Answered, coverage.Total, 100*coverage.Share)
			code = terminal.ExitFailed
		}
		shown += len(response.Items)
		q.Cursor = response.Next
		if !asJSON && (q.Cursor == "" || shown >= limit) {
			summary := fmt.Sprintf("%s of %s found", units.Grouped(shown), units.Grouped(response.Total))
			if int64(shown) > response.Total {
				summary = fmt.Sprintf("%s found, %s without guesses",
					units.Grouped(shown), units.Grouped(response.Total))
			}
			fmt.Fprintln(c.Stderr, c.Paint(terminal.Faint, summary))
		}
	}
	if shown == 0 {
		return max(code, terminal.ExitIncomplete), nil
	}
	return code, nil
}

// formatPrice formats a price that is given in minor units. For example, 129900 becomes "1,299.00
// EUR". The currency may be nil.
func formatPrice(price int64, currency *api.Currency) string {
	if currency == nil {
		return units.Grouped(price)
	}
	minorPerMajor := int64(math.Pow10(currency.Decimals))
	text := units.Grouped(price / minorPerMajor)
	if currency.Decimals > 0 {
		text += fmt.Sprintf(".%0*d", currency.Decimals, price%minorPerMajor)
	}
	return text + " " + terminal.EscapeControls(string(currency.Code), "")
}

// printResult prints a result as JSON, or as a line with its score, price, title and region.
func printResult(c *terminal.Command, raw json.RawMessage, asJSON bool, regionNames map[string]string,
	currency *api.Currency) error {
	if asJSON {
		_, err := fmt.Fprintf(c.Stdout, "%s\n", raw)
		return err
	}
	var result item
	if err := json.Unmarshal(raw, &result); err != nil {
		return fmt.Errorf("cannot decode the response: %w", err)
	}
	score, price, title := "", "-", ""
	details := cmp.Or(regionNames[result.Document.Region], result.Document.Region)
	if result.Score > 0 { // only results that are sorted by relevance have a score
		score = fmt.Sprintf("%6.2f ", result.Score)
	}
	if result.Document.Price != nil {
		price = formatPrice(*result.Document.Price, currency)
	}
	if currency != nil {
		price = fmt.Sprintf("%16s", price)
	}
	for n, piece := range result.Highlights.Title {
		piece = terminal.EscapeControls(piece, "")
		if n%2 == 1 {
			piece = c.Paint(terminal.Bold, piece)
		}
		title += piece
	}
	if result.Km != nil {
		details += fmt.Sprintf(", %.1f km", *result.Km)
	}
	if len(result.Lacks) > 0 {
		details += ", without " + strings.Join(result.Lacks, " ")
	} else if result.Guess {
		details += ", similar result"
	}
	if result.MoreBySeller > 0 {
		details += fmt.Sprintf(", %s more by this seller", units.Grouped(result.MoreBySeller))
	}
	_, err := fmt.Fprintf(c.Stdout, "%s%12s  %s  %s\n", score, price,
		cmp.Or(title, terminal.EscapeControls(result.Document.Title, "")),
		c.Paint(terminal.Faint, terminal.EscapeControls(details, "")))
	return err
}
