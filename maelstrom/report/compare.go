package report

import (
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dongne/maelstrom/history"
)

// comparison is what compare.html shows.
type comparison struct {
	Runs  []comparedRun // two
	Parts []comparedSection
	Plots []string
}

type comparedRun struct {
	Folder  string
	Name    string // what sets it apart from the other
	When    string
	Verdict verdict
	record
}

type comparedSection struct {
	Name string
	Rows []comparedRow
}

type comparedRow struct{ Name, First, Second, Change string }

func serveComparison(w http.ResponseWriter, r *http.Request, store fs.FS) {
	folders := r.URL.Query()["run"]
	if len(folders) != 2 {
		text := fmt.Sprintf("select exactly two runs to compare; you selected %d", len(folders))
		http.Error(w, text, http.StatusBadRequest)
		return
	}
	c := comparison{Plots: plotFiles}
	for _, dir := range folders {
		record, err := readRecord(store, dir)
		if err != nil {
			http.Error(w, fmt.Sprintf("cannot read test.json of the run %q", dir), http.StatusNotFound)
			return
		}
		renameReleasedFigures(record.Summary.Figures)
		c.Runs = append(c.Runs, comparedRun{Folder: dir, When: describeStart(&record.Run), Verdict: parseVerdict(record.Summary.Verdict), record: record})
	}
	first, second := &c.Runs[0], &c.Runs[1]
	first.Name, second.Name = runNames(compareByName(first.Run.Settings, second.Run.Settings))
	c.Parts = []comparedSection{
		{"settings that differ", differingRows(compareByName(first.Run.Settings, second.Run.Settings))},
		{"figures", compareByName(first.Summary.Figures, second.Summary.Figures)},
		{"operations", compareByName(first.Summary.operationFigures(), second.Summary.operationFigures())}}
	writePage(w, r, "compare.html", c)
}

const maxSettingsInName = 3 // settings, at most

// runNames returns short names of two runs: settings that both have, and that differ. The seed is one only where nothing else is.
func runNames(settings []comparedRow) (first, second string) {
	rows := slices.DeleteFunc(differingRows(settings), func(row comparedRow) bool { return row.First == "" || row.Second == "" })
	if others := slices.DeleteFunc(slices.Clone(rows), func(row comparedRow) bool { return row.Name == "seed" }); len(others) > 0 {
		rows = others
	}
	if len(rows) == 0 {
		return "first run", "second run"
	}
	var a, b []string
	for _, row := range rows[:min(len(rows), maxSettingsInName)] {
		if mean, distribution, _ := strings.Cut(row.First, ", "); row.Name == "latency" && strings.HasSuffix(row.Second, ", "+distribution) {
			row.First, row.Second = mean, strings.TrimSuffix(row.Second, ", "+distribution)
		}
		a, b = append(a, describeSetting(row.Name, row.First)), append(b, describeSetting(row.Name, row.Second))
	}
	return strings.Join(a, "; "), strings.Join(b, "; ")
}

// describeSetting is a setting in few words.
func describeSetting(name, value string) string {
	number, _, _ := strings.Cut(value, ":")
	switch {
	case name == "workload" || name == "program":
		return value
	case (name == "nodes" || name == "node-count") && number == "1":
		return "1 node"
	case name == "nodes" || name == "node-count":
		return number + " nodes"
	case value == "none":
		return "no " + name
	}
	return name + " " + value
}

// FirstReason is the first reason, in short.
func (s storedSummary) FirstReason() string {
	if len(s.Reasons) == 0 {
		return ""
	}
	return truncate(s.Reasons[0], maxReasonChars)
}

// operationFigures are the figures of the functions, one below the other.
func (s storedSummary) operationFigures() (list []history.Setting) {
	for _, f := range s.Functions {
		list = append(list, history.Setting{Name: f.Name + ", ok", Value: fmt.Sprintf("%s of %s", formatCount(f.OK), formatCount(f.Invoked))})
		for i, name := range []string{"median", "95th percentile", "maximum"} {
			if i < len(f.Latencies) {
				list = append(list, history.Setting{Name: f.Name + ", " + name, Value: f.Latencies[i]})
			}
		}
	}
	return list
}

// compareByName returns a row for each name, in the order of the first, and then what the second has alone.
func compareByName(first, second []history.Setting) (rows []comparedRow) {
	rowIndex := map[string]int{}
	for _, s := range first {
		rowIndex[s.Name] = len(rows)
		rows = append(rows, comparedRow{Name: s.Name, First: s.Value})
	}
	for _, s := range second {
		i, known := rowIndex[s.Name]
		if !known {
			i = len(rows)
			rows = append(rows, comparedRow{Name: s.Name})
		}
		rows[i].Second = s.Value
	}
	for i := range rows {
		rows[i].Change = describeChange(rows[i].First, rows[i].Second)
	}
	return rows
}

func differingRows(rows []comparedRow) (result []comparedRow) {
	for _, row := range rows {
		if row.First != row.Second {
			row.Change = "" // they are no results
			result = append(result, row)
		}
	}
	return result
}

// describeChange says by how much the second of two figures with the same unit is more than the first; "" if that means nothing.
func describeChange(first, second string) string {
	a, unitA := parseFigure(first)
	b, unitB := parseFigure(second)
	if unitA != unitB || !(a > 0) || a == b || second == "" {
		return ""
	}
	if b >= 10*a {
		return fmt.Sprintf("× %s", formatCount(int(b/a+.5)))
	}
	return fmt.Sprintf("%+.0f %%", 100*(b-a)/a)
}

// parseFigure reads "1,234 ms".
func parseFigure(s string) (n float64, unit string) {
	number, unit, _ := strings.Cut(s, " ")
	n, err := strconv.ParseFloat(strings.ReplaceAll(number, ",", ""), 64)
	if err != nil {
		return 0, ""
	}
	return n, unit
}
