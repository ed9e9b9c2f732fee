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
	"syscall"
	"time"

	"dongne/bench/logs/day"
	"dongne/bench/proc"
)

// findPeers returns ripgrep, zgrep and SQLite. ripgrep and zgrep share the same gzip files under dir.
func findPeers(dir string) []system {
	files := &archive{dir: filepath.Join(dir, "gzip")}
	ripgrep := system{
		name:       "ripgrep on gzip",
		skipReason: proc.SkipReason("rg", "ripgrep"),
		open:       files.open("rg -zIN"),
	}
	sqliteSystem := system{name: "SQLite FTS5", open: openSQLite}
	if _, version, err := proc.InstalledVersion("sqlite3", "--version"); err != nil {
		sqliteSystem.skipReason = "skipped: run apt-get install sqlite3"
	} else {
		sqliteSystem.name += " " + version
	}
	return []system{ripgrep, {name: "zgrep", open: files.open("zgrep -h")}, sqliteSystem}
}

// cpuSecondsOf returns the CPU time of a process that has exited.
func cpuSecondsOf(state *os.ProcessState) float64 {
	return (state.UserTime() + state.SystemTime()).Seconds()
}

// An archive is a directory of gzip files, one for each hour of the day.
type archive struct {
	dir string

	dataset       *dataset   // the dataset that the files contain
	compressedFor string     // the grep command of the system that wrote the files
	cost          ingestCost // the cost of writing the files
}

// open returns the open function of a system that searches the files with the given grep command.
// The two grep systems share the files, which are compressed only once per round. They are
// compressed again when the dataset changes, or when the system that wrote them is opened again,
// which means that a new round has started.
func (a *archive) open(
	grep string,
) func(context.Context, string, *dataset) (*loadedSystem, ingestCost, error) {
	return func(ctx context.Context, _ string, d *dataset) (*loadedSystem, ingestCost, error) {
		if a.dataset != d || a.compressedFor == grep {
			if err := a.compress(ctx, d); err != nil {
				return nil, ingestCost{}, err
			}
			a.dataset, a.compressedFor = d, grep
		}
		return &loadedSystem{query: a.queryFunc(grep), close: func() {}}, a.cost, nil
	}
}

// compress writes each line to the gzip file of its hour, and records the cost.
func (a *archive) compress(ctx context.Context, d *dataset) error {
	if err := errors.Join(os.RemoveAll(a.dir), os.Mkdir(a.dir, 0o700)); err != nil {
		return err
	}
	start, hours := time.Now(), map[string]*gzipWriter{}
	writeErr := d.forEachLine(func(line []byte) error {
		const timePrefix = `{"time":"` + day.Date + "T"
		hour := string(line[len(timePrefix):][:2])
		if hours[hour] == nil {
			writer, err := startGzip(ctx, filepath.Join(a.dir, hour+".gz"))
			if err != nil {
				return err
			}
			hours[hour] = writer
		}
		_, err := hours[hour].Write(line)
		return err
	})
	a.cost = ingestCost{}
	for _, writer := range hours {
		used, err := writer.close()
		writeErr = errors.Join(writeErr, err)
		a.cost.cpu += used
	}
	a.cost.seconds = time.Since(start).Seconds()
	a.cost.cpuWithMerges = a.cost.cpu
	disk, err := proc.DiskBytes(a.dir)
	a.cost.disk = disk
	return errors.Join(writeErr, err)
}

// A gzipWriter writes to a file through a gzip process.
type gzipWriter struct {
	*bufio.Writer
	in  io.Closer
	out *os.File
	cmd *exec.Cmd
}

func startGzip(ctx context.Context, name string) (*gzipWriter, error) {
	out, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "gzip", "-c")
	cmd.Stdout = out
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		out.Close()
		return nil, err
	}
	return &gzipWriter{bufio.NewWriterSize(in, 64<<10), in, out, cmd}, nil
}

func (p *gzipWriter) close() (cpuSeconds float64, err error) {
	err = errors.Join(p.Flush(), p.in.Close(), p.cmd.Wait(), p.out.Close())
	return cpuSecondsOf(p.cmd.ProcessState), err
}

// queryFunc returns a function that runs a query's grep pipeline on the files. It sets LC_ALL=C,
// because matching bytes is faster than matching characters.
func (a *archive) queryFunc(grep string) func(context.Context, *querySpec) (time.Duration, error) {
	env := append(os.Environ(), "LC_ALL=C", "READ="+grep, "DAY="+a.dir+"/*.gz",
		"HOUR="+a.dir+"/"+queryHour+".gz", "LAST="+a.dir+"/23.gz")
	return func(ctx context.Context, q *querySpec) (time.Duration, error) {
		if q.grep == "" {
			return 0, errors.ErrUnsupported
		}
		cmd := exec.CommandContext(ctx, "sh", "-c", q.grep)
		cmd.Env = env
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		// On cancellation, kill the process group, which contains the entire pipeline.
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		start := time.Now()
		out, err := cmd.Output()
		elapsed := time.Since(start)
		if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == 1 {
			err = nil // grep found no match
		}
		if got := bytes.Count(out, []byte("\n")); err != nil || got != q.expected.rows() {
			return 0, fmt.Errorf("got %d lines, want %d (%v): %s", got, q.expected.rows(), err,
				strings.TrimSpace(stderr.String()))
		}
		return elapsed, nil
	}
}
