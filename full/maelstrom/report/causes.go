package report

import (
	"bufio"
	"fmt"
	"slices"

	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
)

const (
	causeColumnWidth = 110       // pixels
	minCauseWidth    = 390       // pixels
	allClients       = "clients" // the name of the column that all clients share
)

// A causeView is the explanation of a failure, as index.html shows it.
type causeView struct {
	explain.Cause
	Picture  string // the diagram's file name, or "" if none of its messages was recorded
	MinWidth int    // the smallest width in pixels at which the diagram is legible
	Link     string // the URL of Cause.Message in the full diagram, or "" if it is not drawn there
}

func causeViews(run *history.Run, causes []explain.Cause) (all []causeView) {
	drawn := run.Journal.Events[:min(len(run.Journal.Events), maxDrawnEvents)]
	for i, c := range causes {
		view := causeView{Cause: c}
		if len(c.Events) > 0 {
			view.Picture = causeFileName(i)
			view.MinWidth = causeDiagramWidth(causeEvents(run, c)) * 3 / 4
		}
		isCauseMessage := func(e history.Event) bool { return e.ID == c.Message }
		if c.Message >= 0 && slices.ContainsFunc(drawn, isCauseMessage) {
			view.Link = fmt.Sprintf("messages.html#m%d", c.Message)
		}
		all = append(all, view)
	}
	return all
}

func causeFileName(i int) string { return fmt.Sprintf("why-%d.svg", i+1) }

// causeFiles returns a diagram for each cause that has recorded messages.
func causeFiles(causes []explain.Cause) (files []file) {
	for i, c := range causes {
		if len(c.Events) > 0 {
			files = append(files, file{causeFileName(i), func(w *bufio.Writer, run *history.Run) error {
				return drawCause(w, run, c)
			}})
		}
	}
	return files
}

// causeEvents returns the events of a cause, with every client renamed to allClients.
func causeEvents(run *history.Run, c explain.Cause) (events []history.Event) {
	for _, i := range c.Events {
		e := run.Journal.Events[i]
		for _, name := range []*string{&e.Src, &e.Dest} {
			if history.IsClient(*name) {
				*name = allClients
			}
		}
		events = append(events, e)
	}
	return events
}

func causeDiagramWidth(events []history.Event) int {
	endpoints := map[string]bool{}
	for _, e := range events {
		endpoints[e.Src], endpoints[e.Dest] = true, true
	}
	return max(minCauseWidth, timeGutter+causeColumnWidth*len(endpoints))
}

// drawCause draws a diagram with only the messages that belong to a cause. It also shows the faults
// that were active when one of these messages was sent or received.
func drawCause(w *bufio.Writer, run *history.Run, c explain.Cause) error {
	events := causeEvents(run, c)
	activeAtAnEvent := func(f history.Fault) bool {
		return slices.ContainsFunc(events, func(e history.Event) bool {
			return f.From <= e.Time && e.Time <= f.To
		})
	}
	faults := slices.DeleteFunc(run.Faults(), func(f history.Fault) bool { return !activeAtAnEvent(f) })
	const partial = false // the diagram is not cut off at an event limit
	d := newDiagram(w, events, faults, nil, partial)
	d.width = float64(causeDiagramWidth(events))
	d.rowsPerTimeLabel = 1
	d.draw("The messages that explain the failure", run.Nodes, "")
	return nil
}
