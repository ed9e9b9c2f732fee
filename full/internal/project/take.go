package project

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"

	"dongne/full/internal/gateway"
	"dongne/full/internal/version"
)

const takeUsage = `Usage:
  go run . take DIR -module PATH -services A,B [-without PARTS]
  go run . take -update DIR

Copies services and everything that they need into a new Go module, and adds a README, a Dockerfile
and a CI workflow. DIR must be outside the checkout, and new, empty or fresh from git init.

With -update, merges this checkout into such a copy, as one git commit. The copy's file .dongne-base
has its options. To add a service, list all of them in -services. To add a part, give a shorter -without.

See docs/take.md.
`

// A plan describes the contents of the module that the "take" command creates. The comments in this
// package call that module the copy.
type plan struct {
	Dir      string
	Module   string
	Services []service
	Gateway  bool     // the copy includes the gateway
	Engines  []engine // the engines that the copy has
	Without  []string // the names of the parts that the copy omits

	notes  []string // messages for the user about the copy
	update *update  // with -update, this replaces the plan
}

// An engine is a kind of shared store that a copy can leave out. Its name determines the names of
// its code. For example, the engine "etcd" has the file etcd.go in storeDir, which declares
// etcdKind, and a test file that declares etcdEngine.
type engine struct {
	Name    string
	Example string   // a sample value of the setting STORE
	dirs    []string // the packages that exist only for this engine
}

// file returns the file that a checkout has if it has the engine.
func (e engine) file() string { return storeDir + "/" + e.Name + ".go" }

var engines = []engine{
	{
		Name:    "postgres",
		Example: "postgres://USER:PASSWORD@HOST/DATABASE",
		dirs: []string{
			"internal/sharedlog/pglog", "internal/sharedlog/pgwire", "internal/testserver/postgres",
		},
	},
	{
		Name:    "etcd",
		Example: "etcd://HOST:2379",
		dirs:    []string{"internal/sharedlog/etcdlog", "internal/testserver/etcd"},
	},
	{
		Name:    "dynamodb",
		Example: "dynamodb://TABLE",
		dirs:    []string{"internal/sharedlog/dynamolog", "internal/testserver/dynamodb"},
	},
}

const (
	storeDir    = "internal/sharedlog/store"
	gatewayPart = "gateway"
)

// runTake runs the "take" command. It builds the copy in memory and then writes it.
func runTake(args []string, stdout io.Writer) error {
	p, err := parseTake(args, stdout)
	if err != nil {
		return err
	}
	if p.update != nil {
		return p.update.run(stdout)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	source, err := readCheckout(ctx)
	if err != nil {
		return err
	}
	files, err := p.selectFiles(source)
	if err != nil {
		return err
	}
	if err := p.addGeneratedFiles(files, source); err != nil {
		return err
	}
	if err := p.addDocs(files, source); err != nil {
		return err
	}
	if err := renameModule(files, p.Module); err != nil {
		return err
	}
	origin := newRecord("take",
		"-module", p.Module, "-services", p.serviceNames(","), "-without", strings.Join(p.Without, ","))
	if err := files.writeCopy(p.Dir, origin, func() error { return p.editGoMod(ctx) }); err != nil {
		return err
	}
	p.report(stdout, files)
	return nil
}

// editGoMod sets the module path in the go.mod of the copy, which must be on disk already. It also
// removes the requirements that the copy does not need.
func (p *plan) editGoMod(ctx context.Context) error {
	if _, err := runTool(ctx, p.Dir, "go", "mod", "edit", "-module="+p.Module); err != nil {
		return err
	}
	if _, err := runTool(ctx, p.Dir, "go", "mod", "tidy"); err != nil {
		return fmt.Errorf("cannot resolve the dependencies of the copy, so it was removed: %w", err)
	}
	return nil
}

// parseTake validates the arguments of take. For -h it prints the help and returns flag.ErrHelp.
func parseTake(args []string, stdout io.Writer) (*plan, error) {
	p := &plan{}
	flags := flag.NewFlagSet("take", flag.ContinueOnError)
	flags.StringVar(&p.Module, "module", "", "`path` of the new module, such as example.com/you/shop")
	services := flags.String("services", "", "comma-separated `names` of the services to copy")
	without := flags.String("without", "",
		"comma-separated `parts` to leave out: "+strings.Join(optionalParts(), ", "))
	copyDir := flags.String("update", "", "merge this checkout into the copy in the `directory`")
	dirs, err := parseArgs(flags, takeUsage, args, stdout)
	if err != nil {
		return nil, err
	}
	if err := requireCheckout(); err != nil {
		return nil, err
	}
	if *copyDir != "" && len(dirs) == 0 {
		p.update = newUpdate(flags, *copyDir, func(dir string, options []string) error {
			// The files come from the checkout, but the release number from this program.
			if !strings.Contains(readText(".", versionFile), `"`+version.Number+`"`) {
				return fmt.Errorf("the checkout is not this program's release %s; use go run . take",
					version.Number)
			}
			return runTake(append(options, dir), io.Discard)
		})
		return p, nil
	}
	if len(dirs) != 1 || *copyDir != "" || p.Module == "" || len(splitList(*services)) == 0 {
		return nil, errors.New("one directory, -module and -services are required, as in: " +
			"go run . take ../shop -module example.com/you/shop -services auth,chat")
	}
	p.Dir = dirs[0]
	if err := checkModulePath(p.Module); err != nil {
		return nil, err
	}
	if err := checkTarget(p.Dir); err != nil {
		return nil, err
	}
	if err := p.chooseParts(splitList(*without)); err != nil {
		return nil, err
	}
	return p, p.chooseServices(splitList(*services))
}

func splitList(list string) []string {
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

// optionalParts returns the names that -without accepts.
func optionalParts() []string {
	names := []string{gatewayPart}
	for _, e := range engines {
		names = append(names, e.Name)
	}
	return names
}

// chooseParts records which optional parts the copy has.
func (p *plan) chooseParts(without []string) error {
	for _, name := range without {
		if !slices.Contains(optionalParts(), name) {
			return fmt.Errorf("-without: unknown part %q; available: %s",
				name, strings.Join(optionalParts(), ", "))
		}
	}
	p.Gateway = !slices.Contains(without, gatewayPart)
	if !p.Gateway {
		p.Without = append(p.Without, gatewayPart)
	}
	for _, e := range engines {
		// The engine's file is missing if this checkout is itself a copy that left it out.
		_, err := os.Stat(e.file())
		if err != nil || slices.Contains(without, e.Name) {
			p.Without = append(p.Without, e.Name)
		} else {
			p.Engines = append(p.Engines, e)
		}
	}
	return nil
}

// chooseServices adds the named services to the plan, along with the services that they need.
func (p *plan) chooseServices(names []string) error {
	all := findServices()
	for _, name := range names {
		if name == path.Base(gateway.StandaloneExample) && all[name].Dir == "" {
			return fmt.Errorf("%s is a standalone service; copy it with go run . new -standalone", name)
		}
		if all[name].Dir == "" && strings.HasPrefix(name, "mini") && !isMissing("starters/"+name) {
			from := strings.NewReplacer("mini", "", "gateway", "all", harnessDir, "all").Replace(name)
			return fmt.Errorf("%s is a starter; copy it with go run . new -standalone DIR -module PATH "+
				"-from %s", name, from)
		}
		if all[name].Dir == "" {
			return fmt.Errorf("unknown service %q; available: %s",
				name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
		}
		if !p.Has(name) {
			p.Services = append(p.Services, all[name])
		}
	}
	// p.Services grows in the loop, so the needs of each added service are checked too.
	for i := 0; i < len(p.Services); i++ {
		s := p.Services[i]
		for _, need := range s.needs {
			switch {
			case p.Has(need):
			case all[need].Dir == "":
				p.note("%s needs %s, which this checkout does not have.", s.Name, need)
			default:
				p.Services = append(p.Services, all[need])
				p.note("Added %s, because %s needs it.", need, s.Name)
			}
		}
		if len(s.needs) > 0 && !p.Gateway {
			p.note("%s calls other services. Without the gateway, set their address yourself; "+
				"see go run ./%s -h.", s.Name, s.Dir)
		}
	}
	return p.chooseAuth(all["auth"])
}

// chooseAuth adds the auth service to the plan if the copy cannot be built without it. If the copy
// ends up without auth, chooseAuth adds a note about the consequences.
func (p *plan) chooseAuth(auth service) error {
	// The gateway embeds */openapi.yaml, and does not compile unless that pattern matches a file.
	// It therefore needs at least one top-level service.
	isTopLevel := func(s service) bool { return s.Dir == s.Name }
	needsTopLevel := p.Gateway && !slices.ContainsFunc(p.Services, isTopLevel)
	switch {
	case needsTopLevel && auth.Dir == "":
		return errors.New("the gateway needs a service outside examples/; " +
			"add one to -services, or use -without gateway")
	case needsTopLevel:
		p.Services = append(p.Services, auth)
		p.note("Added auth, because the gateway needs a service outside examples/.")
	case !p.Has("auth"):
		p.note("auth is not included, so the services trust the X-User header and listen only on " +
			"loopback.\nTo deploy them, set AUTH_URL, or take them again with auth in -services.")
	}
	return nil
}

// Has reports whether the copy has a service.
func (p *plan) Has(name string) bool {
	return slices.ContainsFunc(p.Services, func(s service) bool { return s.Name == name })
}

func (p *plan) serviceNames(separator string) string {
	var names []string
	for _, s := range p.Services {
		names = append(names, s.Name)
	}
	return strings.Join(names, separator)
}

func (p *plan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// report prints what the copy contains and what to do next.
func (p *plan) report(w io.Writer, files fileSet) {
	contents := p.serviceNames(", ")
	mainPackage := "./" + p.Services[0].Dir
	if p.Gateway {
		contents += " and the gateway"
		mainPackage = "."
	}
	source, tests := files.countGoLines()
	fmt.Fprintf(w, "Wrote the module %s to %s, with %s.\n", p.Module, p.Dir, contents)
	fmt.Fprintf(w, "It has %d lines of Go source and %d lines of tests.\n", source, tests)
	if len(p.notes) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(p.notes, "\n"))
	}
	fmt.Fprintln(w, "\nCommit .dongne-base with your code, so that you can get later fixes. Next, run:")
	fmt.Fprintf(w, "\n  cd %s\n", quoteForShell(p.Dir))
	fmt.Fprintf(w, "  go test ./...\n  go run %s\n", mainPackage)
}

// quoteForShell quotes text, if necessary, so that sh or zsh reads it as one literal word.
func quoteForShell(text string) string {
	if !strings.ContainsAny(text, " \t\n'\"\\$`&|;<>()*?[]{}#!~=") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
