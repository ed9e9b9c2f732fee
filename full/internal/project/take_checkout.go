package project

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/internal/gateway"
	"dongne/full/internal/yaml"
)

// A service is a directory with an openapi.yaml.
type service struct {
	Name, Dir, Summary string
	needs              []string // the services that it depends on, from info.x-needs in its spec
}

// findServices returns the services of the checkout by name. As in the gateway, a top-level service
// hides an example with the same name.
func findServices() map[string]service {
	services := map[string]service{}
	for _, pattern := range []string{"examples/*/openapi.yaml", "*/openapi.yaml"} {
		specs, _ := fs.Glob(os.DirFS("."), pattern) // the patterns are valid
		for _, spec := range specs {
			if s := readService(path.Dir(spec)); s.Dir != gateway.StandaloneExample {
				services[s.Name] = s
			}
		}
	}
	return services
}

// readService describes the service in dir. It ignores an invalid spec, which the service's own
// test will report.
func readService(dir string) service {
	s := service{Name: path.Base(dir), Dir: dir}
	text, _ := os.ReadFile(dir + "/openapi.yaml")
	if spec, err := yaml.Parse(text); err == nil {
		s.Summary = strings.Join(strings.Fields(spec.Get("info", "summary").Text()), " ")
		s.needs = strings.Fields(spec.Get("info", "x-needs").Text())
	}
	return s
}

// A sourceTree describes the checkout. Its paths are relative to the root and use slashes.
type sourceTree struct {
	files  []string            // every file that git does not ignore, sorted
	embeds map[string][]string // the embedded files, by the directory of their package
	commit string              // empty outside a repository
	url    string              // the URL of the git remote "origin"; empty unless it is https
}

// readCheckout describes the working directory, using git and the go command.
func readCheckout(ctx context.Context) (*sourceTree, error) {
	files, err := listFiles(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the files that git does not ignore: %w", err)
	}
	embeds, err := listEmbeds(ctx)
	if err != nil {
		return nil, err
	}
	source := &sourceTree{files: files, embeds: embeds}
	if !isRepository() {
		return source, nil
	}
	// Ignore errors, because a repository might have no commit or no remote.
	commit, _ := runTool(ctx, ".", "git", "rev-parse", "--verify", "--short=12", "HEAD")
	source.commit = string(bytes.TrimSpace(commit))
	remote, _ := runTool(ctx, ".", "git", "config", "remote.origin.url")
	source.url = publicURL(string(bytes.TrimSpace(remote)))
	return source, nil
}

func isRepository() bool {
	_, err := os.Stat(".git")
	return err == nil
}

// publicURL returns the https URL of a git remote without its credentials and its ".git" suffix. It
// returns "" if the remote does not use https.
func publicURL(remote string) string {
	u, err := url.Parse(remote)
	if err != nil || u.Scheme != "https" {
		return ""
	}
	return "https://" + u.Host + strings.TrimSuffix(u.EscapedPath(), ".git")
}

// listFiles returns the files that git tracks or would track.
func listFiles(ctx context.Context) ([]string, error) {
	args := []string{"ls-files", "-z", "--cached", "--others", "--exclude-standard"}
	// A checkout that was unpacked from an archive has a .gitignore but no repository. git needs a
	// repository to apply that file, so create an empty one.
	if !isRepository() {
		empty, err := os.MkdirTemp("", "take-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(empty)
		if _, err := runTool(ctx, empty, "git", "init", "--bare"); err != nil {
			return nil, err
		}
		args = append([]string{"--git-dir=" + empty, "--work-tree=."}, args...)
	}
	out, err := runTool(ctx, ".", "git", args...)
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(strings.Split(string(out), "\x00"), func(name string) bool {
		_, err := os.Lstat(name)
		return errors.Is(err, fs.ErrNotExist) // deleted, but still in the index
	})
	slices.Sort(files)
	return slices.Compact(files), nil
}

// listEmbeds returns the files that packages and their tests embed, by package directory.
func listEmbeds(ctx context.Context) (map[string][]string, error) {
	out, err := runTool(ctx, ".", "go", "list", "-e", "-test", "-tags=system", "-buildvcs=false",
		"-json=Dir,Root,EmbedFiles", "./...")
	if err != nil {
		return nil, err
	}
	embeds := map[string][]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var pkg struct {
			Dir, Root  string
			EmbedFiles []string
		}
		if err := decoder.Decode(&pkg); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		dir := path.Join(".", filepath.ToSlash(strings.TrimPrefix(pkg.Dir, pkg.Root)))
		for _, name := range pkg.EmbedFiles {
			embeds[dir] = append(embeds[dir], path.Join(dir, name))
		}
	}
	return embeds, nil
}

// runTool runs a program in dir and returns its standard output.
func runTool(ctx context.Context, dir, program string, args ...string) ([]byte, error) {
	return runToolWithEnv(ctx, dir, []string{"GOWORK=off"}, program, args...)
}

func runToolWithEnv(
	ctx context.Context, dir string, env []string, program string, args ...string,
) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	if err != nil {
		output := strings.TrimRight("\n"+stderr.String(), "\n")
		return nil, fmt.Errorf("%s: %w%s", strings.Join(cmd.Args, " "), err, output)
	}
	return out, nil
}
