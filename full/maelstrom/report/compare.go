package report

import (
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

// A comparison is the data for compare.html.
type comparison struct {
	Runs  []comparedRun // always two
	Parts []comparedSection
	Plots []string
}

type comparedRun struct {
	Folder  string
	Name    string // the settings that distinguish it from the other run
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
	dirs := r.URL.Query()["run"]
	if len(dirs) != 2 {
		text := fmt.Sprintf("select exactly two runs to compare; you selected %d", len(dirs))
		http.Error(w, text, http.StatusBadRequest)
		return
	}
	c := comparison{Plots: plotFiles}
	for _, dir := range dirs {
		record, err := readRecord(store, dir)
		if err != nil {
			http.Error(w, fmt.Sprintf("cannot read test.json of the run %q", dir), http.StatusNotFound)
			return
		}
		renameReleasedFigures(record.Summary.Figures)
		c.Runs = append(c.Runs, comparedRun{
			Folder:  dir,
			When:    describeStart(&record.Run),
			Verdict: parseVerdict(record.Summary.Verdict),
			record:  record,
		})
	}
	first, second := &c.Runs[0], &c.Runs[1]
	first.Name, second.Name = runNames(compareByName(first.Run.Settings, second.Run.Settings))
	c.Parts = []comparedSection{
		{"settings that differ", differingRows(compareByName(first.Run.Settings, second.Run.Settings))},
		{"figures", compareByName(first.Summary.Figures, second.Summary.Figures)},
		{"operations", compareByName(first.Summary.operationFigures(), second.Summary.operationFigures())}}
	writePage(w, r, "compare.html", c)
}

const maxSettingsInName = 3

// runNames returns a short name for each of two runs. A name lists the settings that both runs
// have, but with different values. A name includes the seed only if no other setting differs.
func runNames(settings []comparedRow) (first, second string) {
	rows := slices.DeleteFunc(differingRows(settings), func(row comparedRow) bool {
		return row.First == "" || row.Second == ""
	})
	withoutSeed := slices.DeleteFunc(slices.Clone(rows), func(row comparedRow) bool {
		return row.Name == "seed"
	})
	if len(withoutSeed) > 0 {
		rows = withoutSeed
	}
	if len(rows) == 0 {
		return "first run", "second run"
	}
	var a, b []string
	for _, row := range rows[:min(len(rows), maxSettingsInName)] {
		// A latency has the form "10ms, constant". Omit the distribution if it is the same in both
		// runs.
		mean, distribution, _ := strings.Cut(row.First, ", ")
		if row.Name == "latency" && strings.HasSuffix(row.Second, ", "+distribution) {
			row.First, row.Second = mean, strings.TrimSuffix(row.Second, ", "+distribution)
		}
		a = append(a, describeSetting(row.Name, row.First))
		b = append(b, describeSetting(row.Name, row.Second))
	}
	return strings.Join(a, "; "), strings.Join(b, "; ")
}

// describeSetting returns a setting as a short phrase, such as "3 nodes" or "no nemesis".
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

// FirstReason returns the start of the first reason for the verdict, or "" if there is none.
func (s storedSummary) FirstReason() string {
	if len(s.Reasons) == 0 {
		return ""
	}
	return truncate(s.Reasons[0], maxReasonChars)
}

// operationFigures returns the success count and the latencies of each kind of operation, as one
// list.
func (s storedSummary) operationFigures() (list []history.Setting) {
	for _, f := range s.Functions {
		list = append(list, history.Setting{
			Name:  f.Name + ", ok",
			Value: fmt.Sprintf("%s of %s", units.Grouped(f.OK), units.Grouped(f.Invoked)),
		})
		for i, name := range []string{"median", "95th percentile", "maximum"} {
			if i < len(f.Latencies) {
				list = append(list, history.Setting{Name: f.Name + ", " + name, Value: f.Latencies[i]})
			}
		}
	}
	return list
}

// compareByName returns a row for each name in either list. The names in the first list keep their
// order, and are followed by the names that are only in the second list.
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
			row.Change = "" // a percentage makes no sense for a setting
			result = append(result, row)
		}
	}
	return result
}

// describeChange returns the relative change between two figures, such as "+50 %" or "× 12". It
// returns "" if the figures are equal, if their units differ, or if the first figure is not a
// positive number.
func describeChange(first, second string) string {
	a, unitA := parseFigure(first)
	b, unitB := parseFigure(second)
	if unitA != unitB || !(a > 0) || a == b || second == "" {
		return ""
	}
	if b >= 10*a {
		return fmt.Sprintf("× %s", units.Grouped(int(b/a+.5)))
	}
	return fmt.Sprintf("%+.0f %%", 100*(b-a)/a)
}

// parseFigure parses a figure such as "1,234 ms". It returns 0 and "" if s does not start with a
// number.
func parseFigure(s string) (n float64, unit string) {
	number, unit, _ := strings.Cut(s, " ")
	n, err := strconv.ParseFloat(strings.ReplaceAll(number, ",", ""), 64)
	if err != nil {
		return 0, ""
	}
	return n, unit
}
