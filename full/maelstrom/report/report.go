// Package report writes the report of a run, and serves the stored reports. Start with [Write] and
// [Handler].
//
// Reports work offline. The SVG and HTML files load no external resources, and show all their
// content without JavaScript. A run's directory contains:
//
//	index.html             the entire run on one page
//	latency-raw.svg        the latency of each operation over time
//	latency-quantiles.svg  latency quantiles over time
//	rate.svg               operations per second over time
//	why-*.svg              the messages that explain why a value is missing
//	messages.svg           a Lamport diagram of the first messages
//	messages.html          the same diagram, with controls to filter and follow messages
//	messages.jsonl         the messages as text
//	timeline.html          a column for each process, and a row for each history entry
//	unseen.svg             for kafka: the messages that no client had polled yet
//	realtime-lag-*.svg     for kafka: how far polls lagged behind
//	independent/           for lin-kv: each key's results, history and timeline
//	results.edn            the checkers' results, also as results.json
//	history.edn            the operations, also as history.jsonl and history.txt
//	test.json              the remaining data of the run, which Read needs
//	node-logs/             the nodes' stderr; the caller writes it, and the report links to it
//
// Checkers can add further files, such as elle/ (see check.Attachment).
package report

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/disk"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/nodelog"
)

// Options configure Write.
type Options struct {
	Replay string          // the command line that repeats the run; may be empty
	Causes []explain.Cause // the explanations of a failure, from explain.Causes
}

// A file is one file of a report, with the function that writes it.
type file struct {
	name  string
	write func(*bufio.Writer, *history.Run) error
}

// Write writes all files of a run's report into dir, except node-logs.
func Write(dir string, run *history.Run, results check.Results, o Options) error {
	files := []file{
		resultsEDN(results.Fields),
		{"results.json", func(w *bufio.Writer, _ *history.Run) error { return writeJSON(w, results.Fields) }},
		historyEDN,
		historyJSON,
		{"history.txt", writeText},
		{"messages.jsonl", writeEvents},
		{"test.json", func(w *bufio.Writer, _ *history.Run) error {
			return writeJSON(w, newRecord(run, results, o))
		}},
		{"messages.svg", drawMessages},
		{"messages.html", writeMessages},
		timelineFile(""),
	}
	plots := []file{{plotFiles[0], drawLatency}, {plotFiles[1], drawQuantiles}, {plotFiles[2], drawRate}}
	if run.Workload == "kafka" {
		plots = append(plots, kafkaPlots(run)...)
	}
	keys := splitByKey(run, results)
	for _, k := range keys {
		if err := writeKey(dir, k); err != nil {
			return fmt.Errorf("report: write key %s: %w", k.Key, err)
		}
	}
	index := file{"index.html", func(w *bufio.Writer, _ *history.Run) error {
		return writeIndex(w, dir, run, results, o, plots, keys)
	}}
	files = slices.Concat(files, plots, causeFiles(o.Causes), []file{index})
	if err := writeFiles(dir, run, files...); err != nil {
		return fmt.Errorf("report: write %w", err)
	}
	return writeAttachments(dir, results.Attachments)
}

func writeAttachments(dir string, attachments []check.Attachment) error {
	for _, e := range attachments {
		if !filepath.IsLocal(e.Name) {
			return fmt.Errorf("report: invalid attachment name %q", e.Name)
		}
		name := filepath.Join(dir, e.Name)
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, e.Content, 0o644))
		if err != nil {
			return fmt.Errorf("report: write %s: %w", e.Name, err)
		}
	}
	return nil
}

// writeFiles replaces each file atomically. A file's write function may ignore the errors of
// individual writes, because a bufio.Writer remembers the first error and returns it from Flush.
func writeFiles(dir string, run *history.Run, files ...file) error {
	for _, f := range files {
		options := disk.Options{Suffix: ".new", Perm: 0o666}
		err := disk.Write(filepath.Join(dir, f.name), options, func(out *os.File) error {
			w := bufio.NewWriterSize(out, 64<<10)
			return errors.Join(f.write(w, run), w.Flush())
		})
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

var (
	historyEDN = file{"history.edn", func(w *bufio.Writer, run *history.Run) error {
		return history.WriteEDN(w, run.Ops)
	}}
	historyJSON = file{"history.jsonl", func(w *bufio.Writer, run *history.Run) error {
		return history.WriteJSON(w, run.Ops)
	}}
)

// textFile returns a file with fixed contents.
func textFile(name string, text []byte) file {
	return file{name, func(w *bufio.Writer, _ *history.Run) error {
		_, err := w.Write(text)
		return err
	}}
}

func resultsEDN(fields edn.Map) file {
	return textFile("results.edn", append(edn.AppendIndented(nil, fields), '\n'))
}

func writeJSON(w io.Writer, value any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// writeText writes history.txt, with one line for each history entry: its process, type, operation
// name, value and error.
func writeText(w *bufio.Writer, run *history.Run) error {
	nameWidth := 0
	for _, op := range run.Ops {
		nameWidth = max(nameWidth, len(op.F))
	}
	for _, op := range run.Ops {
		fmt.Fprintf(w, "%-8s\t%-6s\t%-*s\t", processName(op.Process), op.Type, nameWidth, op.F)
		if op.Value == nil {
			w.WriteString("null")
		} else {
			w.Write(op.Value)
		}
		if text := errorText(&op); text != "" {
			// Keep the entry on one line.
			w.WriteString("\t" + nodelog.Printable(strings.Join(strings.Fields(text), " ")))
		}
		w.WriteByte('\n')
	}
	return nil
}

func processName(process int) string {
	if process == history.Nemesis {
		return "nemesis"
	}
	return strconv.Itoa(process)
}

// errorText returns why an operation did not succeed, or "" if it did.
func errorText(op *history.Op) string {
	parts := []string{op.Error.Name, op.Error.Text}
	text := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ": ")
	if !strings.Contains(text, op.Exception) { // the exception often repeats the error
		text = strings.TrimPrefix(text+": "+op.Exception, ": ")
	}
	if op.CustomCode != 0 {
		text += fmt.Sprintf(" (code %d)", op.CustomCode)
	}
	return text
}

const abortReasonFile = "error.txt" // exists only in a run that reached no verdict

// WriteAborted writes the history of a run that reached no verdict, and the error that caused the
// abort. It returns that error, joined with any write error.
func WriteAborted(dir string, run *history.Run, cause error) error {
	settings := file{"test.json", func(w *bufio.Writer, _ *history.Run) error {
		return writeJSON(w, record{Run: history.Run{Workload: run.Workload, Settings: run.Settings}})
	}}
	reason := textFile(abortReasonFile, []byte(cause.Error()))
	return errors.Join(cause, writeFiles(dir, run, reason, settings, historyEDN, historyJSON))
}
