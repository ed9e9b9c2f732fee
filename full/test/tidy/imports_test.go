package tidy

import (
	"go/ast"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const porcupine = "github.com/anishathalye/porcupine"

// cores are the packages that must be pure: no I/O, clock, goroutines or randomness. The rule also
// applies to every package that they import.
var cores = strings.Fields(`
	auth/realm auth/throttle chat/room pay/ledger
	geo/blocks geo/region geo/source geo/tile logs/line logs/logql logs/query search/query search/rank search/shard
	internal/charset internal/samplecountry internal/currency internal/gossip internal/history
	internal/limit internal/nfc internal/queue
	internal/sharedlog internal/text internal/token internal/wire internal/yaml
	maelstrom/check maelstrom/elle maelstrom/explain maelstrom/interpreter maelstrom/mutant
	maelstrom/network maelstrom/node maelstrom/shrink maelstrom/sim maelstrom/simulate maelstrom/workload
	geo/diff geo/outline logs/logql/metric`)

// pureImports are the packages outside this module that a core may import. The list includes
// porcupine, the linearizability checker, because its result depends only on the history that it
// checks, unless the caller sets a timeout.
var pureImports = strings.Fields(`
	bufio bytes cmp container/heap crypto crypto/ecdsa crypto/ed25519 crypto/elliptic crypto/hmac
	crypto/rsa crypto/sha256 crypto/x509 encoding encoding/base32 encoding/base64 encoding/binary
	encoding/hex encoding/json errors fmt hash hash/crc32 hash/fnv html io iter maps math math/big
	math/bits math/rand/v2 net/netip net/url reflect regexp regexp/syntax slices sort strconv strings
	text/template text/template/parse time unicode
	unicode/utf16 unicode/utf8 ` + porcupine)

// impureNames maps packages in pureImports to those of their functions and variables that a core
// must not use.
var impureNames = map[string][]string{
	"time": strings.Fields("Now Since Until Sleep After AfterFunc Tick NewTicker NewTimer Local LoadLocation"),
	"fmt":  strings.Fields("Print Printf Println Scan Scanf Scanln"),
}

// pureRand lists the only names in math/rand/v2 that a core may use.
var pureRand = strings.Fields("New NewPCG NewChaCha8 NewZipf PCG ChaCha8 Rand Source Zipf")

// pure returns the rule for cores. A core may import the allowed packages in addition to
// pureImports.
func pure(allowed ...string) rule {
	return func(f file) (problems []string) {
		paths := map[string]string{}
		for importPath, name := range f.imports() {
			paths[name] = importPath
			inModule := strings.HasPrefix(importPath, "dongne/full/")
			if !inModule && !slices.Contains(pureImports, importPath) && !slices.Contains(allowed, importPath) {
				problems = append(problems, "imports "+importPath)
			}
		}
		for node := range ast.Preorder(f.parse(0)) {
			switch node := node.(type) {
			case *ast.GoStmt:
				problems = append(problems, "starts a goroutine")
			case *ast.SelectorExpr:
				if pkg, ok := node.X.(*ast.Ident); ok && isImpure(paths[pkg.Name], node.Sel.Name) {
					problems = append(problems, "uses "+pkg.Name+"."+node.Sel.Name)
				}
			}
		}
		return problems
	}
}

func isImpure(importPath, name string) bool {
	if importPath == "math/rand/v2" {
		return !slices.Contains(pureRand, name)
	}
	return slices.Contains(impureNames[importPath], name)
}

func TestCoresArePure(t *testing.T) {
	for _, core := range cores {
		if _, err := fs.Stat(root, core); err != nil {
			t.Error(err)
		}
	}
	pure().check(t, withDependencies(goFiles(false), cores...))
	// Package quota uses locks and atomics, but its results depend only on the sequence of calls.
	pure("sync", "sync/atomic").check(t, withDependencies(goFiles(false), "internal/gateway/quota"))
	// Package interpret imports package segment, which reads files. It uses only segment's
	// in-memory types, so check interpret without its dependencies.
	pure("embed").check(t, slices.DeleteFunc(goFiles(false), func(f file) bool {
		return !strings.HasPrefix(f.name, "search/interpret/")
	}))

	pure("sync").wantProblems(t, file{"core.go", `package core
		import ("fmt"; "os"; "sync"; clock "time"; "math/rand/v2")
		func f(r *rand.Rand, n interface{ Now() clock.Time }) {
			_ = n.Now().Add(clock.Second)
			_ = r.IntN(3) + rand.IntN(3)
			fmt.Println(fmt.Sprint(clock.Now))
			go f(r, n)
		}`}, "imports os", "rand.IntN", "clock.Now", "fmt.Println", "goroutine")
}

func TestServicesUseOnlyTheStandardLibrary(t *testing.T) {
	standard := rule(func(f file) (problems []string) {
		for importPath := range f.imports() {
			if host, _, _ := strings.Cut(importPath, "/"); strings.Contains(host, ".") {
				problems = append(problems, "imports "+importPath)
			}
		}
		return problems
	})
	standard.check(t, withDependencies(goFiles(false), append(serviceDirs(), "deploy")...))

	needed := withDependencies([]file{
		{"unused/u.go", `package u`},
		{"below/b.go", `package b; import ("net/http"; "example.com/lib")`},
		{"service/main.go", `package main; import "dongne/full/below"`},
	}, "service")
	standard.wantProblems(t, needed[len(needed)-1], "example.com/lib")
}

// TestRequirements pins the direct dependencies in go.mod. Only tests and the test harness are
// allowed to use them.
func TestRequirements(t *testing.T) {
	goMod, err := fs.ReadFile(root, "go.mod")
	if err != nil {
		t.Fatal(err)
	}
	var direct []string
	// The line of an indirect dependency ends with a comment, so the pattern skips it.
	for _, match := range regexp.MustCompile(`(?m)(\S+) v\S+$`).FindAllStringSubmatch(string(goMod), -1) {
		direct = append(direct, match[1])
	}
	want := []string{
		porcupine, "github.com/google/go-cmp", "github.com/jepsen-io/maelstrom/demo/go", "pgregory.net/rapid",
	}
	if !slices.Equal(direct, want) {
		t.Errorf("go.mod requires %q, want %q", direct, want)
	}
}

// If the operator and its tests required different versions of one library, Go would compile and
// analyze all Kubernetes packages that import it twice, which takes minutes.
func TestOperatorAndItsTestsShareVersions(t *testing.T) {
	requirement := regexp.MustCompile(`(?m)^\t(\S+) (v\S+)`)
	versions := map[string]string{}
	for _, name := range []string{"deploy/operator/go.mod", "test/kubernetes/go.mod"} {
		goMod, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range requirement.FindAllStringSubmatch(string(goMod), -1) {
			module, version := match[1], match[2]
			if other, ok := versions[module]; ok && other != version {
				t.Errorf("%s requires %s %s, but the operator requires %s", name, module, version, other)
			}
			versions[module] = version
		}
	}
}
