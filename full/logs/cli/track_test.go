package cli

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// rotator writes numbered lines to a.log, and rotates it in the ways that logrotate does.
type rotator struct {
	*machine
	rng             *rand.Rand
	written         strings.Builder
	rotatedSuffixes []string // the suffixes of a.log.1, a.log.2 and so on: "" or ".gz"
}

func (r *rotator) writeLines(name string) {
	for range 1 + r.rng.IntN(4) {
		line := fmt.Sprintf("line %d %s\n", r.written.Len(), strings.Repeat("x", r.rng.IntN(1500)))
		r.written.WriteString(line)
		r.write(name, line)
	}
}

// shiftRotatedFiles renames a.log.1 to a.log.2 and so on, to make room for a new a.log.1. It
// sometimes compresses a.log.2.
func (r *rotator) shiftRotatedFiles() {
	for i := len(r.rotatedSuffixes); i > 0; i-- {
		suffix := r.rotatedSuffixes[i-1]
		r.rename(fmt.Sprintf("a.log.%d%s", i, suffix), fmt.Sprintf("a.log.%d%s", i+1, suffix))
	}
	r.rotatedSuffixes = append([]string{""}, r.rotatedSuffixes...)
	if len(r.rotatedSuffixes) > 1 && r.rng.IntN(2) == 0 {
		r.write("a.log.2.gz", compress(r.read("a.log.2")))
		r.remove("a.log.2")
		r.rotatedSuffixes[1] = ".gz"
	}
}

// randomStep rotates the file by renaming or by copytruncate, injects a fault, writes lines, or
// does nothing.
func (r *rotator) randomStep() {
	switch r.rng.IntN(12) {
	case 0: // rotate by renaming; the program writes to the renamed file until it gets a signal
		r.shiftRotatedFiles()
		r.rename("a.log", "a.log.1")
		r.writeLines("a.log.1")
		r.write("a.log", "")
	case 1: // rotate with copytruncate
		r.shiftRotatedFiles()
		r.write("a.log.1", r.read("a.log"))
		r.truncate("a.log")
	case 2: // make the next request fail
		r.mu.Lock()
		faults := []int{dropResponse, 503, 429}
		r.faults = []int{faults[r.rng.IntN(len(faults))]}
		r.mu.Unlock()
	case 3, 4, 5, 6:
		r.writeLines("a.log")
	}
}

// runAndKill runs the command while the file changes. After a random number of batches, it
// simulates a kill: it stops the command, and restores the position files to the state that they
// had before the last response arrived. Otherwise the command is stopped after 20 polls.
func (r *rotator) runAndKill(args ...string) {
	batches, polls := r.rng.IntN(8), 20
	savedPositions := ""
	r.onStored = func() {
		batches--
		if batches == 0 {
			savedPositions = r.t.TempDir()
			testcheck.NoError(r.t, os.CopyFS(savedPositions, os.DirFS(r.positionsDir)))
			r.cancel()
		}
	}
	r.run(func() {
		r.randomStep()
		polls--
		if polls == 0 {
			r.cancel()
		}
	}, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.onStored = nil
	if savedPositions != "" {
		r.positionsDir = savedPositions
	}
}

// TestRotationStoresEachLineOnce checks that each line is stored once, whatever happens to the file
// and the command.
func TestRotationStoresEachLineOnce(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 6, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &rotator{machine: newMachine(t), rng: rand.New(rand.NewPCG(seed, 1))}
			name := []string{"a.log", "a.log*"}[seed%2]
			r.writeLines("a.log")
			r.ingest(name)
			for range 5 {
				r.runAndKill(fmt.Sprintf("-f=%t", r.rng.IntN(3) > 0), name)
				for r.rng.IntN(8) > 0 {
					r.randomStep()
				}
			}
			r.follow(30, nil, name)
			r.wantLines(r.written.String())
			r.forgetKeys()
			r.ingest(name)
			r.wantLines(r.written.String())
		})
	}
}

// A new copy can have the name and the inode of a rotated file from which nothing was sent yet.
func TestCopyReplacesUnsentFile(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "sent\n")
	m.write("a.log.1", "no newline, so this is held back")
	m.follow(50, map[int]func(){
		10: func() {
			m.truncate("a.log.1")
			m.write("a.log.1", "sent\nnot sent yet\n")
			m.truncate("a.log")
		},
	}, "a.log*")
	m.wantLines("sent\nnot sent yet\n")
}

// The size from the scan is wrong if a new file has the name and the inode of the scanned one.
func TestFileReplacedAfterScanIsNotCutInsideLine(t *testing.T) {
	m := newMachine(t)
	m.write("a.log.1", "first\n")
	m.write("a.log.2", "short\n")
	m.write("a.log", "last\n")
	m.onStored = sync.OnceFunc(func() {
		m.truncate("a.log.2")
		m.write("a.log.2", "a longer line\n")
	})
	m.ingest("a.log*")
	m.ingest("a.log*")
	m.wantLines("first\na longer line\nlast\n")
}

// A file that is identified only after its rotation is older than the file at its original path.
func TestRotatedFileDoesNotReplaceItsSuccessor(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "")
	m.follow(30, map[int]func(){
		1: func() {
			m.write("a.log", "old\n")
			m.rename("a.log", "a.log.1")
			m.write("a.log", "new\n")
		},
	}, "a.log")
	m.ingest("a.log")
	m.wantLines("old\nnew\n")
}

func TestFollowPattern(t *testing.T) {
	m := newMachine(t)
	output := m.follow(50, map[int]func(){
		1: func() { m.write("a.log", "starting\n") },
		8: func() { m.write("b.log", "starting\n") },
		16: func() { // rotate as the Go library lumberjack does
			m.write("a.log", "last\n")
			m.rename("a.log", "a-2026-03-04T09-00-00.000.log")
			m.write("a.log", "starting\nagain\n")
		},
		17: func() {
			m.write("b.log", "no newline")
			m.remove("b.log")
		},
	}, "*.log")
	wantOutput(t, output, `no file matches "*.log" yet`)
	m.forgetKeys()
	m.follow(10, nil, "*.log")
	m.wantLines("starting\nstarting\nlast\nstarting\nagain\nno newline")
}

func TestFollowIgnoresOldRotatedFiles(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "new\n")
	m.write("a.log.1", "old\n")
	m.follow(10, nil, "a.log")
	m.follow(10, nil, "a.log")
	m.wantBodies("new\n")
}

// TestSlowCopyTruncate simulates a rotation with logrotate's copytruncate option. The command polls
// during the copy, and again between the copy and the truncation.
func TestSlowCopyTruncate(t *testing.T) {
	m := newMachine(t)
	text := jsonLines("a", 4*fingerprintBytes)
	m.write("a.log", text)
	output := m.follow(50, map[int]func(){
		8:  func() { m.write("a.log.1", text[:100]) },
		9:  func() { m.write("a.log.1", text[100:2*fingerprintBytes]) },
		16: func() { m.write("a.log.1", text[2*fingerprintBytes:]) },
		22: func() { m.write("a.log", "after the copy\n") },
		30: func() {
			m.truncate("a.log")
			m.write("a.log", "new\n")
		},
	}, "a.log*")
	m.forgetKeys()
	m.ingest("a.log*")
	m.wantLines(text + "after the copy\nnew\n")
	if strings.Contains(output, "may be missing") {
		t.Errorf("ingest -f printed %q, want no warning about missing lines", output)
	}
}

// TestFilesWithSameStartAreNotCopies checks that files are not mistaken for copies because they
// start in the same way.
func TestFilesWithSameStartAreNotCopies(t *testing.T) {
	for name, banner := range map[string]string{
		"short": "starting\n",
		"long":  jsonLines("banner", 2*fingerprintBytes),
	} {
		t.Run(name+" import", func(t *testing.T) {
			m := newMachine(t)
			m.write("a.log.4.gz", compress(banner))
			m.write("a.log.3.gz", compress(banner+"a long line\n"))
			m.write("a.log.2", banner+"shorter\n")
			m.write("a.log.1", banner+"last\n")
			for range 2 {
				m.ingest("a.log*")
				m.forgetKeys()
			}
			m.wantLines(strings.Repeat(banner, 4) + "a long line\nshorter\nlast\n")
		})
		t.Run(name+" rotation", func(t *testing.T) {
			m := newMachine(t)
			m.write("a.log", banner)
			m.ingest("a.log")
			m.write("a.log", "a long line\n")
			m.rename("a.log", "a.log.1")
			m.write("a.log", banner+"an even longer line\n")
			m.ingest("a.log")
			m.forgetKeys()
			m.remove("a.log")
			m.rename("a.log.1", "a.log.2")
			m.write("a.log.1", banner+"short\n")
			m.write("a.log", banner+"last\n")
			m.ingest("a.log")
			m.wantLines(strings.Repeat(banner, 4) + "a long line\nan even longer line\nshort\nlast\n")
		})
		t.Run(name+" recreated", func(t *testing.T) {
			m := newMachine(t)
			m.write("a.log", banner)
			m.follow(40, map[int]func(){8: func() {
				m.write("a.log", "old\n")
				m.remove("a.log")
				m.write("a.log", banner+"new and longer\n")
			}}, "a.log")
			m.wantLines(banner + "old\n" + banner + "new and longer\n")
		})
	}
}

// TestCompressedUnderOtherName checks that a file is not sent again after it is compressed, even if
// the new name does not look like a rotated file's name.
func TestCompressedUnderOtherName(t *testing.T) {
	m := newMachine(t)
	text := jsonLines("a", 2*fingerprintBytes)
	m.write("a.log", text)
	m.follow(300, map[int]func(){8: func() {
		m.write("old_a.gz", compress(text))
		m.remove("a.log")
	}}, "*")
	m.wantLines(text)
}

// TestRenamedDuringPoll renames a rotated file after the scan has found it and before it is read.
func TestRenamedDuringPoll(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "one\n")
	m.ingest("a.log")
	m.write("a.log", "two\n")
	m.rename("a.log", "a.log.1")
	m.write("a.log", "three\nfour\n")
	// Make a.log the oldest file, so that it is read first.
	testcheck.NoError(t, os.Chtimes("a.log", time.Time{}, m.now.Add(-time.Minute)))
	m.onStored = func() {
		m.onStored = nil
		m.rename("a.log.1", "a.log.2")
	}
	if output := m.follow(30, nil, "a.log"); strings.Contains(output, "may be missing") {
		t.Errorf("ingest -f printed %q, want no warning about missing lines", output)
	}
	m.wantLines("one\ntwo\nthree\nfour\n")
}

func TestReplacedFile(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "one\n")
	output := m.follow(24, map[int]func(){
		8: func() { // as rsync updates a file
			m.write(".a.log.tmp", "one\ntwo\n")
			m.rename(".a.log.tmp", "a.log")
		},
		16: func() {
			m.truncate("a.log")
			m.write("a.log", "other text\n")
		},
	}, "a.log")
	m.wantBodies("one\n", "two\n", "other text\n")
	if strings.Count(output, "a.log was replaced") != 1 {
		t.Errorf("ingest -f printed %q, want one warning that a.log was replaced", output)
	}
}

func TestFollowHoldsIncompleteEvents(t *testing.T) {
	// These are the two parts of a line that a container runtime has split.
	const part, rest = "2026-03-04T09:00:01Z stdout P one \n", "2026-03-04T09:00:04Z stdout F line\n"
	m := newMachine(t)
	m.write("a.log", firstEvent+errorLine)
	// The keys are poll numbers. The last part is never completed, so it is sent after maxHoldTime.
	m.follow(100, map[int]func(){
		2:  func() { m.write("a.log", traceLines) },
		10: func() { m.write("a.log", nextEvent[:25]) },
		20: func() { m.write("a.log", nextEvent[25:]) },
		26: func() { m.write("b.log", part) },
		38: func() { m.write("b.log", rest) },
		50: func() { m.write("b.log", part) },
	}, "*.log")
	m.wantBodies(firstEvent, errorLine+traceLines, nextEvent, part+rest, part)
}

func TestOpenFilesAreLimited(t *testing.T) {
	m := newMachine(t)
	var want strings.Builder
	for i := range maxOpenFiles + 10 {
		m.write(fmt.Sprintf("%03d.log", i), "")
	}
	before, _ := os.ReadDir("/proc/self/fd")
	m.follow(8, map[int]func(){1: func() {
		during, _ := os.ReadDir("/proc/self/fd")
		if open := len(during) - len(before); open > maxOpenFiles+1 { // plus one for the lock file
			t.Errorf("%d files are open, want at most maxOpenFiles+1", open)
		}
		for i := maxOpenFiles - 2; i < maxOpenFiles+10; i++ {
			m.write(fmt.Sprintf("%03d.log", i), fmt.Sprintln(i))
			fmt.Fprintln(&want, i)
		}
	}}, "*.log")
	m.wantLines(want.String())
}

func TestConcurrentIngestOfSameFilesFails(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "one\n")
	m.follow(2, map[int]func(){1: func() {
		cancel := m.cancel
		code, output := m.run(func() {}, "a.log")
		m.cancel = cancel
		if code != terminal.ExitFailed || !strings.Contains(output, "already sending these files") {
			t.Errorf("second ingest: exit code %d and output %q, "+
				"want a failure because the files are locked", code, output)
		}
	}}, "a.log")
}

func TestOldPositionsAreRemoved(t *testing.T) {
	m := newMachine(t)
	for _, name := range []string{"deleted.log", "idle.log", "other.txt"} {
		m.write(name, name+"\n")
	}
	m.ingest("*")
	m.remove("deleted.log")
	m.forgetKeys()
	m.now = m.now.Add(positionTTL + time.Hour)
	m.ingest("*.log")
	if left, _ := os.ReadDir(m.positionsDir); len(left) != 2 {
		t.Errorf("%d positions are left, want 2", len(left))
	}
	m.ingest("*")
	m.wantLines("deleted.log\nidle.log\nother.txt\n")
}

// TestPositionOf69627d4 resumes from a position file that release 0.2.0 wrote after sending two
// lines.
func TestPositionOf69627d4(t *testing.T) {
	fixture, err := os.ReadFile("testdata/69627d4.json")
	testcheck.NoError(t, err)
	for _, inFlight := range []bool{false, true} {
		m := newMachine(t)
		path := filepath.Join(m.dir, "app.log")
		saved := strings.Replace(string(fixture), "/var/log/app.log", filepath.ToSlash(path), 1)
		if inFlight {
			// Pretend that the service stored the two lines, but the command never got the
			// response.
			saved = strings.Replace(saved, `"Line":3,"Sent":8`, `"Line":1,"Sent":0`, 1)
			const key = "cli:ec7d7b7b30c30d1a64f431a35079e052ee578b4b164dcf77e8c6e8415f7a0086"
			m.keys = map[string]storedBatch{key: {body: "one\ntwo\n"}}
		}
		name := hashBytes([]byte(m.url + "\n" + path))[:32] + ".json"
		m.write(filepath.Join(m.positionsDir, name), saved)
		m.write("app.log.3", "zero\n")
		m.write("app.log.2", "one\ntwo\nthree\n")
		m.write("app.log.1", "four\n")
		m.write("app.log", "five\n")
		m.follow(10, nil, "app.log")
		m.wantLines("three\nfour\nfive\n")
	}
}
