package cluster

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSummarizeStacks(t *testing.T) {
	const goDump = `SIGQUIT: quit
PC=0x4855c1 m=0 sigcode=0

goroutine 0 gp=0x5e4e20 m=0 mp=0x5e5be0 [idle]:
runtime.futex(0x5e5d38)
	/usr/local/go/src/runtime/sys_linux_amd64.s:569 +0x21

goroutine 20 gp=0x15e9 m=nil [sync.Mutex.Lock, 2 minutes]:
sync.(*Mutex).Lock(...)
	/usr/local/go/src/sync/mutex.go:46
main.(*server).send({0x4fc95e?, 0x2}, 0x15e9)
	/src/node/node.go:23 +0x72 fp=0x15e9 sp=0x15e9 pc=0x4cf7
main.handle({{0x15e9, 0x2}})
	/src/node/node.go:40 +0x325
main.main.gowrap1()
	/src/node/node.go:71 +0x27
created by main.main in goroutine 1
	/src/node/node.go:71 +0x1b5

goroutine 21 [chan receive]:
main.handle({{0x15e9, 0x2}})
	/src/node/node.go:49

goroutine 22 [chan receive]:
main.handle({{0x15e8, 0x2}})
	/src/node/node.go:49

rax    0xca
`
	const javaDeadlockDump = `Found one Java-level deadlock:
=============================
"main":
  waiting to lock monitor 0x00007f58

Java stack information for the threads listed above:
===================================================
"main":
	at Echo.main(Echo.java:31)
	- waiting to lock <0x000000069ec1ae38> (a java.lang.Object)

Found 1 deadlock.

Heap
`
	const javaWaitingDump = `Full thread dump OpenJDK 64-Bit Server VM (17.0.15):

"main" #1 prio=5 os_prio=0 waiting on condition  [0x00007f99]
   java.lang.Thread.State: WAITING (parking)
	at jdk.internal.misc.Unsafe.park(java.base@17.0.15/Native Method)
	- parking to wait for  <0x000000069eca5e08> (a java.util.concurrent.CompletableFuture$Signaller)
	at java.util.concurrent.CompletableFuture.get(java.base@17.0.15/CompletableFuture.java:2072)
	at Echo.handle(Echo.java:11)
	at Echo.main(Echo.java:16)

"Finalizer" #3 daemon prio=8 os_prio=0 in Object.wait()  [0x00007f98]
   java.lang.Thread.State: WAITING (on object monitor)
	at java.lang.Object.wait(java.base@17.0.15/Native Method)

JNI global refs: 4, weak refs: 0

Heap
 garbage-first heap   total 397312K, used 5003K
`
	const pythonDump = "Thread 0x00007fad (most recent call first):\n" +
		"  File \"/src/node.py\", line 10 in handle\n" +
		"  File \"/usr/lib/python3.11/threading.py\", line 982 in run\n\n" +
		"Current thread 0x00007fae (most recent call first):\n" +
		"  File \"/src/node.py\", line 19 in <module>\n"
	const withoutStacks = "1\n2\n3\n4\n5\n6\n7\n  File \"node.py\", line 8 in send\n  File \"node.py\", line 17\n"
	for dump, want := range map[string][]string{
		pythonDump:      {"1 × thread: handle node.py:10", "1 × thread: <module> node.py:19"},
		javaWaitingDump: {"1 × WAITING (parking): Echo.handle Echo.java:11 ← Echo.main Echo.java:16"},
		goDump: {"1 × sync.Mutex.Lock: main.(*server).send node.go:23 ← main.handle node.go:40",
			"2 × chan receive: main.handle node.go:49"},
		javaDeadlockDump: {`"main":`, "\tat Echo.main(Echo.java:31)",
			"\t- waiting to lock <0x000000069ec1ae38> (a java.lang.Object)"},
		withoutStacks: {"2", "3", "4", "5", "6", "7",
			"  File \"node.py\", line 8 in send", "  File \"node.py\", line 17"},
	} {
		if diff := cmp.Diff(want, summarizeStacks(dump)); diff != "" {
			t.Errorf("summarizeStacks() mismatch (-want +got):\n%s", diff)
		}
	}
}
