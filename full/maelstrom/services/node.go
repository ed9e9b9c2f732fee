package services

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"syscall"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
)

// A node is one instance of the service. It runs one process at a time, always with the same data
// directory.
type node struct {
	name   string
	binary string
	env    []string
	out    *output

	mu           sync.Mutex
	addr         string              // guarded by mu; the process's address, or "" if it is not listening
	process      *subprocess.Process // guarded by mu; nil if no process is running
	exited       chan struct{}       // guarded by mu; closed when the process has exited
	exitExpected bool                // guarded by mu; the harness is stopping or killing the process
	restarting   *restartLoop        // guarded by mu; nil unless the node is being restarted
}

// A restartLoop is a goroutine that starts a node repeatedly until it listens.
type restartLoop struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the goroutine has returned
}

var errDown = errors.New("the node is down")

// dial connects to the current process, whose port changes with every start.
func (n *node) dial(ctx context.Context) (net.Conn, error) {
	n.mu.Lock()
	addr := n.addr
	n.mu.Unlock()
	if addr == "" {
		return nil, errDown
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (n *node) isUp() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil || n.restarting != nil
}

func (n *node) isListening() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addr != ""
}

// keepRestarting starts a goroutine that restarts the node until the node listens, the node is
// killed, or ctx is done. It imitates a supervisor, because a process may exit while its store is
// unavailable. It calls onAttempt before each start.
func (n *node) keepRestarting(ctx context.Context, addFinding func(history.Finding), onAttempt func()) {
	ctx, cancel := context.WithCancel(ctx)
	r := &restartLoop{cancel: cancel, done: make(chan struct{})}
	n.mu.Lock()
	n.restarting = r
	n.mu.Unlock()
	go func() {
		defer close(r.done)
		defer cancel()
		for {
			onAttempt()
			if n.start(ctx, addFinding) == nil || ctx.Err() != nil {
				break
			}
			n.killProcess()
			if wait.Sleep(ctx, restartDelay) != nil {
				break
			}
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.restarting = nil
	}()
}

// stopRestarting stops the node's restart loop, if it has one, and waits for it.
func (n *node) stopRestarting() {
	n.mu.Lock()
	r := n.restarting
	n.mu.Unlock()
	if r != nil {
		r.cancel()
		<-r.done
	}
}

// start starts a new process, and returns when it listens.
func (n *node) start(ctx context.Context, addFinding func(history.Finding)) error {
	cause := fmt.Errorf("it did not start listening within %v", startTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, cause)
	defer cancel()
	listening := make(chan string, 1)
	n.out.notifyListening(func(addr string) { listening <- addr })
	exited := make(chan struct{})
	started := make(chan error, 1)
	go func() {
		defer close(exited)
		runtime.LockOSThread() // the process dies with this thread; see subprocess.Exec
		defer runtime.UnlockOSThread()
		process, err := subprocess.Exec(n.binary, n.env, n.out, n.out)
		if err == nil {
			n.setProcess(process, exited)
		}
		started <- err
		if err == nil {
			n.handleExit(process.Wait(), addFinding)
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	select {
	case addr := <-listening:
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.process != nil {
			n.addr = addr
		}
		return nil
	case <-exited:
		return fmt.Errorf("it exited before it started listening; see node-logs/%s.log", n.name)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (n *node) setProcess(process *subprocess.Process, exited chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.process = process
	n.exited = exited
	n.exitExpected = false
}

// handleExit records that the process has exited, and reports a finding if that was unexpected.
func (n *node) handleExit(err error, addFinding func(history.Finding)) {
	n.mu.Lock()
	failedToRestart := n.restarting != nil && n.addr == "" // keepRestarting tries again
	expected := n.exitExpected || failedToRestart
	n.process, n.addr = nil, ""
	n.mu.Unlock()
	if expected {
		return
	}
	status := "exit status 0"
	if err != nil {
		status = err.Error()
	}
	addFinding(history.Finding{Node: n.name, Kind: history.Exited, Tail: n.out.lastLines(),
		Text: fmt.Sprintf("%s exited unexpectedly (%s)", n.name, status)})
}

// kill stops restarting the node, kills its process and waits for it. It returns false if no
// process was running.
func (n *node) kill() bool {
	n.stopRestarting()
	return n.killProcess()
}

// killProcess kills the current process and waits for it. It returns false if there is none.
func (n *node) killProcess() bool {
	process, exited := n.expectExit()
	if process == nil {
		return false
	}
	process.Kill() // fails only if the process has just exited
	<-exited
	return true
}

// expectExit marks the exit of the current process as intended. It returns the process, which may
// be nil, and a channel that is closed when it exits.
func (n *node) expectExit() (*subprocess.Process, chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		n.exitExpected, n.addr = true, ""
	}
	return n.process, n.exited
}

func (n *node) signal(signal syscall.Signal) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil && n.process.Signal(signal) == nil
}

// stop sends SIGTERM to the process. If the process does not exit in time, stop kills it and
// reports a finding.
func (n *node) stop(addFinding func(history.Finding)) {
	n.stopRestarting()
	process, exited := n.expectExit()
	if process == nil {
		return
	}
	process.Terminate()
	select {
	case <-exited:
	case <-time.After(stopTimeout):
		process.Kill()
		<-exited
		addFinding(history.Finding{Node: n.name, Kind: history.NotAnswering, Tail: n.out.lastLines(),
			Text: fmt.Sprintf("%s did not exit within %v of SIGTERM, and was killed", n.name, stopTimeout)})
	}
}
