package report

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

// A record is the content of test.json. It has all data of a run except the operations, which are
// in history.jsonl, and the messages, which are in messages.jsonl.
type record struct {
	Run     history.Run // without Ops and Journal.Events
	Check   check.Options
	Replay  string
	Summary storedSummary
}

// A storedSummary has the results that the list of runs and the comparison of two runs show.
type storedSummary struct {
	Verdict   string // "true", "false" or "unknown"
	Reasons   []string
	Figures   []history.Setting
	Functions []operationStats
}

func newRecord(run *history.Run, results check.Results, o Options) record {
	r := record{Run: *run, Check: results.Options, Replay: o.Replay}
	r.Run.Ops, r.Run.Journal.Events = nil, nil
	r.Summary = storedSummary{
		Verdict:   results.Valid.String(),
		Reasons:   results.Reasons,
		Figures:   allFigures(run, results),
		Functions: computeOperationStats(run, results.Options.Compat),
	}
	return r
}

// message is one line of messages.jsonl.
type message struct {
	Time time.Duration   `json:"time"` // nanoseconds
	Type string          `json:"type"` // "send" or "recv"
	ID   int64           `json:"id"`
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`
}

func writeEvents(w *bufio.Writer, run *history.Run) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	for _, e := range run.Journal.Events {
		m := message{e.Time, "send", e.ID, e.Src, e.Dest, e.Body}
		if e.Received {
			m.Type = "recv"
		}
		if err := enc.Encode(m); err != nil {
			return err
		}
	}
	return nil
}

func readEvents(r io.Reader) (events []history.Event, err error) {
	dec := json.NewDecoder(r)
	for dec.More() {
		var m message
		if err := dec.Decode(&m); err != nil {
			return nil, fmt.Errorf("message %d: %w", len(events)+1, err)
		}
		events = append(events, history.Event{
			Time:     m.Time,
			ID:       m.ID,
			Received: m.Type == "recv",
			Src:      m.Src,
			Dest:     m.Dest,
			Body:     m.Body,
		})
	}
	return events, nil
}

// Read loads a stored run from dir, with the options that are needed to check it and to write its
// report again. It fails if the run was not completed.
func Read(dir string) (*history.Run, check.Options, Options, error) {
	store := os.DirFS(dir)
	r, err := readRecord(store, ".")
	if err == nil {
		err = readFile(store, "history.jsonl", func(in io.Reader) (err error) {
			r.Run.Ops, err = history.ReadJSON(in)
			return err
		})
	}
	if err == nil {
		err = readFile(store, "messages.jsonl", func(in io.Reader) (err error) {
			r.Run.Journal.Events, err = readEvents(in)
			return err
		})
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, check.Options{}, Options{},
			fmt.Errorf("report: %s does not contain a completed run: %w", dir, err)
	} else if err != nil {
		return nil, check.Options{}, Options{}, fmt.Errorf("report: read the run in %s: %w", dir, err)
	}
	return &r.Run, r.Check, Options{Replay: r.Replay}, nil
}

func readRecord(store fs.FS, dir string) (r record, err error) {
	err = readFile(store, path.Join(dir, "test.json"), func(in io.Reader) error {
		return json.NewDecoder(in).Decode(&r)
	})
	return r, err
}

func readFile(store fs.FS, name string, read func(io.Reader) error) error {
	f, err := store.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := read(bufio.NewReader(f)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// Find returns the directory of a run. The selector is either a path, which is returned unchanged,
// or an index into all runs of the store. Index 0 is the oldest run, and negative indexes count
// back from the newest run, which is -1.
func Find(store, selector string) (dir string, err error) {
	n, err := strconv.Atoi(selector)
	if err != nil {
		return selector, nil
	}
	root := os.DirFS(store)
	all := listRuns(root, listDirs(root, "."))
	slices.Reverse(all)
	if len(all) == 0 {
		return "", errors.New("report: there are no runs in " + store)
	}
	if n < 0 {
		n += len(all)
	}
	if n < 0 || n >= len(all) {
		return "", fmt.Errorf("report: no run %s in %s, which contains %s",
			selector, store, units.Count(len(all), "run"))
	}
	return filepath.Join(store, all[n].Folder), nil
}
