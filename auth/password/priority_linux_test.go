//go:build system

package password

import (
	"os"
	"strconv"
	"syscall"
	"testing"

	"dongne/internal/testutil/testwait"
)

// loweredThreads counts the threads that have a lower priority than the main thread, which never
// runs a worker. If the process already has the lowest priority (nice -n 19), it skips the test.
func loweredThreads(t *testing.T) (n int) {
	t.Helper()
	mainPriority := must(syscall.Getpriority(syscall.PRIO_PROCESS, os.Getpid()))
	if mainPriority == 20-maxNiceness { // the system call returns 20 - niceness
		t.Skip("this process has the lowest priority itself")
	}
	tasks := must(os.ReadDir("/proc/self/task"))
	for _, task := range tasks {
		id := must(strconv.Atoi(task.Name()))
		// Getpriority fails for a thread that has just exited.
		if priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id); err == nil && priority < mainPriority {
			n++
		}
	}
	return n
}

// Only the workers' threads have a lower priority, even if the runtime starts new threads while the
// workers are busy. The low-priority threads exit with the workers.
func TestOnlyWorkerThreadsHaveLowPriority(t *testing.T) {
	before := loweredThreads(t) // threads of an earlier test may still be exiting
	g := newGatedHasher(t)
	w := NewWorkers(g.Hasher, 3, 0)
	if err := w.PriorityError(); err != nil {
		t.Fatalf("PriorityError() = %v, want nil", err)
	}
	for range 3 {
		go w.VerifyUnknown(t.Context(), "pass")
	}
	for range 3 {
		<-g.entered
	}
	testwait.Eventually(t, "earlier threads have ended", func() bool {
		return before == 0 || loweredThreads(t) <= 3
	})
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

// blockThreads blocks n threads in a system call, which forces the runtime to start new ones.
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

// This tests the helper loweredThreads, with a low-priority thread that is not a worker.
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
