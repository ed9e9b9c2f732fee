package report

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Results are the rows of a comparison with their figures.
type Results struct {
	Rows []Row

	rounds int
	report *Report
}

// Row returns the row with the given name, or an empty row if there is none.
func (r Results) Row(name string) Row {
	for _, row := range r.Rows {
		if row.Name == name {
			return row
		}
	}
	return Row{}
}

// Median returns the median of a row's figure, or 0 if it was not measured.
func (r Results) Median(name, figure string) float64 { return r.Row(name).Median(figure) }

// Ratio divides the medians of one figure in two rows. The numerator and denominator arguments are
// the names of the rows. If either row was not measured, the result is 0, infinite or NaN, which
// Goal reports as not measured.
func (r Results) Ratio(numerator, denominator, figure string) float64 {
	return r.Median(numerator, figure) / r.Median(denominator, figure)
}

// Table prints the rows under a title that says how many rounds there were.
func (r Results) Table(title string, columns ...Column) {
	rounds := fmt.Sprintf("medians of %d rounds", r.rounds)
	switch r.rounds {
	case 0:
		rounds = "not measured"
	case 1:
		rounds = "one round"
	}
	r.report.Table(title+"; "+rounds, r.Rows, columns...)
}

// ErrNoTime means that a measurement was skipped or canceled for lack of time.
var ErrNoTime = errors.New("out of time")

const (
	outOfTimeReason = "not measured: out of time"
	// In the first round, a system may use firstRoundAllowance times an equal share of the
	// remaining time, because some systems need longer than others.
	firstRoundAllowance = 1.5
)

// A Measure measures the system in row i once. It can store files in dir, an empty directory that
// is deleted afterwards.
type Measure func(ctx context.Context, i int, dir string) (Figures, error)

// Compare measures all rows in turn, for at most n rounds. If a row fails, or runs out of time in
// the first round, its figures are dropped and its SkipReason is set. Another round starts only if
// the remaining time is enough for the longest round so far. An incomplete round is discarded, so
// all rows have the same number of rounds.
func (r *Report) Compare(ctx context.Context, n int, rows []Row, measure Measure) Results {
	results := Results{Rows: slices.Clone(rows), report: r}
	var longest time.Duration
	for round := range n {
		if round > 0 && TimeLeft(ctx) < longest {
			r.Step("not enough time for another round")
			break
		}
		got, elapsed := r.measureRound(ctx, round, n, results.Rows, measure)
		// A nil map means that the time ran out. An empty map means that no row could be measured.
		if got == nil {
			r.Step("discarding round %d, which ran out of time", round+1)
		}
		if len(got) == 0 {
			break
		}
		for i, figures := range got {
			results.Rows[i].Rounds = append(results.Rows[i].Rounds, figures)
		}
		longest = max(longest, elapsed)
		results.rounds++
	}
	return results
}

// measureRound measures all rows that are not skipped. It returns their figures by row index, and
// the time that the successful measurements took. It returns nil if the time ran out in a round
// other than the first.
func (r *Report) measureRound(ctx context.Context, round, maxRounds int, rows []Row,
	measure Measure) (got map[int]Figures, elapsed time.Duration) {
	var pending []int
	for i, row := range rows {
		if row.SkipReason == "" {
			pending = append(pending, i)
		}
	}
	got = map[int]Figures{}
	for done, i := range pending {
		name := rows[i].Name
		r.Step("round %d of at most %d: %s", round+1, maxRounds, name)
		share := 1.0
		if round == 0 {
			share = min(1, firstRoundAllowance/float64(len(pending)-done))
		}
		start := time.Now()
		figures, err := measure.runOnce(ctx, share, i)
		switch {
		case err == nil:
			got[i] = figures
			elapsed += time.Since(start)
		case !errors.Is(err, ErrNoTime):
			rows[i] = Row{Name: name, SkipReason: "failed: " + strings.ReplaceAll(err.Error(), "\n", " ")}
			r.Failed = errors.Join(r.Failed, fmt.Errorf("%s: %w", name, err))
		case round == 0:
			rows[i].SkipReason = outOfTimeReason
			r.NoteSkipped("%s", name)
		default:
			return nil, elapsed
		}
	}
	return got, elapsed
}

// runOnce measures row i within a share of the remaining time. It returns ErrNoTime for any failure
// after that deadline.
func (measure Measure) runOnce(ctx context.Context, share float64, i int) (Figures, error) {
	ctx, cancel := WithTimeShare(ctx, share)
	defer cancel()
	if isExpired(ctx) {
		return nil, ErrNoTime
	}
	dir, err := os.MkdirTemp("", "dongne-bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	figures, err := measure(ctx, i, dir)
	if err != nil && isExpired(ctx) {
		return nil, ErrNoTime
	}
	return figures, err
}
