package project

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// checkTarget returns an error unless a new module can be written to dir. The directory must not
// exist, or must be empty except for .git. If the command runs in a checkout, dir must be outside
// the checkout.
func checkTarget(dir string) error {
	if dir == "" {
		return errors.New("the directory name is empty; use one such as ../shop")
	}
	inside, err := isInCheckout(dir)
	if err != nil {
		return err
	}
	if inside && requireCheckout() == nil {
		return fmt.Errorf("%s is inside this checkout; choose a directory outside it, such as ../shop", dir)
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot use %s as a directory: %w", dir, err)
	}
	for _, entry := range entries {
		if entry.Name() != ".git" {
			return fmt.Errorf("%s is not empty (it contains %s); choose a new or empty directory",
				dir, entry.Name())
		}
	}
	return nil
}

// isInCheckout reports whether dir is the working directory or would be created under it. It
// follows symbolic links.
func isInCheckout(dir string) (bool, error) {
	root, err := resolvePath(".")
	if err != nil {
		return false, err
	}
	target, err := resolvePath(dir)
	if err != nil {
		return false, fmt.Errorf("cannot use %s as a directory: %w", dir, err)
	}
	relative, err := filepath.Rel(root, target)
	return err == nil && filepath.IsLocal(relative), nil
}

// resolvePath returns a file's absolute path with all symbolic links resolved. The file need not
// exist.
func resolvePath(name string) (string, error) {
	if !filepath.IsAbs(name) {
		// Resolve the links in the working directory first, because ".." refers to the parent of
		// the real directory.
		workDir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		workDir, err = filepath.EvalSymlinks(workDir)
		if err != nil {
			return "", err
		}
		name = filepath.Join(workDir, name)
	}
	name = filepath.Clean(name)
	resolved, err := filepath.EvalSymlinks(name)
	if !errors.Is(err, fs.ErrNotExist) || filepath.Dir(name) == name {
		return resolved, err
	}
	parent, err := resolvePath(filepath.Dir(name))
	return filepath.Join(parent, filepath.Base(name)), err
}

// These patterns follow the rules for module paths at https://go.dev/ref/mod#go-mod-file-ident.
var (
	pathElement        = regexp.MustCompile(`^[A-Za-z0-9_~]([A-Za-z0-9_~.-]*[A-Za-z0-9_~-])?$`)
	windowsReserved    = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com[1-9]|lpt[1-9]|[^.]*~[0-9]+)(\.|$)`)
	versionSuffix      = regexp.MustCompile(`/v[0-9.]+$`)
	validVersionSuffix = regexp.MustCompile(`/v([2-9]|[1-9][0-9]+)$`)
)

// goReserved lists the names that cannot be the first element of a module path, because they belong
// to the standard library or the go command.
var goReserved = strings.Fields(`C all archive bufio builtin bytes cmd cmp compress container context
	crypto database debug embed encoding errors expvar flag fmt go hash html image index internal io
	iter log main maps math mime net os path plugin reflect regexp runtime slices sort std strconv
	strings structs sync syscall testing text time tool toolchain unicode unique unsafe weak work`)

// checkModulePath returns an error unless Go can build a module with this path.
func checkModulePath(path string) error {
	invalid := func(reason string) error {
		return fmt.Errorf("invalid module path %q: %s; use one such as example.com/you/shop", path, reason)
	}
	elements := strings.Split(path, "/")
	for _, element := range elements {
		if !pathElement.MatchString(element) {
			return invalid("the parts between slashes must consist of letters, digits and - . _ ~, " +
				"and cannot start with - or start or end with a dot")
		}
		if element == "vendor" || windowsReserved.MatchString(element) {
			return invalid(fmt.Sprintf("Go reserves %q", element))
		}
	}
	if slices.Contains(goReserved, elements[0]) {
		return invalid(fmt.Sprintf("Go reserves %q", elements[0]))
	}
	if versionSuffix.MatchString(path) && !validVersionSuffix.MatchString(path) {
		return invalid("a version suffix must be /v2 or higher")
	}
	return nil
}
