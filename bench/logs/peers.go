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

// peers are what anyone can install. The two that read gzip's files share them, in the folder.
func peers(dir string) []system {
	files := &archive{dir: filepath.Join(dir, "gzip")}
	ripgrep := system{name: "ripgrep on gzip", absent: proc.SkipReason("rg", "ripgrep"), open: files.open("rg -zIN")}
	lite := system{name: "SQLite FTS5", open: openSQLite}
	if _, version, err := proc.InstalledVersion("sqlite3", "--version"); err != nil {
		lite.absent = "skipped: run apt-get install sqlite3"
	} else {
		lite.name += " " + version
	}
	return []system{ripgrep, {name: "zgrep", open: files.open("zgrep -h")}, lite}
}

// cpu is what an ended program has used, in seconds.
func cpu(state *os.ProcessState) float64 { return (state.UserTime() + state.SystemTime()).Seconds() }

// archive is compressed files, one for each hour of the day.
type archive struct {
	dir string

	packed *dataset // whose lines the files hold
	packer string   // the program that they were packed for; its next round packs them again
	cost   loaded   // of making them
}

func (a *archive) open(grep string) func(context.Context, string, *dataset) (*store, loaded, error) {
	return func(ctx context.Context, _ string, d *dataset) (*store, loaded, error) {
		if a.packed != d || a.packer == grep {
			if err := a.pack(ctx, d); err != nil {
				return nil, loaded{}, err
			}
			a.packed, a.packer = d, grep
		}
		return &store{ask: a.asker(grep), close: func() {}}, a.cost, nil
	}
}

// pack writes each line to the file of its hour.
func (a *archive) pack(ctx context.Context, d *dataset) error {
	if err := errors.Join(os.RemoveAll(a.dir), os.Mkdir(a.dir, 0o700)); err != nil {
		return err
	}
	begin, hours := time.Now(), map[string]*packer{}
	failed := d.each(func(line []byte) error {
		hour := string(line[len(`{"time":"`+day.Date+"T"):][:2])
		if hours[hour] == nil {
			p, err := pack(ctx, filepath.Join(a.dir, hour+".gz"))
			if err != nil {
				return err
			}
			hours[hour] = p
		}
		_, err := hours[hour].Write(line)
		return err
	})
	a.cost = loaded{}
	for _, p := range hours {
		used, err := p.close()
		failed = errors.Join(failed, err)
		a.cost.cpu += used
	}
	a.cost.seconds, a.cost.settled = time.Since(begin).Seconds(), a.cost.cpu
	disk, err := proc.DiskBytes(a.dir)
	a.cost.disk = disk
	return errors.Join(failed, err)
}

// packer is a running gzip.
type packer struct {
	*bufio.Writer
	in  io.Closer
	out *os.File
	cmd *exec.Cmd
}

func pack(ctx context.Context, name string) (*packer, error) {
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
	return &packer{bufio.NewWriterSize(in, 64<<10), in, out, cmd}, nil
}

func (p *packer) close() (cpuSeconds float64, err error) {
	err = errors.Join(p.Flush(), p.in.Close(), p.cmd.Wait(), p.out.Close())
	return cpu(p.cmd.ProcessState), err
}

// asker returns what reads the files anew for each question, byte by byte, which is quicker than by characters.
func (a *archive) asker(grep string) func(context.Context, *question) (time.Duration, error) {
	env := append(os.Environ(), "LC_ALL=C", "READ="+grep, "DAY="+a.dir+"/*.gz", "HOUR="+a.dir+"/"+hour+".gz", "LAST="+a.dir+"/23.gz")
	return func(ctx context.Context, q *question) (time.Duration, error) {
		if q.grep == "" {
			return 0, errors.ErrUnsupported
		}
		cmd := exec.CommandContext(ctx, "sh", "-c", q.grep)
		cmd.Env = env
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the whole pipeline
		var problem bytes.Buffer
		cmd.Stderr = &problem
		begin := time.Now()
		out, err := cmd.Output()
		took := time.Since(begin)
		if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == 1 {
			err = nil // nothing found
		}
		if got := bytes.Count(out, []byte("\n")); err != nil || got != q.truth.rows() {
			return 0, fmt.Errorf("got %d lines, want %d (%v): %s", got, q.truth.rows(), err,
				strings.TrimSpace(problem.String()))
		}
		return took, nil
	}
}
