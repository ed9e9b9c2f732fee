//go:build system

package password

import (
	"os"
	"strconv"
	"syscall"
	"testing"

	"dongne/internal/testutil/testwait"
)

// loweredThreads returns how many threads have a lower priority than the main one, which is no worker's. Under nice -n 19
// there can be none, and the test is skipped.
func loweredThreads(t *testing.T) (n int) {
	t.Helper()
	mainPriority := must(syscall.Getpriority(syscall.PRIO_PROCESS, os.Getpid()))
	if mainPriority == 20-maxNiceness {
		t.Skip("this process has the lowest priority itself")
	}
	tasks := must(os.ReadDir("/proc/self/task"))
	for _, task := range tasks {
		id := must(strconv.Atoi(task.Name()))
		// A thread that has just ended is none.
		if priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id); err == nil && priority < mainPriority {
			n++
		}
	}
	return n
}

// The threads of the workers, and no other, have a lower priority, also when the runtime makes new threads while they
// work; and none outlives them.
func TestOnlyWorkerThreadsHaveLowPriority(t *testing.T) {
	before := loweredThreads(t) // a test that came before may still be losing its own
	g := newGatedHasher(t)
	w := NewWorkers(g.Hasher, 3, 0)
	if err := w.Priority(); err != nil {
		t.Fatalf("Priority: %v", err)
	}
	for range 3 {
		go w.VerifyUnknown(t.Context(), "pass")
	}
	for range 3 {
		<-g.entered
	}
	testwait.Eventually(t, "earlier threads have ended", func() bool { return before == 0 || loweredThreads(t) <= 3 })
	release := blockThreads(t, 20)
	if n := loweredThreads(t); n != 3 {
		t.Errorf("%d threads have a lower priority, want 3", n)
	}
	release()
	for range 3 {
		g.proceed <- struct{}{}
	}
	w.Close()
	testwait.Eventually(t, "the threads have ended", func() bool { return loweredThreads(t) == 0 })
}

// blockThreads has n threads wait in a system call, so that the runtime needs new ones.
func blockThreads(t *testing.T, n int) (release func()) {
	t.Helper()
	var pipe [2]int
	if err := syscall.Pipe(pipe[:]); err != nil {
		t.Fatal(err)
	}
	entering, unblocked := make(chan struct{}), make(chan struct{})
	for range n {
		go func() {
			entering <- struct{}{}
			syscall.Read(pipe[0], make([]byte, 1))
			unblocked <- struct{}{}
		}()
	}
	for range n {
		<-entering
	}
	return func() {
		syscall.Write(pipe[1], make([]byte, n))
		for range n {
			<-unblocked
		}
		syscall.Close(pipe[0])
		syscall.Close(pipe[1])
	}
}

// The checker sees a thread that has the priority and is no worker's.
func TestLoweredThreadsDetectsExtraThread(t *testing.T) {
	testwait.Eventually(t, "no threads", func() bool { return loweredThreads(t) == 0 })
	started, stop, stopped := make(chan error), make(chan struct{}), make(chan struct{})
	go func() {
		runOnLowPriorityThread(started, func() { <-stop })
		close(stopped)
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	if n := loweredThreads(t); n != 1 {
		t.Errorf("%d threads have a lower priority, want 1", n)
	}
	close(stop)
	<-stopped
	testwait.Eventually(t, "the thread has ended", func() bool { return loweredThreads(t) == 0 })
}
