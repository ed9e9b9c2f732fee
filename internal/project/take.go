package project

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// besides are the files of the root that come along; the tests in test/, which need all services, do not.
var besides = []string{"main.go", "openapi.yaml", "go.sum", "LICENSE", "DESIGN.md", ".gitignore"}

func take(args []string, stdout io.Writer) error {
	flags := flag.NewFlagSet("take DIR", flag.ContinueOnError)
	to := flags.String("module", "", "path of the new module, such as example.com/you/market")
	list := flags.String("services", "", "names of the services, with commas between them")
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		flags.Usage()
		return errors.New("want a folder first: go run . take ../market -module example.com/you/market -services chat")
	}
	dir := args[0]
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if flags.NArg() > 0 || *to == "" || *list == "" {
		flags.Usage()
		return errors.New("want a folder, -module and -services")
	}
	names := strings.Split(*list, ",")
	services, err := foldersOf(names)
	if err != nil {
		return err
	}
	if err := free(dir); err != nil {
		return err
	}
	if err := copyModule(dir, *to, services); err != nil {
		return err
	}
	fmt.Fprintf(stdout, `%s is the module %s, with %s and the gateway. Next:

  cd %[1]s
  go test ./...
  go run .

Once it is pushed to where %[2]s leads, go install %[2]s/%[4]s@latest installs %[5]s.
`, dir, *to, strings.Join(names, ", "), services[len(services)-1], names[len(names)-1])
	return nil
}

// free returns nil if dir can become the folder of another module.
func free(dir string) error {
	whole, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	if inside, err := filepath.Rel(root, whole); err == nil && filepath.IsLocal(inside) {
		return fmt.Errorf("%s is in this checkout, whose gateway could not be built any more: take a folder beside it, such as ../market", dir)
	}
	there, err := os.ReadDir(dir)
	if len(there) > 0 {
		return fmt.Errorf("%s is not empty", dir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// serviceFolders returns the folders of all services by their names. One at the top level goes before an example, as it does for the gateway.
func serviceFolders() map[string]string {
	folders := map[string]string{}
	for _, pattern := range []string{"examples/*/openapi.yaml", "*/openapi.yaml"} {
		files, _ := fs.Glob(os.DirFS("."), pattern) // the patterns are valid
		for _, file := range files {
			folders[path.Base(path.Dir(file))] = path.Dir(file)
		}
	}
	return folders
}

// foldersOf returns the folders of the services with these names.
func foldersOf(names []string) (folders []string, err error) {
	all := serviceFolders()
	for _, name := range names {
		if all[name] == "" {
			return nil, fmt.Errorf("there is no service %q; there are %s", name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
		}
		folders = append(folders, all[name])
	}
	return folders, nil
}

// copyModule copies the services in those folders, with all that they, the gateway and their tests need, to dir, as the module to.
func copyModule(dir, to string, services []string) error {
	start := []string{".", "./internal/project/testdata/example"} // which no package imports
	for _, folder := range services {
		start = append(start, "./"+folder+"/...")
	}
	packages, modules, err := needed(start)
	if err != nil {
		return err
	}
	gomod, err := goMod(to, modules)
	if err != nil {
		return err
	}
	files, err := documents(services)
	if err != nil {
		return err
	}
	for _, p := range packages {
		inside, err := filesOf(p)
		if err != nil {
			return err
		}
		files = append(files, inside...)
	}
	for _, file := range files {
		if err := copyFile(file, filepath.Join(dir, file), to); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, "go.mod"), gomod, 0o644)
}

// needed returns the directories of the packages of this module that the named packages import,
// directly or through tests of either tier, and the paths of the other modules that they need.
func needed(packages []string) (folders, modules []string, err error) {
	const format = "-f={{if .Module}}{{.Module.Path}} {{.ImportPath}}{{end}}"
	others, found := map[string]bool{}, map[string]bool{}
	for len(packages) > 0 { // go list adds the tests' imports only for the packages that it is given
		out, err := run(append([]string{"list", "-deps", "-test", "-tags=system", format}, packages...)...)
		if err != nil {
			return nil, nil, err
		}
		packages = nil
		for line := range strings.Lines(string(out)) {
			fields := strings.Fields(line)
			owner, folder := fields[0], "."+strings.TrimPrefix(fields[1], module)
			isTest := strings.HasSuffix(folder, ".test") || strings.HasSuffix(folder, "_test")
			switch {
			case owner != module:
				others[owner] = true
			case !isTest && !found[folder]:
				found[folder] = true
				packages = append(packages, folder)
			}
		}
	}
	delete(found, ".") // only the files in besides are copied from the root
	return slices.Sorted(maps.Keys(found)), slices.Sorted(maps.Keys(others)), nil
}

// run runs the Go toolchain and returns its output.
func run(args ...string) ([]byte, error) {
	out, err := exec.Command("go", args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, bytes.TrimSpace(exit.Stderr))
	}
	return out, err
}

// goMod returns go.mod for the module to, which requires the named modules alone.
func goMod(to string, modules []string) ([]byte, error) {
	out, err := run("mod", "edit", "-json")
	if err != nil {
		return nil, err
	}
	var now struct{ Require []struct{ Path string } }
	if err := json.Unmarshal(out, &now); err != nil {
		return nil, err
	}
	edit := []string{"mod", "edit", "-module=" + to, "-print"}
	for _, r := range now.Require {
		if !slices.Contains(modules, r.Path) {
			edit = append(edit, "-droprequire="+r.Path)
		}
	}
	return run(edit...)
}

// documents returns the files of the root and of docs, without the pages about other services.
func documents(services []string) ([]string, error) {
	files := slices.Clone(besides)
	pages, err := os.ReadDir("docs")
	if err != nil {
		return nil, err
	}
	all := serviceFolders()
	for _, page := range pages {
		about := all[strings.TrimSuffix(page.Name(), path.Ext(page.Name()))]
		if about == "" || slices.Contains(services, about) {
			files = append(files, filepath.Join("docs", page.Name()))
		}
	}
	return files, nil
}

// filesOf returns the files of a package: those of its folder, all of its testdata, and those in folders without Go, such as the kinds of desk.
func filesOf(folder string) (files []string, err error) {
	err = filepath.WalkDir(folder, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && file != folder && !strings.Contains(file, "testdata") && !isAssets(file) {
			return fs.SkipDir // another package, or what a program left
		}
		if entry.Type().IsRegular() {
			files = append(files, file)
		}
		return nil
	})
	return files, err
}

// isAssets reports whether folder contains only files that are not Go, and is not a data directory.
func isAssets(folder string) bool {
	entries, err := os.ReadDir(folder)
	isCode := func(e fs.DirEntry) bool { return e.IsDir() || filepath.Ext(e.Name()) == ".go" }
	return err == nil && filepath.Base(folder) != "data" && !slices.ContainsFunc(entries, isCode)
}

// copyFile copies a file. In one of Go, imports of this module become imports of the module to.
func copyFile(from, dest, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if path.Ext(from) == ".go" {
		text = renamed(text, to)
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(dest), 0o755), os.WriteFile(dest, text, info.Mode().Perm()))
}

// renamed changes the imports of this module, and nothing else. What is no Go, as some testdata, stays as it is.
func renamed(source []byte, to string) []byte {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ImportsOnly)
	if err != nil {
		return source
	}
	for _, spec := range slices.Backward(file.Imports) { // so that the earlier offsets stay valid
		if strings.HasPrefix(spec.Path.Value[1:], module+"/") {
			at := int(spec.Path.Pos()-file.FileStart) + len(`"`)
			source = slices.Concat(source[:at], []byte(to), source[at+len(module):])
		}
	}
	return source
}
