package report

import (
	"bufio"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Limits on how much of each node's log index.html shows. The log file is complete.
const (
	maxLogLines = 2000
	maxLogBytes = 256 << 10
)

// A nodeLog is the end of what a node wrote to stderr.
type nodeLog struct {
	Name  string // the file's name in the directory node-logs
	Text  string // the last lines
	Lines int    // the number of lines in Text
	More  int    // the number of earlier lines that Text omits
}

// readNodeLogs reads the files in node-logs, if there are any.
func readNodeLogs(dir string) (logs []nodeLog, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, "node-logs"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, entry := range entries {
		log, err := readLog(filepath.Join(dir, "node-logs", entry.Name()))
		if err != nil {
			return nil, err
		}
		logs = append(logs, log)
	}
	slices.SortFunc(logs, func(a, b nodeLog) int {
		return compareNames(strings.TrimSuffix(a.Name, ".log"), strings.TrimSuffix(b.Name, ".log"))
	})
	return logs, nil
}

// readLog returns the last lines of a log of any size.
func readLog(name string) (nodeLog, error) {
	log := nodeLog{Name: filepath.Base(name)}
	var last []string
	size := 0
	err := scanLog(name, func(line []byte) {
		text := printable(string(line))
		last = append(last, text)
		size += len(text) + 1
		for len(last) > maxLogLines || size > maxLogBytes {
			size -= len(last[0]) + 1
			last = last[1:]
			log.More++
		}
	})
	log.Lines, log.Text = len(last), strings.Join(last, "\n")
	return log, err
}

// scanLog calls visit with each line of a log. A line longer than 64 KiB is truncated. scanLog
// fails only if the file cannot be opened, so that a partly unreadable log does not prevent the
// report.
func scanLog(name string, visit func(line []byte)) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, 64<<10)
	for continued := false; ; {
		line, isPrefix, err := in.ReadLine()
		if err != nil {
			return nil
		}
		if !continued {
			visit(line)
		}
		continued = isPrefix
	}
}
