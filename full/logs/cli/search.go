package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/terminal"
	"dongne/full/logs/line"
)

const maxPageLines = 1000 // the limit for one response of /search

// search is one run of the search command.
type search struct {
	*terminal.Command
	query, from, to string
	printJSON       bool // print the stored JSON instead of formatted text
	out             *bufio.Writer
	printed         int
	incomplete      bool // a response did not cover all stored lines
}

// searchHit is a matching line in a response of /search or /tail.
type searchHit struct {
	Time  time.Time
	ID    string
	Level string // "" for none
	Line  json.RawMessage
}

// searchPage is a response of /search.
type searchPage struct {
	Items []searchHit
	// The field Nothing is set only if no line matched. It describes how the query was interpreted
	// (Read), and gives the most similar query that has a match (Nearest).
	Nothing *struct {
		Read    string
		Nearest *struct {
			Q    string
			Time time.Time
		}
	}
	Next     string
	Coverage struct {
		Complete bool
		Failed   []struct{ Split, Reason string }
	}
}

func searchLines(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	s := &search{Command: c, out: bufio.NewWriter(c.Stdout)}
	defer s.out.Flush()
	flags := flag.NewFlagSet("search", flag.ContinueOnError)
	flags.StringVar(&s.from, "from", "",
		"show only lines at or after this `time`, such as 15m, 22:47, "+
			"2026-03-01, or a timestamp copied from the output")
	flags.StringVar(&s.to, "to", "", "show only lines before this `time`")
	flags.BoolVar(&s.printJSON, "json", false, "print each line as the JSON object that is stored")
	limit := flags.Int("n", 100,
		"maximum number of `lines` to show, counted from the newest; 0 means no limit")
	follow := flags.Bool("f", false, "follow: keep running and show new lines as they arrive")
	words, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if *limit < 0 || *follow && s.to != "" {
		return terminal.ExitFailed, errors.New("-n must not be negative, and -f cannot be used with -to")
	}
	s.query = strings.Join(words, " ")
	s.from = resolveLocalTime(s.from, time.Now())
	s.to = resolveLocalTime(s.to, time.Now())
	var tail *tailStream
	if *follow { // open the stream before searching, so that no line is missed between the two
		tail, err = s.openTail(ctx, "")
		if err != nil {
			return terminal.ExitFailed, s.annotateQueryError(err)
		}
		defer tail.Close()
	}
	newestPageIDs, err := s.printStored(ctx, *limit)
	if err == nil && *follow {
		err = s.follow(ctx, tail, newestPageIDs)
	}
	switch {
	case err != nil:
		return terminal.ExitFailed, s.annotateQueryError(err)
	case s.incomplete:
		return terminal.ExitFailed, nil
	case s.printed == 0 && !*follow:
		return terminal.ExitIncomplete, nil
	}
	return terminal.ExitOK, nil
}

// resolveLocalTime converts a time that the user typed in the local time zone to RFC 3339 in UTC,
// because the service may be in another zone. Any other text, such as 15m, is returned unchanged
// for the service to parse.
func resolveLocalTime(text string, now time.Time) string {
	clock := line.Clock{Zone: time.Local, Now: now.UnixNano()}
	if ns, ok := clock.ParseUserTime(text); ok {
		return time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
	}
	return text
}

// printStored prints the newest matching lines, up to the given limit, in chronological order. A
// limit of 0 prints all matching lines. It returns the IDs of the lines in the newest page of
// results, so that -f does not print those lines again.
func (s *search) printStored(ctx context.Context, limit int) (newestPageIDs map[string]bool, err error) {
	// With a limit, fetch the newest lines first and reverse them at the end. Without one, fetch
	// the oldest first and print each page as it arrives.
	order, remaining, cursor := "desc", limit, ""
	if limit == 0 {
		order, remaining = "asc", math.MaxInt
	}
	var newest []searchHit
	for first := true; remaining > 0 && (first || cursor != ""); first = false {
		p, err := s.fetchPage(ctx, order, cursor, min(remaining, maxPageLines))
		if err != nil {
			return nil, err
		}
		remaining -= len(p.Items)
		cursor = p.Next
		if first || limit == 0 {
			newestPageIDs = map[string]bool{}
			for _, hit := range p.Items {
				newestPageIDs[hit.ID] = true
			}
		}
		if limit == 0 {
			s.printHits(p.Items)
		} else {
			newest = append(newest, p.Items...)
		}
	}
	slices.Reverse(newest)
	s.printHits(newest)
	return newestPageIDs, s.out.Flush()
}

// fetchPage requests one page of results, and prints warnings if it is incomplete or empty.
func (s *search) fetchPage(ctx context.Context, order, cursor string, limit int) (*searchPage, error) {
	params := url.Values{
		"q":      {s.query},
		"from":   {s.from},
		"to":     {s.to},
		"order":  {order},
		"cursor": {cursor},
		"limit":  {strconv.Itoa(limit)},
	}
	var p searchPage
	if err := s.Call(ctx, http.MethodGet, "/search?"+params.Encode(), nil, nil, &p); err != nil {
		return nil, err
	}
	for _, f := range p.Coverage.Failed {
		fmt.Fprintf(s.Stderr, "logs: lines may be missing: %s: %s\n", f.Split, f.Reason)
	}
	if !p.Coverage.Complete && len(p.Coverage.Failed) == 0 {
		fmt.Fprintln(s.Stderr, "logs: lines may be missing: the search timed out; try a shorter time range")
	}
	s.incomplete = s.incomplete || !p.Coverage.Complete
	s.explainNoMatch(&p)
	return &p, nil
}

// explainNoMatch prints how the service interpreted a query that matched no lines, and suggests a
// time range or a query that has a match.
func (s *search) explainNoMatch(p *searchPage) {
	if p.Nothing == nil {
		return
	}
	fmt.Fprintf(s.Stderr, "logs: no lines found. Searched for %s.\n",
		terminal.EscapeControls(p.Nothing.Read, " "))
	nearest := p.Nothing.Nearest
	if nearest == nil {
		return
	}
	matchTime := nearest.Time.Local().Format("2006-01-02 15:04:05")
	if nearest.Q == s.query {
		fmt.Fprintf(s.Stderr,
			"The most recent match is from %s. Adjust -from and -to to include it.\n", matchTime)
		return
	}
	fmt.Fprintf(s.Stderr, "A similar query matches a line from %s:\n  logs search %s\n",
		matchTime, shellQuote(nearest.Q))
}

// shellQuote quotes text as a single shell argument.
func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

var querySyntaxError = regexp.MustCompile(`^q: column (\d+): (.*)$`)

// annotateQueryError extends a query syntax error with two lines: the query, and a caret under the
// faulty column. It returns any other error unchanged.
func (s *search) annotateQueryError(err error) error {
	m := querySyntaxError.FindStringSubmatch(err.Error())
	if m == nil {
		return err
	}
	column, _ := strconv.Atoi(m[1])
	indent := ""
	for _, r := range []rune(s.query)[:min(column-1, utf8.RuneCountInString(s.query))] {
		indent += " "
		// These characters are two columns wide in a terminal.
		if unicode.In(r, unicode.Hangul, unicode.Han, unicode.Hiragana, unicode.Katakana) {
			indent += " "
		}
	}
	return fmt.Errorf("%s\n  %s\n  %s^", m[2], s.query, indent)
}
