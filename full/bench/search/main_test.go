package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	proc.RunIfWorker(task.measure)
	os.Exit(m.Run())
}

func TestRunPrintsEveryFigure(t *testing.T) {
	o := options{Options: report.Options{Seconds: 0.05, Rounds: 1}, documents: 5000, queryCount: 50, seed: 1}
	reporttest.Run(t, o.run, "AND queries per CPU second ÷ Bleve: ", "OR queries per CPU second ÷ FTS5: ",
		"titles indexed per CPU second ÷ FTS5: ",
		"peak memory ÷ Bleve: ",
		"largest difference from FTS5's scores, in millionths: ",
		"CPU time of a common word with the default matching ÷ as a whole word: ",
		"p99 delay until an acknowledged write is searchable, ms: ",
		"p99 with deliberately slow queries ÷ without them: ")
}

func TestLoadTitlesFromFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "titles.txt")
	// Each key is the content of a file. Its value is the expected titles, joined with "|", or a
	// part of the expected error.
	for content, want := range map[string]string{
		"\ufeff[급처] iPhone 14 급처!\r\n\r\n의자\r\n": "급처 iphone 14|의자",
		"의자\n":             "three words",
		"\xc0\xc7\xc0\xda": "not valid UTF-8",
	} {
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		titles, err := titleSource{File: file}.load()
		isWantedError := err != nil && strings.Contains(err.Error(), want)
		if strings.Join(titles, "|") != want && !isWantedError {
			t.Errorf("load() of a file with %q = %q, %v; want %q", content, titles, err, want)
		}
	}
}

func TestReferenceRejectsWrongResults(t *testing.T) {
	titles := []string{"빨간 자전거", "파란 자전거 팝니다", "빨간 의자", "빨간 자전거 자전거", "책상", "책상 의자", "시계", "새 시계"}
	ref := newTitleReference(titles)
	q := searchQuery{Words: []string{"빨간", "자전거"}}
	want := ref.search(q)
	correctResult := func() searchResult {
		f := searchResult{Total: 2}
		// Only titles 0 and 3 contain both words.
		for _, number := range []int{0, 3} {
			score := ref.score(number, q, want.frequencies)
			f.Hits = append(f.Hits, hit{Number: number, Score: score, Title: titles[number]})
		}
		return f
	}
	if err := ref.check(q, want, correctResult(), true); err != nil {
		t.Fatalf("check(correct result) = %v, want nil", err)
	}
	for name, corrupt := range map[string]func(f *searchResult){
		"a wrong total":                  func(f *searchResult) { f.Total++ },
		"a missing hit":                  func(f *searchResult) { f.Hits = f.Hits[:1] },
		"a duplicate hit":                func(f *searchResult) { f.Hits[1] = f.Hits[0] },
		"a document that does not match": func(f *searchResult) { f.Hits[1] = hit{1, f.Hits[1].Score, titles[1]} },
		"a wrong title":                  func(f *searchResult) { f.Hits[1].Title = titles[2] },
		"a wrong score":                  func(f *searchResult) { f.Hits[0].Score += 2 * scoreTolerance },
		"the wrong order":                func(f *searchResult) { f.Hits[0], f.Hits[1] = f.Hits[1], f.Hits[0] },
	} {
		f := correctResult()
		corrupt(&f)
		if ref.check(q, want, f, true) == nil {
			t.Errorf("check(result with %s) = nil, want an error", name)
		}
	}
}
