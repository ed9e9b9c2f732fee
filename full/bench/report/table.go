package report

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
)

// A Row holds the results of one system.
type Row struct {
	Name       string
	SkipReason string    // why the row has no figures; empty if it can be measured
	Rounds     []Figures // filled in by Compare
}

// Rows returns a row for each name.
func Rows(names ...string) (rows []Row) {
	for _, name := range names {
		rows = append(rows, Row{Name: name})
	}
	return rows
}

// Values returns the sorted values of a figure, from all rounds that have it.
func (r Row) Values(figure string) (values []float64) {
	for _, figures := range r.Rounds {
		if value, ok := figures[figure]; ok {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values
}

// Median returns the median of a figure over the rounds, or 0 if it was not measured.
func (r Row) Median(figure string) float64 { return Median(r.Values(figure)) }

// Set stores a figure with the same value in every round. Use it for a value that was computed from
// the medians of other figures, so that a column can print it.
func (r Row) Set(figure string, value float64) {
	for _, figures := range r.Rounds {
		figures[figure] = value
	}
}

// Column prints the median of one figure for each row, or "-" if the row does not have it.
type Column struct {
	heading, figure string
	format          func(float64) string
	withRange       bool
}

// Formatted returns a column for the figure that has the same name as its heading.
func Formatted(heading string, format func(float64) string) Column {
	return Column{heading: heading, figure: heading, format: format}
}

// Number returns a column that formats its figure with a Printf format.
func Number(heading, format string) Column {
	return Formatted(heading, func(value float64) string { return fmt.Sprintf(format, value) })
}

// Integer returns a column that formats its figure with FormatCount.
func Integer(heading string) Column { return Formatted(heading, FormatCount) }

// Millis returns a column for a figure in milliseconds.
func Millis(heading string) Column { return Number(heading, "%.2f ms") }

// Of returns a copy of the column that prints the named figure. Use it when the figure's name
// differs from the heading.
func (c Column) Of(figure string) Column {
	c.figure = figure
	return c
}

// WithRange returns a copy of the column that also prints the minimum and maximum of all rounds.
func (c Column) WithRange() Column {
	c.withRange = true
	return c
}

// Table prints a line for each row that was measured, followed by the SkipReason of each remaining
// row.
func (r *Report) Table(title string, rows []Row, columns ...Column) {
	fmt.Fprintln(r.Out, title)
	w := tabwriter.NewWriter(r.Out, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "  system")
	for _, c := range columns {
		fmt.Fprint(w, "\t", c.heading)
		if c.withRange {
			fmt.Fprint(w, "\t")
		}
	}
	fmt.Fprintln(w)
	var remarks strings.Builder
	for _, row := range rows {
		if row.SkipReason != "" {
			fmt.Fprintf(&remarks, "  %s: %s\n", row.Name, row.SkipReason)
			continue
		}
		fmt.Fprint(w, "  ", row.Name)
		for _, c := range columns {
			fmt.Fprint(w, "\t", c.cell(row))
		}
		fmt.Fprintln(w)
	}
	w.Flush()
	fmt.Fprintln(r.Out, &remarks)
}

func (c Column) cell(row Row) string {
	text, values := "-", row.Values(c.figure)
	if len(values) > 0 {
		text = c.format(Median(values))
	}
	if c.withRange {
		text += "\t" + FormatRange(values, c.format)
	}
	return text
}
