package main

import (
	"os"
	"testing"

	"dongne/full/bench/proc"
	"dongne/full/bench/report/reporttest"
)

func TestMain(m *testing.M) {
	proc.RunIfWorker(task.measure)
	os.Exit(m.Run())
}

func TestRunPrintsEveryFigure(t *testing.T) {
	reporttest.Run(t, quick.run, dongneVips, dongneGo, sharp, "CPU time with vips ÷ sharp: ")
}
