package project

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/gateway"
	"dongne/full/internal/sharedlog/store"
)

// rootFiles lists the top-level files that every copy gets, if the checkout has them.
var rootFiles = []string{"go.mod", "go.sum", "LICENSE", ".gitignore", ".gitattributes"}

// gatewayDirs lists the packages that are copied with the gateway, in addition to the packages that
// the gateway imports.
var gatewayDirs = []string{".", "deploy", gateway.StandaloneExample}

const journalDir = "internal/sharedlog/journal"

// checkoutOnly lists the files and directories that are never copied, because they work only with
// all services present.
var checkoutOnly = []string{
	"deploy/Dockerfile", "deploy/kubernetes", "deploy/operator",
	"deploy/installed_test.go", "internal/project/take_system_test.go",
	"internal/backup/transfers_test.go", // It would bring pay's ledger into every copy.
}

// selectFiles returns the files to copy. They belong to the services, to the gateway, and to all
// packages that those programs or their tests import, on any platform and with any build tags.
func (p *plan) selectFiles(source *sourceTree) (fileSet, error) {
	files := fileSet{}
	for _, name := range rootFiles {
		if !slices.Contains(source.files, name) {
			continue
		}
		if err := files.read(name); err != nil {
			return nil, err
		}
	}
	packages := groupByPackage(source.files)
	var dirs []string
	for dir := range packages {
		inService := slices.ContainsFunc(p.Services, func(s service) bool { return isUnder(dir, s.Dir) })
		if inService || p.Gateway && slices.Contains(gatewayDirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	for i := 0; i < len(dirs); i++ { // dirs grows as imports are found
		imports, err := p.addPackage(files, source, dirs[i], packages[dirs[i]])
		if err != nil {
			return nil, err
		}
		if dirs[i] == journalDir { // A service imports this only once it adds Config.Copy.
			imports = append(imports, journalDir+"/journaltest")
		}
		for _, dir := range imports {
			if packages[dir] == nil {
				return nil, fmt.Errorf("%s imports %s, which is missing or ignored by git", dirs[i], dir)
			}
			if !slices.Contains(dirs, dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	for _, s := range p.Services {
		if packages[s.Dir] == nil {
			return nil, fmt.Errorf("%s has no Go files, or git ignores them", s.Dir)
		}
	}
	return files, nil
}

// groupByPackage assigns each file to the nearest directory above it that is a Go package. The root
// package gets only the Go files and the openapi.yaml of the root directory.
func groupByPackage(files []string) map[string][]string {
	packages := map[string][]string{}
	for _, name := range files {
		if isGo(name) && !isTestdata(name) {
			packages[path.Dir(name)] = nil
		}
	}
	for _, name := range files {
		dir := path.Dir(name)
		for dir != "." {
			if _, isPackage := packages[dir]; isPackage {
				break
			}
			dir = path.Dir(dir)
		}
		belongsToRoot := name == "openapi.yaml" || isGo(name) && path.Dir(name) == "."
		if dir != "." || belongsToRoot {
			packages[dir] = append(packages[dir], name)
		}
	}
	return packages
}

// addPackage adds the files of the package in dir to the copy. It returns the directories of this
// module's packages that those files import.
func (p *plan) addPackage(files fileSet, source *sourceTree, dir string, names []string) ([]string, error) {
	embedded := source.embeds[dir]
	// The gateway embeds every service's spec, but only the copied services' specs are needed.
	if dir == "." {
		embedded = slices.DeleteFunc(slices.Clone(embedded), func(name string) bool {
			isServiceSpec, _ := path.Match("*/openapi.yaml", name) // the pattern is valid
			return isServiceSpec
		})
	}
	for _, name := range embedded {
		if !slices.Contains(source.files, name) {
			return nil, fmt.Errorf("%s embeds %s, which git ignores; "+
				"if it belongs in the copy, run git add -f on it", dir, name)
		}
		if err := files.read(name); err != nil {
			return nil, err
		}
	}
	var sources []*goFile
	for _, name := range names {
		reason := skipReason(name, dir)
		if reason != "" && !slices.Contains(embedded, name) {
			if !slices.Contains(p.notes, reason) {
				p.note("%s", reason)
			}
			continue
		}
		if slices.ContainsFunc(checkoutOnly, func(only string) bool { return isUnder(name, only) }) {
			continue
		}
		if err := files.read(name); err != nil {
			return nil, err
		}
		if isGo(name) {
			parsed, err := parseGoFile(name, files[name].data, p.Module)
			if err != nil {
				return nil, err
			}
			sources = append(sources, parsed)
		}
	}
	return p.prune(files, sources)
}

// prune takes the parsed Go files of one package. It removes from the copy each file that belongs
// to an omitted part, and each test that needs such a part. It returns the directories that the
// remaining files import.
func (p *plan) prune(files fileSet, sources []*goFile) (imports []string, err error) {
	var omitted []*goFile
	for _, f := range sources {
		i := slices.IndexFunc(f.imports, p.omitsPackage)
		importsOmitted := i >= 0
		if p.omitsFile(f.name) || importsOmitted && isTest(f.name) {
			omitted = append(omitted, f)
		} else if importsOmitted && !isTestdata(f.name) {
			return nil, fmt.Errorf("%s imports %s, which -without leaves out", f.name, f.imports[i])
		}
	}
	for i := 0; i < len(omitted); i++ { // also omit tests that use a helper in an omitted file
		for _, f := range sources {
			isGenerated := f.name == storeDir+"/kinds_test.go" // addGeneratedFiles replaces it
			if isTest(f.name) && !isGenerated && !slices.Contains(omitted, f) && f.dependsOn(omitted[i]) {
				omitted = append(omitted, f)
			}
		}
	}
	for _, f := range sources {
		if slices.Contains(omitted, f) {
			delete(files, f.name)
			continue
		}
		for _, dir := range f.imports {
			// Programs in testdata, such as the template of the "new" command, may import packages
			// that do not exist.
			_, err := os.Stat(dir)
			isAvailable := err == nil && !p.omitsPackage(dir)
			if !isTestdata(f.name) || isAvailable {
				imports = append(imports, dir)
			}
		}
	}
	return imports, nil
}

// omitsPackage reports whether a package belongs to a part that the copy does not have.
func (p *plan) omitsPackage(dir string) bool {
	var omitted []string
	if !p.Gateway {
		omitted = append(omitted, "internal/gateway", "internal/project")
	}
	for _, e := range engines {
		if slices.Contains(p.Without, e.Name) {
			omitted = append(omitted, e.dirs...)
		}
	}
	return slices.ContainsFunc(omitted, func(parent string) bool { return isUnder(dir, parent) })
}

// omitsFile reports whether a file is named after an omitted engine, such as etcd.go or
// timeout_etcd_test.go. This rule applies only to test files and to the files of package store.
func (p *plan) omitsFile(name string) bool {
	if !isTest(name) && path.Dir(name) != storeDir {
		return false
	}
	words := strings.Split(strings.TrimSuffix(path.Base(name), ".go"), "_")
	return slices.ContainsFunc(engines, func(e engine) bool {
		return slices.Contains(p.Without, e.Name) && slices.Contains(words, e.Name)
	})
}

var secretName = regexp.MustCompile(`^\.env($|\.)|\.(env|pem|key|p12|pfx|backup)$|^id_(rsa|ecdsa|ed25519)$`)

// skipReason checks whether a file must be skipped even though git does not ignore it. If so, it
// returns a note for the user, and otherwise "". dir is the directory of the file's package.
func skipReason(name, dir string) string {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Sprintf("Skipped %s: it is not a regular file.", name)
	}
	if isTestdata(name) {
		return ""
	}
	reason := ""
	for parent := path.Dir(name); parent != dir; parent = path.Dir(parent) {
		_, err := os.Stat(path.Join(parent, store.MarkerName))
		if err == nil || parent == path.Join(dir, "data") {
			reason = fmt.Sprintf("Skipped %s: it looks like a data directory.", parent)
		}
	}
	switch {
	case reason != "":
		return reason
	case secretName.MatchString(path.Base(name)):
		return fmt.Sprintf("Skipped %s: it may contain secrets.", name)
	case strings.TrimSuffix(name, ".exe") == path.Join(dir, path.Base(dir)):
		return fmt.Sprintf("Skipped %s: it looks like the output of go build.", name)
	}
	return ""
}

// isUnder reports whether the path name equals the path parent or is inside it.
func isUnder(name, parent string) bool { return strings.HasPrefix(name+"/", parent+"/") }

func isGo(name string) bool       { return path.Ext(name) == ".go" }
func isTest(name string) bool     { return strings.HasSuffix(name, "_test.go") }
func isTestdata(name string) bool { return strings.Contains("/"+name, "/testdata/") }
