package servetest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testsize"
)

// servingVariable is an environment variable that Main sets. When a test starts the test binary as
// a child process, the variable tells the child to run the service instead of the tests.
const servingVariable = "DONGNE_TEST_SERVES"

// buildTags makes password hashing cheap in the programs that tests build.
const buildTags = "-tags=cheaphash"

// Main implements TestMain for a service. Normally it runs the tests. If a test has started this
// same binary as a child process (see Build), Main calls the given main function instead, which
// runs the service.
func Main(m *testing.M, main func()) {
	isTestFlag := func(arg string) bool { return strings.HasPrefix(arg, "-test.") }
	if os.Getenv(servingVariable) != "" && !slices.ContainsFunc(os.Args, isTestFlag) {
		main()
		return
	}
	os.Setenv(servingVariable, "yes")
	os.Exit(m.Run())
}

// Build returns the path of the program that is being tested. If the package's TestMain calls Main,
// that program is the test binary itself. Otherwise Build builds the package. It also builds the
// package if the test binary has the race detector, which would make the service too slow.
func Build(t testing.TB) (binary string) {
	t.Helper()
	if os.Getenv(servingVariable) == "" || testsize.Racing {
		return Program(t, ".")
	}
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// programs caches the builds. Each key is a package's import path or absolute directory. Each value
// is a func() (string, error) that builds the package once and returns the executable's path.
var programs sync.Map

// Program builds a main package, such as "dongne/full/auth" or ".", and returns the path of the
// executable. The file is in Go's build cache, so all test packages share one build. Do not modify
// the file. As with DependOn, go test reruns the test when the package's sources change.
func Program(t testing.TB, path string) (binary string) {
	t.Helper()
	key := path
	if strings.HasPrefix(path, ".") {
		key, _ = filepath.Abs(path) // a test may have changed the directory
	}
	build, _ := programs.LoadOrStore(key, sync.OnceValues(func() (string, error) {
		return buildProgram(path)
	}))
	binary, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// Programs builds each of the given packages with Program, and copies the executables into a new
// directory, which it returns. Each executable is named after its package, so a gateway in that
// directory finds its services there.
func Programs(t testing.TB, paths ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for _, path := range paths {
		(&Process{Binary: "cp"}).MustRun(t, Program(t, path), dir)
	}
	return dir
}

// buildProgram does the work of Program.
func buildProgram(path string) (string, error) {
	if err := statSources(".", path); err != nil {
		return "", err
	}
	// A nested module gives the enclosing one a version, which is part of the build cache's key with
	// -trimpath. Build the package in its own module, so that it is not compiled a second time.
	const localModule = `{{with .Module.Replace}}{{if not .Version}}{{.Dir}}{{end}}{{end}}`
	moduleDir, err := runGo("list", "-find", "-f", localModule, path)
	if err != nil {
		return "", err
	}
	return buildInCache(cmp.Or(strings.TrimSpace(string(moduleDir)), "."), path)
}

// buildInCache builds a main package in dir, and returns the path of the executable in Go's build
// cache. It uses go run, which caches executables, unlike go build. With "-exec echo", go run prints
// the executable's path instead of running it. If go run has to link, it prints a temporary path
// that is deleted afterward, so a second run is needed to get the path in the cache.
func buildInCache(dir, path string) (string, error) {
	for range 2 {
		out, err := runGo("-C", dir, "run", buildTags, "-exec", "echo", path)
		if err != nil {
			return "", err
		}
		binary := strings.TrimSpace(string(out))
		if _, err := os.Stat(binary); err == nil {
			return binary, nil
		}
	}
	return "", fmt.Errorf("go run did not keep %s in the build cache", path)
}

// DependOn makes go test rerun the test, instead of reporting a cached result, when a source or
// embedded file of the packages or their dependencies changes. Call it if a child process, such as
// the gateway, builds those packages.
func DependOn(t testing.TB, paths ...string) {
	t.Helper()
	if err := statSources(".", paths...); err != nil {
		t.Fatal(err)
	}
}

// statSources calls os.Stat on the source files of the given packages and their dependencies, so
// that go test reruns the test when one of them changes. The test cache tracks the files that the
// test process accesses, but not those that its children read.
func statSources(dir string, paths ...string) error {
	const fields = "-json=Dir,Module,GoFiles,SFiles,IgnoredGoFiles,EmbedFiles"
	out, err := runGo(append([]string{"-C", dir, "list", buildTags, "-deps", fields}, paths...)...)
	if err != nil {
		return err
	}
	wd, err := os.Getwd()
	if err != nil {
		return err
	}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p listedPackage
		if err := packages.Decode(&p); err != nil {
			return err
		}
		for _, input := range p.inputs() {
			relative, err := filepath.Rel(wd, input)
			if err != nil {
				return err
			}
			// The test cache ignores paths that do not start with the directory of the test's
			// module. A path such as wd/../x.go does start with that directory, so the path below
			// is deliberately not cleaned. This lets a test in a nested module depend on files of
			// the enclosing module.
			os.Stat(wd + string(filepath.Separator) + relative)
		}
	}
	return nil
}

// A listedPackage is a package as go list describes it.
type listedPackage struct {
	Dir                                         string
	Module                                      struct{ Dir, GoMod string }
	GoFiles, SFiles, IgnoredGoFiles, EmbedFiles []string
}

// inputs returns the paths that the package's build depends on: its files, and also their
// directories, whose modification time changes when a file is added. It leaves out the module's
// root directory, because unrelated edits, such as replacing the README, would then rerun the
// tests.
func (p listedPackage) inputs() []string {
	if p.Module.Dir == "" { // the standard library
		return nil
	}
	inputs := []string{p.Module.GoMod}
	for _, name := range slices.Concat(p.GoFiles, p.SFiles, p.IgnoredGoFiles, p.EmbedFiles) {
		for path := filepath.Join(p.Dir, name); len(path) >= len(p.Dir); path = filepath.Dir(path) {
			if path != p.Module.Dir {
				inputs = append(inputs, path)
			}
		}
	}
	slices.Sort(inputs)
	return slices.Compact(inputs)
}

func runGo(args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}
