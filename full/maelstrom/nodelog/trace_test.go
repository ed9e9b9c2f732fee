package nodelog

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var chatter = strings.Repeat("timer fired\nno peers to update\n", 50)

// readTrace returns a file from testdata. The files there are the stderr output of Python 3.11,
// Node.js 20, Ruby 4.0 and OpenJDK 17, with shortened paths.
func readTrace(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantExcerpt checks that the excerpt of the log contains each of the parts exactly once.
func wantExcerpt(t *testing.T, name, log string, parts ...string) {
	t.Helper()
	got := strings.Join(Excerpt(tailOf(log)), "\n")
	for _, part := range parts {
		if count := strings.Count(got, part); count != 1 {
			t.Errorf("%s: the excerpt has %q %d times, want once:\n%s", name, part, count, got)
		}
	}
}

func TestTraceSurvivesLaterLines(t *testing.T) {
	for name, parts := range map[string][]string{
		"main.py":      {"line 1, in handle", "IndexError: list index"},
		"thread.py":    {"line 2, in lookup", "KeyError: 'messages'", "ValueError: bad request"},
		"during.py":    {"JSONDecodeError: Expecting", "line 3, in <module>", "NameError: name"},
		"task.py":      {"line 2, in handle", "KeyError: 'x'"},
		"group.py":     {"line 2, in handle", "KeyError: 'x'"},
		"main.js":      {"TypeError: Cannot read", "main.js:1:46"},
		"cause.js":     {"Error: bad request", "[cause]: TypeError", "at lookup"},
		"worker.js":    {"Cannot read properties of null", "worker.js:2:53"},
		"main.rb":      {"(KeyError)", "from main.rb:1"},
		"top.rb":       {"(NoMethodError)"},
		"full.rb":      {"(KeyError)", "from full.rb:1"},
		"thread.rb":    {"(ArgumentError)", "(KeyError)", "'Object#lookup'"},
		"main.java":    {`"main" java.lang.IndexOutOfBoundsException`, "Main.java:3"},
		"thread.java":  {"IllegalStateException", "IndexOutOfBoundsException", "Main.java:3"},
		"printed.java": {"ExecutionException", "IndexOutOfBoundsException", "Main.java:3"},
	} {
		trace := readTrace(t, name)
		wantExcerpt(t, name, trace, parts...)
		wantExcerpt(t, name+" among other lines", chatter+trace+chatter+"last", append(parts, "stderr: last")...)
		wantExcerpt(t, name+" repeated", strings.Repeat(trace+chatter, 3), parts...)
	}
}

func TestTraceWithInterleavedLines(t *testing.T) {
	log := strings.ReplaceAll(readTrace(t, "thread.py"), "\n", "\ntimer fired\n")
	wantExcerpt(t, "interleaved", log+chatter, "KeyError: 'messages'", "ValueError: bad request")
}

// A node may raise another exception when its stdin closes. That trace must not hide the first one.
func TestFirstAndLatestTraceAreKept(t *testing.T) {
	log := readTrace(t, "main.py") + readTrace(t, "task.py") + readTrace(t, "during.py")
	wantExcerpt(t, "three traces", log, "IndexError", "NameError")
}

func TestTraceLimit(t *testing.T) {
	python := pythonHeader + "\n" + strings.Repeat("  File \"a.py\", line 1, in f\n    f()\n", 500)
	java := "java.lang.StackOverflowError\n\tat Main.inner(Main.java:1)\n" +
		strings.Repeat("\tat Main.f(Main.java:2)\n", 500)
	wantExcerpt(t, "Python", python+"    inner()\nRecursionError: too deep", "inner", "RecursionError")
	wantExcerpt(t, "Java", java, "inner", "StackOverflowError")
	for _, log := range []string{python, java, strings.Repeat(readTrace(t, "main.rb"), 500)} {
		if got := tailOf(log); len(got) > 2*maxTailLines {
			t.Errorf("the tail of %.40q has %d lines, want at most %d", log, len(got), 2*maxTailLines)
		}
	}
}

func TestExcerptWithoutTrace(t *testing.T) {
	lines := slices.Repeat([]string{"stderr: Error: timeout", "stderr:   at noon"}, 15)
	if diff := cmp.Diff(lines[22:], Excerpt(lines)); diff != "" {
		t.Errorf("excerpt of ordinary lines mismatch (-want +got):\n%s", diff)
	}
	rust := slices.Insert(lines, 10, "stderr: thread 'main' panicked at node.rs:38")
	if diff := cmp.Diff(rust[10:18], Excerpt(rust)); diff != "" {
		t.Errorf("excerpt of a panic mismatch (-want +got):\n%s", diff)
	}
}

// The backtrace of a Rust panic has lines that look like frames of Node.js.
func TestRustBacktraceKeepsPanicMessage(t *testing.T) {
	log := "thread 'main' panicked at src/main.rs:2:5:\nboom\nstack backtrace:\n" +
		strings.Repeat("   0: node::main\n             at ./src/main.rs:2:5\n", 5)
	wantExcerpt(t, "Rust", log, "panicked at", "boom")
}
