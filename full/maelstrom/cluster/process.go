package cluster

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/maelstrom/nodelog"
)

const (
	maxTailLines     = 32       // lines of a node's stdout that are kept for findings
	maxTailLineBytes = 400      // longer lines are truncated in the tail
	maxLineBytes     = 64 << 20 // longer messages are truncated
	maxPipeBytes     = 1 << 20  // an upper bound on the capacity of a pipe; Linux's default is 64 KiB
	exitTimeout      = 5 * time.Second
	drainTimeout     = time.Second // how long to read the output of a process after it has exited
	shutdownGrace    = time.Second // how long a process gets to exit on its own after the run
	newlineGrace     = time.Second // Maelstrom's Go library writes a message and its newline separately
)

// A process is one incarnation of a node, from its start until it exits or is killed.
type process struct {
	cmd          *exec.Cmd
	group        subprocess.Group
	stdin        io.WriteCloser
	exited       chan struct{} // closed when the process has exited and its output has been read
	exitExpected atomic.Bool   // the harness has killed the process or asked it to exit
	dumping      atomic.Bool   // the process was sent SIGQUIT, so its stdout goes to its log
	viaShell     bool          // the program is a script without a #! line, which /bin/sh runs
	stdoutTail   tail
	stderrTail   nodelog.Tail
	partial      partialLine
}

// spawn starts a program. It calls onStdout and onStderr with each line of output, without the
// newline. The line is valid only during the call. Lines on stderr are also written to log.
func spawn(
	path string, args, env []string, log io.Writer, onStdout, onStderr func(line []byte),
) (*process, error) {
	p := &process{exited: make(chan struct{})}
	// The three pipes are stdin, stdout and stderr, in that order.
	var parentEnds, childEnds [3]*os.File
	for i := range parentEnds {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		parentEnds[i], childEnds[i] = r, w
		if i == 0 { // the child reads stdin, but writes stdout and stderr
			parentEnds[i], childEnds[i] = w, r
		}
	}
	p.stdin = parentEnds[0]
	start := func(path string, args ...string) (err error) {
		p.cmd = exec.Command(path, args...)
		p.cmd.Env, p.cmd.Dir = env, os.TempDir()
		p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = childEnds[0], childEnds[1], childEnds[2]
		p.group, err = subprocess.Start(p.cmd)
		return err
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread that started it exits
		defer runtime.UnlockOSThread()
		err := start(path, args...)
		if errors.Is(err, syscall.ENOEXEC) && isText(path) {
			// Run a script without a #! line with the shell. execvp(3) does the same, and so does
			// the JVM, on which upstream Maelstrom runs (see execve_with_shell_fallback in
			// OpenJDK's childproc.c).
			p.viaShell = true
			err = start("/bin/sh", append([]string{path}, args...)...)
		}
		for _, f := range childEnds {
			f.Close()
		}
		started <- err
		if err == nil {
			p.readUntilExit(parentEnds[1], parentEnds[2], log, onStdout, onStderr)
		}
		for _, f := range parentEnds {
			f.Close()
		}
	}()
	return p, <-started
}

// readUntilExit reads the output of the process until it exits, kills any children that it left
// behind, and closes p.exited.
func (p *process) readUntilExit(stdout, stderr *os.File, log io.Writer, onStdout, onStderr func([]byte)) {
	var reading sync.WaitGroup
	reading.Go(func() {
		readLines(io.TeeReader(&drainingReader{File: stdout}, &p.partial), func(line []byte, complete bool) {
			if p.dumping.Load() {
				// Log the stack dump, but skip JSON messages, which the node might still be
				// sending.
				if !bytes.HasPrefix(line, []byte("{")) {
					log.Write(append(line, '\n'))
				}
				return
			}
			if complete || !p.exitExpected.Load() { // a kill may cut a line short
				p.stdoutTail.add(line)
				onStdout(line)
			}
		})
	})
	reading.Go(func() {
		readLines(&drainingReader{File: stderr}, func(line []byte, _ bool) {
			p.stderrTail.Add(line)
			log.Write(append(line, '\n')) // a log that cannot be written must not stop the node
			onStderr(line)
		})
	})
	drain := func(timeout time.Duration) {
		// A child that left the process group may keep the pipes open.
		for _, f := range []*os.File{stdout, stderr} {
			f.SetReadDeadline(time.Now().Add(timeout))
		}
		reading.Wait()
	}
	p.cmd.Wait()
	if p.dumping.Load() {
		drain(exitTimeout) // SIGQUIT can end a wrapper script while the node is still printing
	}
	p.group.Signal(syscall.SIGKILL) // kill any children that it left behind
	drain(drainTimeout)
	close(p.exited)
}

// A drainingReader reads a pipe from a process. When the process exits, the pipe gets a read
// deadline. A busy machine can delay the reading goroutine beyond that deadline, so a
// drainingReader then still returns the data that is already in the pipe.
type drainingReader struct {
	*os.File
	lateBytes int // bytes read after the deadline
}

func (r *drainingReader) Read(b []byte) (int, error) {
	n, err := r.File.Read(b)
	if !errors.Is(err, os.ErrDeadlineExceeded) || r.lateBytes >= maxPipeBytes {
		return n, err
	}
	pipe, err := r.SyscallConn()
	if err != nil {
		return 0, err
	}
	// Read the file descriptor directly, which ignores the deadline.
	controlErr := pipe.Control(func(fd uintptr) { n, err = readPipe(fd, b) })
	if controlErr != nil || err != nil || n == 0 {
		return 0, io.EOF
	}
	r.lateBytes += n
	return n, nil
}

// readLines calls f for each line of r. It removes the line ending, and truncates the line to
// maxLineBytes. It passes false for complete if the line is the last one and has no newline.
func readLines(r io.Reader, f func(line []byte, complete bool)) {
	in := bufio.NewReaderSize(r, 64<<10)
	var longLine []byte
	for {
		part, err := in.ReadSlice('\n')
		line := part
		if err == bufio.ErrBufferFull || len(longLine) > 0 {
			longLine = append(longLine, part[:min(len(part), maxLineBytes-len(longLine))]...)
			line = longLine
		}
		if err == bufio.ErrBufferFull {
			continue
		}
		line = bytes.TrimSuffix(line, []byte("\n"))
		line = bytes.TrimSuffix(line, []byte("\r"))
		if err == nil || len(line) > 0 {
			f(line, err == nil)
		}
		longLine = longLine[:0]
		if err != nil {
			return
		}
	}
}

// requestExit closes stdin, so that the process can exit on its own.
func (p *process) requestExit() {
	p.exitExpected.Store(true)
	p.group.Signal(subprocess.Continue) // it may be paused
	p.stdin.Close()
}

// kill kills the process and waits for it to exit. It fails after exitTimeout.
func (p *process) kill() error {
	p.exitExpected.Store(true)
	p.group.Signal(syscall.SIGKILL)
	select {
	case <-p.exited:
		return nil
	case <-time.After(exitTimeout):
		return fmt.Errorf("process %d did not exit within %v after SIGKILL", p.cmd.Process.Pid, exitTimeout)
	}
}

// lastOutput returns the last lines of stdout and stderr.
func (p *process) lastOutput() []string {
	return slices.Concat(addPrefix("stdout: ", p.stdoutTail.lines()), p.stderrTail.Lines())
}

func addPrefix(prefix string, lines []string) (prefixed []string) {
	for _, line := range lines {
		prefixed = append(prefixed, prefix+line)
	}
	return prefixed
}

// A tail keeps the last maxTailLines lines of a stream.
type tail struct {
	mu   sync.Mutex
	last []string // guarded by mu
}

func (t *tail) add(line []byte) {
	text := strings.ToValidUTF8(string(line[:min(len(line), maxTailLineBytes)]), "\uFFFD")
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = append(t.last, text)
	if len(t.last) > maxTailLines {
		t.last = slices.Delete(t.last, 0, 1)
	}
}

func (t *tail) lines() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.last)
}

// A partialLine is a writer that keeps the output since the last newline, up to
// maxPartialLineBytes.
type partialLine struct {
	mu        sync.Mutex
	text      []byte    // guarded by mu
	startedAt time.Time // when text got its first byte; guarded by mu
}

const maxPartialLineBytes = 64 << 10

func (l *partialLine) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := b
	if end := bytes.LastIndexByte(b, '\n'); end >= 0 {
		l.text, rest = l.text[:0], b[end+1:]
	}
	if len(l.text) == 0 {
		l.startedAt = time.Now()
	}
	l.text = append(l.text, rest[:min(len(rest), maxPartialLineBytes-len(l.text))]...)
	return len(b), nil
}

// openFor returns the line if it has been open for at least d, and otherwise nil.
func (l *partialLine) openFor(d time.Duration) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.startedAt) < d {
		return nil
	}
	return bytes.Clone(l.text)
}

// Program returns the absolute path of a program, with symbolic links resolved. Upstream Maelstrom
// resolves --bin in the same way. If the file cannot be executed, the error tells the user what to
// do.
func Program(name string) (string, error) {
	path, err := filepath.Abs(name)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("no such file: %q. "+
			"Give only the program's path, and put its arguments at the end, after --", name)
	} else if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return "", err
	case info.IsDir():
		return "", fmt.Errorf("%s is a directory, not a program", path)
	case runtime.GOOS == "windows":
		return path, checkExtension(path)
	case info.Mode()&0o111 == 0 &&
		slices.Contains([]string{".c", ".cc", ".cpp", ".go", ".rs", ".java", ".kt"}, filepath.Ext(path)):
		return "", fmt.Errorf(
			"%s is a source file. Compile it and pass the executable. For Java, pass a script with "+
				"the lines \"#!/bin/sh\" and \"exec java -cp /path/to/classes Main\"", path)
	case info.Mode()&0o111 == 0:
		return "", fmt.Errorf("%s is not executable. Run chmod +x on it. A script must also start with "+
			"a line such as #!/usr/bin/env python3", path)
	}
	return path, checkScript(path)
}

// checkExtension returns an error unless path has an extension that Windows can execute.
func checkExtension(path string) error {
	if slices.Contains([]string{".exe", ".com", ".bat", ".cmd"}, strings.ToLower(filepath.Ext(path))) {
		return nil
	}
	return fmt.Errorf(
		`%s is not a Windows executable. To run a script, pass the full paths of the interpreter and the script: `+
			`--bin C:\Python\python.exe -- C:\node.py`, path)
}

// isText reports whether a file could be a script, which means that there is no zero byte near its
// start. Binary executables have such a byte on every operating system.
func isText(path string) bool {
	head, err := readHead(path)
	return err == nil && bytes.IndexByte(head, 0) < 0
}

func readHead(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, 256)
	n, _ := f.Read(head)
	return head[:n], nil
}

// checkScript returns an error if a script's first line has a byte order mark or ends with CRLF.
// Windows editors add both, and the operating system's error would not explain the problem.
func checkScript(path string) error {
	head, err := readHead(path)
	if err != nil {
		return nil // an unreadable file may still be executable
	}
	first, _, _ := bytes.Cut(head, []byte("\n"))
	switch {
	case bytes.HasPrefix(first, []byte("\uFEFF")):
		return fmt.Errorf("%s starts with a byte order mark, which hides its #! line. "+
			"Save it as UTF-8 without a BOM", path)
	case bytes.HasPrefix(first, []byte("#!")) && bytes.HasSuffix(first, []byte("\r")):
		return fmt.Errorf("%s has Windows line endings (CRLF), which break its #! line. "+
			"Convert them to LF (sed -i 's/\\r$//' FILE)", path)
	}
	return nil
}
