package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/search/demo"
	"dongne/search/index"
	"dongne/search/segment"
	"dongne/search/shard"
)

const (
	latencyGoal = 0.5 // ms that one answer in a hundred may take longer, in process
	diskGoal    = 1.3 // times the listings as lines of JSON, at most
	changeEvery = 10  // of so many listings one is deleted or replaced, and nothing of that is forgotten yet
)

// live is listings with all that they have, in a shard where some were deleted and others replaced.
type live struct {
	*ours
	disk float64 // bytes, before the changes
}

func openLive(dir string, seed uint64, n int, regions []shard.Region) (*live, error) {
	e, err := openOurs(dir)
	if err != nil {
		return nil, err
	}
	l := &live{ours: e.(*ours)}
	next, seq := listings(seed, regions), uint64(0)
	for first := 0; first < n; first += batchTitles {
		var writes []index.Write
		for range min(batchTitles, n-first) {
			seq++
			writes = append(writes, write(seq, next()))
		}
		l.Apply(seq, writes)
	}
	if err := l.settle(); err != nil {
		return nil, err
	}
	if l.disk, err = proc.DiskBytes(dir); err != nil {
		return nil, err
	}
	var changes []index.Write
	for number := 0; number < n; number += changeEvery {
		seq++
		changes = append(changes, index.Write{Seq: seq, ID: strconv.Itoa(number), Document: changed(next, number)})
	}
	l.Apply(seq, changes)
	_, failed := l.Checkpoint()
	l.lexicon, err = l.Lexicon()
	return l, errors.Join(err, failed)
}

// changed returns what takes the place of a listing; nil: it is deleted.
func changed(next func() segment.Document, number int) *segment.Document {
	if number%(2*changeEvery) == 0 {
		return nil
	}
	d := next()
	d.ID = strconv.Itoa(number)
	return &d
}

// learnLive learns the same listings.
func learnLive(seed uint64, n int, regions []shard.Region) *truth {
	t, next := newTruth(n), listings(seed, regions)
	for number := range n {
		d := next()
		t.set(number, &d)
	}
	for number := 0; number < n; number += changeEvery {
		t.set(number, changed(next, number))
	}
	return t
}

// liveKinds are questions with a filter, and such as people type.
func (b *benchmark) liveKinds(regions []shard.Region) []kind {
	filtered, asTyped := kind{name: "2-3 words and a filter"}, kind{name: "search box text in a few regions"}
	for i, q := range ask(b.seed, makeTitles(b.seed, b.documents), b.asks, false) {
		low, high := int64(10_000), int64(100_000)
		q.Filter = fmt.Sprintf("price:%d..%d", low, high)
		q.keep = func(d *segment.Document) bool { return d.Price >= low && d.Price <= high }
		if i%2 == 0 {
			q.Filter = "-fields.condition:새상품"
			q.keep = func(d *segment.Document) bool {
				return !slices.ContainsFunc(d.Fields,
					func(f segment.Field) bool { return f.Name == "condition" && f.Value == "새상품" })
			}
		}
		filtered.questions = append(filtered.questions, q)
	}
	for next := demo.Queries(b.seed, regions); len(asTyped.questions) < b.asks; {
		if q := next(); q.Near == nil {
			asTyped.questions = append(asTyped.questions, typed(q))
		}
	}
	return []kind{filtered, asTyped}
}

// live measures answers among deletions, with filters and within regions.
func (b *benchmark) live(ctx context.Context) error {
	regions := demo.Regions(b.seed, demo.RegionsUsual)
	kinds := b.liveKinds(regions)
	var answers [][]found
	results := b.Compare(ctx, b.Rounds, report.Rows(oursName),
		func(_ context.Context, _ int, dir string) (report.Figures, error) {
			l, err := openLive(dir, b.seed, b.documents, regions)
			if err != nil {
				return nil, err
			}
			defer l.Close()
			m := measured{Figures: report.Figures{"disk": l.disk}}
			t := task{Questions: questionsOf(kinds), Length: b.Duration(), Profile: b.profile, name: "live"}
			err = t.answer(l, &m)
			answers = m.Answers
			return m.Figures, err
		})
	ours := results.Rows[0]
	if ours.SkipReason == "" {
		b.Step("verifying the results")
		if err := checkAll(ctx, learnLive(b.seed, b.documents, regions), kinds, answers); err != nil {
			return err
		}
	}
	title := fmt.Sprintf(
		"%s listings with all fields, one in %d deleted or replaced; every result is verified",
		report.FormatCount(b.documents), changeEvery)
	results.Table(title, answerColumns(kinds)...)
	for i, k := range kinds {
		b.Goal(k.name+": p99 in ms", "≤", ours.Median(figure(i, "p99"))/1e3, latencyGoal)
	}
	lines, err := b.generated(ctx, "listings", b.documents)
	if err != nil {
		return err
	}
	b.Goal("disk use ÷ size of the listings as JSON lines", "≤",
		ours.Median("disk")/float64(len(lines)), diskGoal)
	return nil
}

// checkAll compares all answers with the truth.
func checkAll(ctx context.Context, t *truth, kinds []kind, answers [][]found) error {
	for k := range kinds {
		for i, q := range kinds[k].questions {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err := t.check(q, t.answer(q), answers[k][i], true); err != nil {
				return fmt.Errorf("%s %q: %w", kinds[k].name, q, err)
			}
		}
	}
	return nil
}
