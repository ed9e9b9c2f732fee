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

	"dongne/internal/subprocess"
	"dongne/internal/wait"
	"dongne/maelstrom/history"
)

// A node is one process at a time, over one folder.
type node struct {
	name   string
	binary string
	env    []string
	out    *output

	mu           sync.Mutex
	addr         string              // guarded by mu: where the process listens; "" while it does not
	process      *subprocess.Process // guarded by mu; nil while there is none
	exited       chan struct{}       // guarded by mu: closed when the process has ended
	exitExpected bool                // guarded by mu: we end it
	restarting   *restartLoop        // guarded by mu; nil unless the node is being restarted
}

// A restartLoop starts a node again and again until it listens.
type restartLoop struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when it has ended
}

var errDown = errors.New("the node is down")

// dial connects to the process, wherever it listens now.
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

// keepRestarting restarts a node that is down until it listens, it is killed, or ctx ends. A process may
// exit while its storage is unavailable, and a supervisor would restart it. revive calls attempt
// before each start.
func (n *node) keepRestarting(ctx context.Context, addFinding func(history.Finding), onAttempt func()) {
	ctx, cancel := context.WithCancel(ctx)
	r := &restartLoop{cancel, make(chan struct{})}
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

// stopRestarting ends a revival.
func (n *node) stopRestarting() {
	n.mu.Lock()
	r := n.restarting
	n.mu.Unlock()
	if r != nil {
		r.cancel()
		<-r.done
	}
}

// start runs the process once more, and returns when it listens.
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
		runtime.LockOSThread() // the kernel ties the process' life to this thread, see subprocess.Exec
		defer runtime.UnlockOSThread()
		process, err := subprocess.Exec(n.binary, n.env, n.out, n.out)
		if err == nil {
			n.setProcess(process, exited)
		}
		if started <- err; err == nil {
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
	n.process, n.exited, n.exitExpected = process, exited, false
}

// handleExit records that the process has exited, and reports a finding if that was unexpected.
func (n *node) handleExit(err error, addFinding func(history.Finding)) {
	n.mu.Lock()
	expected := n.exitExpected || n.restarting != nil && n.addr == ""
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

// kill returns when the process has ended; false if there was none.
func (n *node) kill() bool {
	n.stopRestarting()
	return n.killProcess()
}

// killProcess kills what process there is.
func (n *node) killProcess() bool {
	process, exited := n.expectExit()
	if process == nil {
		return false
	}
	process.Kill() // it fails only if the process has just ended by itself
	<-exited
	return true
}

// expectExit marks the process as one that we end.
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

// stop asks the process to end, and kills it if it does not.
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
