package proc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"dongne/full/bench/load"
)

// workerVariable is set in the environment of a process that RunInWorker has started.
const workerVariable = "DONGNE_BENCH_WORKER"

// RunIfChild does nothing unless the named environment variable is set. If it is set, RunIfChild
// calls run and then exits the process. Call it at the start of main and of TestMain. The run
// function receives the variable's value, and a context that is canceled on SIGTERM.
func RunIfChild(variable string, run func(ctx context.Context, value string) error) {
	value := os.Getenv(variable)
	if value == "" {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx, value); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// RunIfWorker returns immediately unless RunInWorker started this process. In a worker process, it
// reads the task from standard input, calls runTask, prints the result and exits.
func RunIfWorker[Task, Result any](runTask func(Task) (Result, error)) {
	RunIfChild(workerVariable, func(context.Context, string) error {
		var task Task
		if err := json.NewDecoder(os.Stdin).Decode(&task); err != nil {
			return err
		}
		result, err := runTask(task)
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(result)
	})
}

// RunInWorker runs a task in a new copy of this program, which must call RunIfWorker. The memory
// use of that process thus belongs only to the task. The task and the result are passed as JSON.
func RunInWorker[Result any](ctx context.Context, task any) (result Result, err error) {
	text, err := json.Marshal(task)
	if err != nil {
		return result, err
	}
	cmd := exec.CommandContext(ctx, load.SelfExecutable)
	cmd.Env = append(os.Environ(), workerVariable+"=1")
	cmd.Stdin = bytes.NewReader(text)
	err = RunAndDecode(cmd, &result)
	return result, err
}

// RunAndDecode runs a command and decodes its JSON output into result. If the command fails, the
// error includes the first 300 characters of its standard error.
func RunAndDecode(cmd *exec.Cmd, result any) error {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%w: %.300s", err, &stderr)
	}
	return json.Unmarshal(out, result)
}

// StatusBytes returns a memory field of /proc/<pid>/status, such as VmHWM, in bytes. pid is a
// number or "self".
func StatusBytes(pid, name string) (float64, error) {
	text, err := os.ReadFile("/proc/" + pid + "/status")
	if err != nil {
		return 0, err
	}
	kib, err := parseProcField(text, name)
	if err != nil {
		return 0, fmt.Errorf("%s of process %s: %w", name, pid, err)
	}
	return kib * 1024, nil
}

// DiskBytes returns the disk space that is allocated to the files under dir.
func DiskBytes(dir string) (bytes float64, err error) {
	err = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the file was deleted during the walk
		}
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			// Stat counts blocks of 512 bytes.
			bytes += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512
		}
		return err
	})
	return bytes, err
}
