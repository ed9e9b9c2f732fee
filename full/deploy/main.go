// Deploy builds release files for machines without Go: an archive of all binaries for each
// platform, and a Debian package with systemd units for each Linux architecture. The binaries are
// static, and the build is reproducible: the same commit and Go version produce identical files.
//
// Run "go run ./deploy" in the module's directory. It writes to dist/.
//
// Start reading at buildRelease. The file formats are in archive.go and debian.go.
package main

import (
	"bytes"
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	release "dongne/full/internal/version"
)

const usage = `usage: go run ./deploy [-for linux/amd64,…] [-o dist] [-dirty]

Builds release files from this checkout, for installation on machines without Go:

  dongne_VERSION_linux_amd64.tar.gz   all binaries and the docs, for each platform
  dongne_VERSION_amd64.deb            a Debian package with systemd units, for each Linux architecture

See docs/operate.md for how to install and run them.

`

// gatewayName is the name of the gateway's binary, and also of the archives and the package.
const gatewayName = "dongne"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	switch {
	case errors.Is(err, flag.ErrHelp):
	case err != nil:
		fmt.Fprintln(os.Stderr, "deploy:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("deploy", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() { fmt.Fprint(stderr, usage); flags.PrintDefaults() }
	platforms := flags.String("for", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64",
		"comma-separated `platforms` to build for, each as GOOS/GOARCH")
	outDir := flags.String("o", "dist", "output `directory`")
	dirty := flags.Bool("dirty", false, "include uncommitted changes, and add +dirty to the version")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unknown argument %q (see -h)", flags.Arg(0))
	}
	changes, err := commandOutput(ctx, nil, "git", "status", "--porcelain")
	if err != nil {
		return err
	}
	if changes != "" && !*dirty {
		return fmt.Errorf("the checkout has uncommitted changes; commit them, or pass -dirty:\n%s", changes)
	}
	seconds, err := commandOutput(ctx, nil, "git", "log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	commitUnix, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(*outDir, 0o755); err != nil {
		return err
	}
	commitTime := time.Unix(commitUnix, 0).UTC()
	for platform := range strings.SplitSeq(*platforms, ",") {
		if err := buildRelease(ctx, platform, *outDir, commitTime, stdout); err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
	}
	return nil
}

// commandOutput runs a command and returns its standard output, without trailing newlines. If the
// command fails, the error includes its standard error.
func commandOutput(ctx context.Context, env []string, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimRight(stdout.String(), "\n"), nil
}

// readDocs reads the files that match the patterns, in the order of the patterns. A file
// from the repository's top directory is named as if it were in this module's.
func readDocs(patterns ...string) (docs []file, err error) {
	for _, pattern := range patterns {
		names, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			body, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			body = bytes.ReplaceAll(body, []byte("../CHANGELOG.md"), []byte("CHANGELOG.md")) // in links
			docs = append(docs, file{name: strings.TrimPrefix(name, "../"), mode: 0o644, body: body})
		}
	}
	return docs, nil
}

// buildRelease writes the release files for one platform into outDir, and prints their paths.
func buildRelease(ctx context.Context, platform, outDir string, modTime time.Time, stdout io.Writer) error {
	goos, arch, ok := strings.Cut(platform, "/")
	if !ok {
		return errors.New("invalid platform; use GOOS/GOARCH, such as linux/amd64")
	}
	version, programs, err := buildPrograms(ctx, goos, arch)
	if err != nil {
		return err
	}
	docs, err := readDocs("../LICENSE", "../CHANGELOG.md",
		"*.md", "docs/*", "maelstrom/*.md", "maelstrom/doc/*")
	if err != nil {
		return err
	}
	name := strings.Join([]string{gatewayName, version, goos, arch}, "_")
	// The first of the docs is the license, which also goes into the top level of the archive. The
	// docs need their own directory, because "maelstrom" is the name of both a binary and a
	// directory of docs.
	contents := slices.Concat(programs, docs[:1], withPrefix("doc", docs))
	archive, err := buildTarball(withPrefix(name, contents), modTime)
	if err != nil {
		return err
	}
	files := []file{{name: name + ".tar.gz", body: archive}}
	if goos == "linux" {
		pkg, err := buildDebianPackage(version, arch, programs, docs, modTime)
		if err != nil {
			return err
		}
		files = append(files, file{
			name: strings.Join([]string{gatewayName, version, arch}, "_") + ".deb",
			body: pkg,
		})
	}
	for _, f := range files {
		path := filepath.Join(outDir, f.name)
		if err := os.WriteFile(path, f.body, 0o644); err != nil {
			return err
		}
		fmt.Fprintln(stdout, path)
	}
	return nil
}

// mainPackages returns the main packages other than the gateway: the services and the test harness.
func mainPackages() ([]string, error) {
	specs, err := filepath.Glob("*/openapi.yaml")
	if err != nil || len(specs) == 0 {
		return nil, cmp.Or(err, errors.New("found no services; run this command in the directory full"))
	}
	packages := []string{"./maelstrom"}
	for _, spec := range specs {
		packages = append(packages, "./"+filepath.Dir(spec))
	}
	return packages, nil
}

// buildPrograms compiles all binaries, and returns them with their version. It overrides the
// environment's build flags, which would make the result differ between machines.
func buildPrograms(ctx context.Context, goos, arch string) (version string, programs []file, err error) {
	dir, err := os.MkdirTemp("", "deploy-")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(dir)
	mains, err := mainPackages()
	if err != nil {
		return "", nil, err
	}
	env := []string{
		"CGO_ENABLED=0", "GOOS=" + goos, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=",
		"GOEXPERIMENT=", "GOWORK=off",
	}
	args := []string{"build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o"}
	// The gateway is built separately, because Go would otherwise name its binary after the module.
	// Each of these two lists continues args with the value of -o, followed by the packages to
	// build.
	serviceArgs := append([]string{dir + string(filepath.Separator)}, mains...)
	gatewayArgs := []string{filepath.Join(dir, gatewayName), "."}
	for _, targets := range [][]string{serviceArgs, gatewayArgs} {
		if _, err := commandOutput(ctx, env, "go", slices.Concat(args, targets)...); err != nil {
			return "", nil, err
		}
	}
	info, err := buildinfo.ReadFile(filepath.Join(dir, gatewayName))
	if err != nil {
		return "", nil, err
	}
	if version, err = debianVersion(info.Main.Version); err != nil {
		return "", nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", nil, err
	}
	for _, e := range entries {
		body, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return "", nil, err
		}
		programs = append(programs, file{name: e.Name(), mode: 0o755, body: body})
	}
	return version, programs, nil
}

// debianVersion converts the version that Go stamped into a binary to Debian's syntax (Debian
// Policy 5.6.12), so that dpkg sorts versions as Go does. For example, v1.2.4-rc.1 becomes
// 1.2.4~rc.1, which sorts before 1.2.4. An untagged commit sorts after the previous release.
func debianVersion(stamped string) (string, error) {
	if !strings.HasPrefix(stamped, "v") {
		return "", fmt.Errorf("the binaries have the version %q, which does not identify a commit; "+
			"build them in a git checkout", stamped)
	}
	version := strings.TrimPrefix(release.Resolve(stamped), "v")
	version, metadata, hasMetadata := strings.Cut(version, "+")
	number, pre, isPrerelease := strings.Cut(version, "-")
	if isPrerelease {
		number += "~" + strings.ReplaceAll(pre, "-", ".")
	}
	if hasMetadata {
		number += "+" + strings.ReplaceAll(metadata, "-", ".")
	}
	return number, nil
}
