package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// fileSet describes the files that the command's arguments select. All paths and patterns are
// absolute.
type fileSet struct {
	paths    map[string]bool
	patterns []string
	missing  []string // the arguments that matched nothing at the start
}

// foundFile is a regular file that a fileSet selects, or a rotated version of such a file.
type foundFile struct {
	path   string
	info   fs.FileInfo
	origin string // for a rotated file, its path before the rotation; otherwise ""
	listed bool   // a path or pattern of the fileSet matches it
}

// parseInputs divides the arguments into files and streams. A stream is "-" (standard input) or a
// pipe. Unless follow is set, it fails if an argument matches nothing.
func parseInputs(args []string, follow bool) (files *fileSet, streams []string, err error) {
	files = &fileSet{paths: map[string]bool{}}
	workDir, err := os.Getwd()
	if err != nil {
		return nil, nil, err
	}
	for _, arg := range args {
		info, err := os.Stat(arg)
		switch {
		case arg == "-", err == nil && !info.IsDir() && !info.Mode().IsRegular():
			streams = append(streams, arg)
		case err == nil && info.IsDir():
			return nil, nil, fmt.Errorf("%s is a directory; use a pattern such as '%s'",
				arg, filepath.Join(arg, "*.log"))
		case err != nil && strings.ContainsAny(arg, "*?["):
			if err := files.addPattern(workDir, arg, follow); err != nil {
				return nil, nil, err
			}
		case err != nil && (!follow || !errors.Is(err, fs.ErrNotExist)):
			return nil, nil, err
		default:
			if err != nil {
				files.missing = append(files.missing, arg)
			}
			files.paths[absolutePath(workDir, arg)] = true
		}
	}
	if follow && len(streams) > 0 {
		return nil, nil, fmt.Errorf("-f needs regular files; send %q without -f", streams[0])
	}
	return files, streams, nil
}

func absolutePath(workDir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(workDir, path)
}

func (s *fileSet) addPattern(workDir, arg string, follow bool) error {
	if strings.Contains(arg, "**") {
		return fmt.Errorf("pattern %q: ** is not supported; use one * for each level of directories, "+
			"such as '*/*.log'", arg)
	}
	// Escape the special characters in the working directory's name, so that they match literally.
	escape := strings.NewReplacer("*", "[*]", "?", "[?]", "[", "[[]", `\`, `\\`)
	negated := strings.ReplaceAll(arg, "[!", "[^") // Go negates a character class only with ^
	pattern := absolutePath(escape.Replace(workDir), negated)
	matches, err := expandPattern(pattern)
	if err != nil {
		return fmt.Errorf("pattern %q: %w", arg, err)
	}
	if len(matches) == 0 && !follow {
		return fmt.Errorf("no file matches %q; to wait for such files, use -f", arg)
	}
	if len(matches) == 0 {
		s.missing = append(s.missing, arg)
	}
	s.patterns = append(s.patterns, pattern)
	return nil
}

// expandPattern returns the regular files that match a pattern. As in a shell, a file name that
// starts with a dot matches only if the last element of the pattern starts with a dot too.
func expandPattern(pattern string) (map[string]fs.FileInfo, error) {
	paths, err := filepath.Glob(pattern)
	matches := map[string]fs.FileInfo{}
	for _, path := range paths {
		info := statRegular(path)
		if info != nil && (!isHidden(path) || isHidden(pattern)) {
			matches[path] = info
		}
	}
	return matches, err
}

func isHidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

// statRegular returns nil unless path is a regular file, or a link to one.
func statRegular(path string) fs.FileInfo {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

func (s *fileSet) isEmpty() bool { return len(s.paths) == 0 && len(s.patterns) == 0 }

// String returns the paths and patterns in a fixed order.
func (s *fileSet) String() string {
	names := slices.AppendSeq(slices.Clone(s.patterns), maps.Keys(s.paths))
	slices.Sort(names)
	return strings.Join(names, "\n")
}

// includes reports whether one of the set's paths or patterns matches the given path. The file does
// not have to exist.
func (s *fileSet) includes(path string) bool {
	return s.paths[path] || slices.ContainsFunc(s.patterns, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, path)
		return matches
	})
}

// find returns the set's files and their rotated files, sorted by path. knownPaths lists the paths
// at which files were found earlier. During a rotation, such a path can briefly be missing, so that
// no pattern finds it. If the set includes the path, find still looks for its rotated files.
func (s *fileSet) find(knownPaths []string) []foundFile {
	listed := map[string]fs.FileInfo{}
	for path := range s.paths {
		listed[path] = statRegular(path)
	}
	for _, pattern := range s.patterns {
		matches, _ := expandPattern(pattern) // addPattern has validated it
		maps.Copy(listed, matches)
	}
	for _, path := range knownPaths {
		if listed[path] == nil && s.includes(path) {
			listed[path] = nil // add the key, which findRotated uses, although no file is there
		}
	}
	origins := findRotated(listed)
	var found []foundFile
	for path, info := range listed {
		if info != nil {
			found = append(found, foundFile{path: path, info: info, origin: origins[path], listed: true})
		}
	}
	for path, origin := range origins {
		if listed[path] != nil {
			continue
		}
		if info := statRegular(path); info != nil {
			found = append(found, foundFile{path: path, info: info, origin: origin})
		}
	}
	slices.SortFunc(found, func(a, b foundFile) int { return strings.Compare(a.path, b.path) })
	return found
}

// rotationSuffix matches the counter or date that logrotate and most programs append to a name.
var rotationSuffix = regexp.MustCompile(`^[.-]\d[\d.T_-]*(\.gz)?$`)

// findRotated finds the rotated files of the given paths. It returns a map from each rotated file's
// path to the path that the file had before the rotation.
func findRotated(paths map[string]fs.FileInfo) map[string]string {
	dirs := map[string]bool{}
	for path := range paths {
		dirs[filepath.Dir(path)] = true
	}
	origins := map[string]string{}
	for dir := range dirs {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			// Try each dot or dash in the file name as the start of a rotation suffix.
			for i := len(path) - len(entry.Name()); i < len(path); i++ {
				if path[i] != '.' && path[i] != '-' {
					continue
				}
				if _, ok := paths[path[:i]]; ok && rotationSuffix.MatchString(path[i:]) {
					origins[path] = path[:i]
					break
				}
			}
		}
	}
	return origins
}

// isRotatedName reports whether log rotation could have renamed the file at original to path. For
// example, app.log or app.log.1 can become app.log.2.gz, app.log.old or app-2026-01-31.log.
func isRotatedName(original, path string) bool {
	original, path = strings.TrimSuffix(original, ".gz"), strings.TrimSuffix(path, ".gz")
	if original == path {
		return true
	}
	if counter := filepath.Ext(original); strings.Trim(counter, "0123456789") == "." {
		original = strings.TrimSuffix(original, counter)
	}
	if suffix, ok := strings.CutPrefix(path, original); ok {
		return strings.IndexAny(suffix, ".-_") == 0
	}
	extension := filepath.Ext(original)
	rest, hasStem := strings.CutPrefix(path, strings.TrimSuffix(original, extension))
	middle, hasExtension := strings.CutSuffix(rest, extension)
	return hasStem && hasExtension && rotationSuffix.MatchString(middle)
}

// printablePath escapes a path that is not UTF-8, so that it can be stored in JSON.
func printablePath(path string) string {
	if utf8.ValidString(path) {
		return path
	}
	return strings.Trim(strconv.Quote(path), `"`)
}
