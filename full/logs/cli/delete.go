package cli

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/terminal"
	"dongne/full/logs/store"
)

func deleteLines(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags := flag.NewFlagSet("delete", flag.ContinueOnError)
	from := flags.String("from", "",
		"delete only lines at or after this `time`, in the same formats as for search")
	to := flags.String("to", "",
		"delete only lines before this `time`; if unset, 30 minutes from now, "+
			"so matching new lines are rejected until then")
	yes := flags.Bool("yes", false, "delete the lines; without this flag, they are only previewed")
	withdraw := flags.Uint64("withdraw", 0,
		"accept new lines again that the deletion with this `number` covers; restores no lines")
	words, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if *withdraw > 0 {
		if len(words) > 0 {
			return terminal.ExitFailed, errors.New("-withdraw cannot be used with a query")
		}
		err = c.Call(ctx, http.MethodDelete, fmt.Sprint("/admin/deletions/", *withdraw), nil, nil, nil)
		if err != nil {
			return terminal.ExitFailed, err
		}
		fmt.Fprintln(c.Stdout, "The deletion is withdrawn, and no longer rejects lines.")
		return terminal.ExitOK, nil
	}
	s := &search{Command: c, query: strings.Join(words, " ")}
	if s.query == "" {
		return terminal.ExitFailed, errors.New(
			"a query is required, in the same syntax as for search; use '*' to delete all lines")
	}
	body, err := json.Marshal(map[string]any{
		"q":       s.query,
		"from":    resolveLocalTime(*from, time.Now()),
		"to":      resolveLocalTime(*to, time.Now()),
		"preview": !*yes,
	})
	if err != nil {
		return terminal.ExitFailed, err
	}
	var response struct {
		store.Preview
		Number     uint64
		Q          string
		To         time.Time
		SplitsLeft int `json:"splits_left"`
	}
	header := http.Header{"Content-Type": {"application/json"}}
	if err := c.Call(ctx, http.MethodPost, "/admin/deletions", body, header, &response); err != nil {
		return terminal.ExitFailed, s.annotateQueryError(err)
	}
	count := formatLineCount(response.Lines)
	if !response.Complete {
		count = "at least " + count
	}
	end := response.To.Local().Format("2006-01-02 15:04:05 MST")
	if !*yes {
		printPreview(c, response.Preview)
		fmt.Fprintf(c.Stdout,
			"%s would be deleted by the query %s. Add -yes to confirm.\n"+
				"New matching lines would be rejected too, if their time is before %s. "+
				"Use -to to end the range earlier.\n",
			count, terminal.EscapeControls(response.Q, " "), end)
		return terminal.ExitOK, nil
	}
	fmt.Fprintf(c.Stdout, "%s deleted\n"+
		"New matching lines are rejected too, if their time is before %s.\n"+
		"This rule lasts 30 days. To end it, run: logs delete -withdraw %d\n",
		count, end, response.Number)
	if response.SplitsLeft > 0 {
		fmt.Fprintf(c.Stdout,
			"%d files are still being processed in the background; "+
				"until then, searches may return some of the lines\n", response.SplitsLeft)
	}
	return terminal.ExitOK, nil
}

// printPreview prints the matched values with their counts, and some of the lines.
func printPreview(c *terminal.Command, p store.Preview) {
	for _, value := range slices.Sorted(maps.Keys(p.Values)) {
		fmt.Fprintf(c.Stdout, "%12s with %s\n",
			formatLineCount(p.Values[value]), terminal.EscapeControls(value, " "))
	}
	if len(p.Values) == store.MaxPreviewValues {
		fmt.Fprintln(c.Stdout, "The list is full, so more values may match.")
	}
	for _, sample := range p.Samples {
		fmt.Fprintf(c.Stdout, "For example: %.300s\n", terminal.EscapeControls(string(sample), " "))
	}
}
