package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"dongne/full/bench/logs/day"
	"dongne/full/bench/logs/public"
)

// generatePublicDataset returns a dataset with its queries and their expected results. It generates
// the lines from the sample logs in the directory that the flag -public names, and fails if the
// directory has no samples. If the flag is not set, it prints a hint and uses synthetic lines.
func (b *benchmark) generatePublicDataset(ctx context.Context) (*dataset, error) {
	o := b.options
	if o.publicDir == "" {
		fmt.Fprint(b.Out,
			"using generated lines; to compare on real logs, set -public to a directory of *.log files\n\n")
		return generateDataset(ctx, o.seed, o.lines)
	}
	files, err := public.Read(o.publicDir)
	if err != nil {
		return nil, fmt.Errorf("-public: %w", err)
	}
	date, err := time.Parse(time.DateOnly, day.Date)
	if err != nil {
		return nil, err
	}
	d := &dataset{seed: o.seed, lines: o.lines, newSource: func() lineSource {
		return files.New(o.seed, date, o.lines)
	}}
	d.queries = publicQueries(findRareWord(d.newSource(), o.lines/5))
	return d, d.computeExpected(ctx)
}

// findRareWord scans 200 lines, starting at firstLine, and returns the word with the most digits.
// Such a word is likely to be rare.
func findRareWord(s lineSource, firstLine int) (word string) {
	const scannedLines = 200
	var line []byte
	var e entry
	maxDigits := 0
	for i := range firstLine + scannedLines {
		line = s.Append(line[:0])
		if i < firstLine {
			continue
		}
		e.parse(line[:len(line)-1])
		for _, w := range e.words {
			digits := 0
			for _, c := range w {
				if '0' <= c && c <= '9' {
					digits++
				}
			}
			if digits > maxDigits {
				word = string(w)
				maxDigits = digits
			}
		}
	}
	return word
}

// commonCase returns a filter for VictoriaLogs that finds a phrase in upper case, and with each of
// its capital letters in either case. The LogsQL reference recommends it over the slower i(...), in
// the section "contains_common_case filter".
func commonCase(phrase string) string { return fmt.Sprintf("contains_common_case(%q)", phrase) }

// publicQueries returns the queries for the public lines. dongne always ignores case. VictoriaLogs
// gets the fastest filter that finds the same lines, except in the query "phrase in any case".
func publicQueries(rareWord string) []*querySpec {
	matchPhrase := func(phrase ...string) func(e *entry) bool {
		return func(e *entry) bool { return e.containsPhrase(phrase...) }
	}
	// count returns a query that counts the lines that contain a phrase. %22 is a quotation mark.
	count := func(text, filter string) *querySpec {
		return &querySpec{name: "count " + text,
			path:     aggregatePath("q=%22" + strings.ReplaceAll(text, " ", "+") + "%22"),
			logsql:   filter + " | stats count()",
			expected: &matchCount{match: matchPhrase(strings.Fields(text)...)}}
	}
	return []*querySpec{
		{
			name:     "rare number",
			path:     searchPath(rareWord, entireDay),
			logsql:   rareWord,
			expected: &matchingLines{match: matchPhrase(rareWord)},
		},
		{
			name:     "phrase",
			path:     searchPath(`"identification string from"`, entireDay),
			logsql:   `"identification string from"`,
			expected: &matchingLines{match: matchPhrase("identification", "string", "from")},
		},
		{
			name:     "phrase in any case",
			path:     searchPath(`"identification string from"`, entireDay),
			logsql:   `i("identification string from")`,
			expected: &matchingLines{match: matchPhrase("identification", "string", "from")},
		},
		{
			name:   "2 words in 1 h",
			path:   searchPath("authentication AND root", onlyQueryHour),
			logsql: "authentication root _time:" + day.Date + "T" + queryHour + "Z",
			expected: &matchingLines{match: func(e *entry) bool {
				return strings.HasPrefix(string(e.get("time")), day.Date+"T"+queryHour) &&
					e.containsPhrase("authentication") && e.containsPhrase("root")
			}},
		},
		{
			name:     "count by service and hour",
			path:     aggregatePath("by=service&interval=1h"),
			logsql:   "* | stats by (_time:1h, service) count()",
			expected: &groupCounts{intervalMinutes: 60, field: "service"},
		},
		{
			name:     "newest 100",
			path:     fmt.Sprintf("/search?limit=%d", newestLimit),
			logsql:   fmt.Sprintf("* | sort by (_time desc) limit %d", newestLimit),
			expected: &newestLines{},
		},
		count("info", commonCase("Info")),
		count("error", commonCase("Error")),
		count("authentication failure", `"authentication failure"`),
		count("failed password for root", `"Failed password for root"`),
		count("99", `"99"`),
	}
}

// runVictoriaPart compares dongne and VictoriaLogs on public logs.
func (b *benchmark) runVictoriaPart(ctx context.Context) error {
	d, err := b.generatePublicDataset(ctx)
	if err != nil {
		return err
	}
	b.compareWithVictoria(ctx, d)
	return nil
}

// compareWithVictoria measures both systems on d. The goal is that dongne needs no more CPU time,
// disk or memory. dongne's journal is not counted, because it holds only recent lines.
func (b *benchmark) compareWithVictoria(ctx context.Context, d *dataset) {
	b.Step("building VictoriaLogs")
	peer := buildVictoria(ctx, b.Dir)
	results := b.measureAll(ctx, []system{dongneSystem(b.program), peer}, d)
	results.Table("ms of CPU time per query; every result is verified", d.columns("cpu")...)
	goal := func(name, figure string) {
		var ratios []float64 // If they are on both sides of 1, the result is a tie.
		own, other := results.Row(dongneName).Rounds, results.Row(peer.name).Rounds
		for i := range min(len(own), len(other)) {
			ratios = append(ratios, own[i][figure]/other[i][figure])
		}
		b.Step("%s, dongne ÷ %s in each round: %.2f", name, victoriaName, ratios)
		b.Goal("dongne ÷ "+victoriaName+", "+name, "≤", results.Ratio(dongneName, peer.name, figure), 1)
	}
	goal("CPU for ingestion", "CPU s with merges")
	goal("disk without journal", "bytes without journal")
	goal("peak memory", "peak MiB")
	for _, q := range d.queries {
		goal("CPU for "+q.name, q.name+" cpu")
	}
}
