//go:build system

// This file measures how many random bugs maelstrom check finds:
//
//	go test -tags system ./maelstrom/suite -run '^$' -bench Mutations -v -timeout 1h \
//		-mutations.count 60 -mutations.seed 1 [-mutations.files replica.go,shards.go]
//
// It logs each mutation and its result. To run some of them again, pass the same options and
// -mutations.only 7,12. Inspect each mutation that survives, because many are harmless and do not
// show a gap in the check.

package suite

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	mutationCount = flag.Int("mutations.count", 3, "number of mutations")
	mutationSeed  = flag.Uint64("mutations.seed", 1, "seed that selects the mutations")
	mutationFiles = flag.String("mutations.files", "", "base names of the files to mutate (default all)")
	mutationsOnly = flag.String("mutations.only", "", "numbers of the mutations to run (default all)")
)

// mutatedFiles are the files that maelstrom check claims to test, with the service whose check runs
// them.
var mutatedFiles = []struct{ path, service string }{
	{"internal/gossip/antientropy.go", "chat"},
	{"internal/gossip/causal.go", "chat"},
	{"internal/gossip/incarnation.go", "chat"},
	{"internal/gossip/node.go", "chat"},
	{"internal/gossip/pacing.go", "chat"},
	{"internal/gossip/peer.go", "chat"},
	{"internal/gossip/push.go", "chat"},
	{"internal/sharedlog/replica.go", "pay"},
	{"pay/ledger/shards.go", "pay"},
}

// mutationHelpers is the source of a file that is added to each mutated package. One binary
// contains all mutations, and the environment variable MUTATION selects one by its number.
//
// The function mutateCompare replaces a comparison. Its sign is -1 for "less" and 1 for "greater",
// and the active mutation inverts the result for equal operands. The function mutateLogic replaces
// && or ||, and the active mutation swaps the two.
const mutationHelpers = `package %s

import (
	"cmp"
	"os"
	"strconv"
)

var activeMutation, _ = strconv.Atoi(os.Getenv("MUTATION"))

func mutateCompare[T cmp.Ordered](id, sign int, orEqual bool, a, b T) bool {
	if a == b {
		return orEqual != (id == activeMutation)
	}
	return cmp.Compare(a, b) == sign
}

func mutateLogic(id int, isOr, a bool, b func() bool) bool {
	if isOr != (id == activeMutation) {
		return a || b()
	}
	return a && b()
}
`

// A mutation is a mechanical change to one expression or statement.
type mutation struct {
	path, service string
	description   string
	start, end    int    // the offsets of the changed code
	before, after string // text to insert around the code; ID stands for the mutation's number
	operator      int    // the offset of the operator to replace, or 0
	operatorText  string
	replacement   string
}

// findMutations returns all possible mutations of a file.
func findMutations(t testing.TB, path, service string) []mutation {
	source := readSource(t, path)
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	var all []mutation
	add := func(n ast.Node, change string, m mutation) {
		position := files.Position(n.Pos())
		m.path, m.service = path, service
		m.start, m.end = position.Offset, files.Position(n.End()).Offset
		code := strings.Join(strings.Fields(source[m.start:m.end]), " ")
		m.description = fmt.Sprintf("%s:%d: %s in %.90s", path, position.Line, change, code)
		all = append(all, m)
	}
	negate := func(condition ast.Expr) {
		add(condition, "negation", mutation{before: "((", after: ") != (ID == activeMutation))"})
	}
	removeEach := func(statements []ast.Stmt) {
		for _, s := range statements {
			if isRemovable(s) {
				add(s, "removal", mutation{before: "if ID != activeMutation { ", after: " }"})
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GenDecl:
			return n.Tok != token.CONST
		case *ast.IfStmt:
			negate(n.Cond)
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				if conditions := clause.(*ast.CaseClause).List; n.Tag == nil && len(conditions) > 0 {
					negate(conditions[0])
				}
			}
		case *ast.BlockStmt:
			removeEach(n.List)
		case *ast.CaseClause:
			removeEach(n.Body)
		case *ast.BinaryExpr:
			if m, change := mutateOperator(n.Op); change != "" {
				m.operator, m.operatorText = files.Position(n.OpPos).Offset, n.Op.String()
				add(n, fmt.Sprintf("%s becomes %s", n.Op, change), m)
			}
		}
		return true
	})
	return all
}

// isRemovable reports whether the code still compiles if s runs only under a condition.
func isRemovable(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.ExprStmt:
		call, _ := s.X.(*ast.CallExpr)
		return call != nil && fmt.Sprint(call.Fun) != "panic"
	case *ast.ReturnStmt:
		return len(s.Results) == 0
	case *ast.BranchStmt:
		return s.Tok != token.FALLTHROUGH
	case *ast.IncDecStmt:
		return true
	}
	return false
}

// mutateOperator returns the mutation of a binary operator, and the operator that takes its place.
// The second result is "" if the operator has no mutation.
func mutateOperator(op token.Token) (mutation, string) {
	compare := func(sign int, orEqual bool) mutation {
		before := fmt.Sprintf("mutateCompare(ID, %d, %t, ", sign, orEqual)
		return mutation{before: before, replacement: ",", after: ")"}
	}
	logic := mutation{replacement: ", func() bool { return (", after: ") })"}
	logic.before = fmt.Sprintf("mutateLogic(ID, %t, ", op == token.LOR)
	switch op {
	case token.LSS:
		return compare(-1, false), "<="
	case token.LEQ:
		return compare(-1, true), "<"
	case token.GTR:
		return compare(1, false), ">="
	case token.GEQ:
		return compare(1, true), ">"
	case token.LAND:
		return logic, "||"
	case token.LOR:
		return logic, "&&"
	}
	return mutation{}, ""
}

// applyMutations returns the source of a file with its mutations applied. A mutation's number is
// its index in the slice plus 1. In the slice, the mutation of an expression must come before the
// mutations of its subexpressions.
func applyMutations(path, source string, mutations []mutation) string {
	type edit struct {
		offset, removed int
		order           int // among the edits at one offset
		text            string
	}
	var edits []edit
	for i, m := range mutations {
		if m.path != path {
			continue
		}
		number := strings.NewReplacer("ID", fmt.Sprint(i+1))
		edits = append(edits,
			edit{offset: m.start, order: i + 1, text: number.Replace(m.before)},
			edit{offset: m.end, order: -i - 1, text: number.Replace(m.after)})
		if m.operator != 0 {
			edits = append(edits, edit{offset: m.operator, removed: len(m.operatorText), text: m.replacement})
		}
	}
	// Apply the edits from the end of the file to its start, so that the remaining offsets stay
	// valid.
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Or(b.offset-a.offset, b.order-a.order) })
	for _, e := range edits {
		source = source[:e.offset] + e.text + source[e.offset+e.removed:]
	}
	return source
}

// sampleMutations returns the mutations that the options select, in the order of the source.
func sampleMutations(b *testing.B) []mutation {
	var all []mutation
	for _, file := range mutatedFiles {
		if isListed(*mutationFiles, filepath.Base(file.path)) {
			all = append(all, findMutations(b, file.path, file.service)...)
		}
	}
	b.Logf("%d mutations are possible", len(all))
	indexes := rand.New(rand.NewPCG(*mutationSeed, 0)).Perm(len(all))
	indexes = indexes[:min(*mutationCount, len(all))]
	slices.Sort(indexes)
	var sample []mutation
	for _, i := range indexes {
		sample = append(sample, all[i])
	}
	return sample
}

// isListed reports whether a comma-separated list is empty or contains item.
func isListed(list, item string) bool {
	return list == "" || slices.Contains(strings.Split(list, ","), item)
}

// runMutation runs the simulated seeds of maelstrom check with the numbered mutation, or with none
// if number is 0. It returns the start of the reported problem, or "" if the verdict is not
// INVALID and no seed timed out.
func runMutation(b *testing.B, binary string, number int, service string) string {
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	seeds := fmt.Sprint("1-", Seeds)
	command := exec.CommandContext(ctx, binary, "check", service, "--seeds", seeds, "--store", b.TempDir())
	command.Env = append(os.Environ(), fmt.Sprint("MUTATION=", number))
	output, _ := command.CombinedOutput() // the exit code is checked below
	_, problem, _ := strings.Cut(string(output), "Problem:")
	switch code := command.ProcessState.ExitCode(); {
	case code == 0:
		return ""
	case code == 1, strings.Contains(problem, "endless"):
		return fmt.Sprintf("%.160s", strings.Join(strings.Fields(problem), " "))
	default:
		b.Logf("mutation %d: exit code %d\n%.1000s", number, code, output)
		return ""
	}
}

func BenchmarkMutations(b *testing.B) {
	mutations := sampleMutations(b)
	sources := map[string]string{}
	for _, m := range mutations {
		sources[m.path] = applyMutations(m.path, readSource(b, m.path), mutations)
		dir := filepath.Dir(m.path)
		sources[filepath.Join(dir, "mutations.go")] = fmt.Sprintf(mutationHelpers, filepath.Base(dir))
	}
	binary := buildWithOverlay(b, sources)
	for _, service := range []string{"chat", "pay"} {
		isMutated := slices.ContainsFunc(mutations, func(m mutation) bool { return m.service == service })
		if isMutated && runMutation(b, binary, 0, service) != "" {
			b.Fatalf("check %s fails without a mutation", service)
		}
	}
	caught, survived := 0, 0
	for i, m := range mutations {
		if !isListed(*mutationsOnly, fmt.Sprint(i+1)) {
			continue
		}
		if problem := runMutation(b, binary, i+1, m.service); problem != "" {
			caught++
			b.Logf("%d caught: %s\n\t%s", i+1, m.description, problem)
		} else {
			survived++
			b.Logf("%d SURVIVED: %s", i+1, m.description)
		}
	}
	b.ReportMetric(float64(caught), "caught")
	b.ReportMetric(float64(survived), "survived")
}
