package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"dongne/bench/proc"
)

// sqliteSystem returns the installed SQLite, or a system that is skipped.
func sqliteSystem() system {
	_, version, err := proc.InstalledVersion("sqlite3", "--version")
	if err != nil {
		return system{name: "SQLite FTS5", skipReason: "skipped: run apt-get install sqlite3"}
	}
	return system{name: "SQLite FTS5 " + version, open: openSQLite}
}

// sqliteImportScript creates two tables. The table "log" has the lines, and the columns that the
// aggregations need. The table "words" is a full-text index of all values, which does not store the
// text itself. Journaling and syncing are off, which is faster but not crash-safe.
const (
	sqliteImportScript = `pragma journal_mode = off;
pragma synchronous = off;
pragma cache_size = -200000;
create table log(time text, level text, service text, line text);
create virtual table words using fts5(text, content = '', tokenize = "unicode61 remove_diacritics 0 tokenchars '_'");
.mode ascii
.import /dev/fd/3 log
.import /dev/fd/4 words
create index by_time on log(time, level, service);
`
	columnEnd, rowEnd = 0x1f, 0x1e // the separators of ".mode ascii"
	sqliteEndMarker   = "-- end of the answer"
)

// sqlite is a running sqlite3 shell that reads statements from its standard input.
type sqlite struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func openSQLite(ctx context.Context, dir string, d *dataset) (*loadedSystem, ingestCost, error) {
	name := filepath.Join(dir, "logs.db")
	start := time.Now()
	cpuSeconds, err := importIntoSQLite(ctx, name, d)
	cost := ingestCost{seconds: time.Since(start).Seconds(), cpu: cpuSeconds, cpuWithMerges: cpuSeconds}
	if err != nil {
		return nil, cost, err
	}
	cost.disk, err = proc.DiskBytes(dir)
	if err != nil {
		return nil, cost, err
	}
	s := &sqlite{cmd: exec.CommandContext(ctx, "sqlite3", "-batch", name)}
	s.in, err = s.cmd.StdinPipe()
	if err != nil {
		return nil, cost, err
	}
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, cost, err
	}
	s.cmd.Stderr = s.cmd.Stdout
	s.out = bufio.NewReaderSize(out, 64<<10)
	return &loadedSystem{query: s.query, close: s.close}, cost, s.cmd.Start()
}

// importIntoSQLite creates the database. The rows of the two tables are streamed through two pipes.
func importIntoSQLite(ctx context.Context, name string, d *dataset) (cpuSeconds float64, err error) {
	cmd := exec.CommandContext(ctx, "sqlite3", "-batch", "-bail", name)
	cmd.Stdin = strings.NewReader(sqliteImportScript)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	writeErrs := make(chan error, 2)
	for _, row := range []func(dst []byte, e *entry) []byte{logRow, wordsRow} {
		r, w, err := os.Pipe()
		if err != nil {
			return 0, err
		}
		cmd.ExtraFiles = append(cmd.ExtraFiles, r)
		go func() { writeErrs <- errors.Join(writeRows(w, d, row), w.Close()) }()
	}
	err = cmd.Run()
	for _, r := range cmd.ExtraFiles {
		r.Close() // unblocks a writer whose pipe sqlite3 did not read
	}
	// The only expected output is "off", from the journal_mode pragma.
	err = errors.Join(err, <-writeErrs, <-writeErrs)
	if err != nil || out.Len() > len("off\n") {
		return 0, fmt.Errorf("sqlite3: %w: %s", err, &out)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), nil
}

func writeRows(w io.Writer, d *dataset, appendRow func(dst []byte, e *entry) []byte) error {
	buffered := bufio.NewWriterSize(w, 64<<10)
	var e entry
	var text []byte
	err := d.forEachLine(func(line []byte) error {
		e.parse(line[:len(line)-1])
		text = append(appendRow(text[:0], &e), rowEnd)
		_, err := buffered.Write(text)
		return err
	})
	return errors.Join(err, buffered.Flush())
}

// logRow appends an entry's row for the table "log": its time, level and service, and the line.
func logRow(dst []byte, e *entry) []byte {
	for _, key := range []string{"time", "level", "service"} {
		dst = append(append(dst, e.get(key)...), columnEnd)
	}
	return append(dst, e.line...)
}

// wordsRow appends an entry's row for the table "words": all its values, separated by spaces.
func wordsRow(dst []byte, e *entry) []byte {
	for _, v := range e.values {
		dst = append(append(dst, v.text...), ' ')
	}
	return dst
}

func (s *sqlite) query(_ context.Context, q *querySpec) (time.Duration, error) {
	if q.sql == "" {
		return 0, errors.ErrUnsupported
	}
	start := time.Now()
	// The shell prints the marker after the last row, which shows where the result ends.
	if _, err := fmt.Fprintf(s.in, "%s;\n.print %q\n", q.sql, sqliteEndMarker); err != nil {
		return 0, err
	}
	rows, first := 0, ""
	for {
		line, err := s.out.ReadString('\n')
		if err != nil {
			return 0, err
		}
		if line == sqliteEndMarker+"\n" {
			break
		}
		rows++
		if rows == 1 {
			first = line
		}
	}
	elapsed := time.Since(start)
	if rows != q.expected.rows() {
		return 0, fmt.Errorf("got %d rows, want %d: %.200s", rows, q.expected.rows(), first)
	}
	return elapsed, nil
}

func (s *sqlite) close() {
	s.in.Close()
	s.cmd.Wait()
}
