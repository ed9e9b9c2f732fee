package gateway

import (
	"bytes"
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve"
	"dongne/full/internal/subprocess"
)

// Variable returns the environment variable that holds a service's address, such as CHAT_URL.
func Variable(service string) string { return serve.VariablePrefix(service) + "URL" }

// programsDir is the directory under DATA_DIR in which the services are built. Each gateway has its
// own directory, so that it never replaces another gateway's binaries. The binaries stay there, so
// that the next start need not compile or link anything.
const programsDir = "programs"

// tempDirName is the subdirectory of programsDir for the toolchain's temporary files, which the
// toolchain leaves behind if it is killed.
const tempDirName = "unfinished"

// cacheTag is the content of CACHEDIR.TAG, which excludes a directory from backups. See
// https://bford.info/cachedir/.
const cacheTag = "Signature: 8a477f597d28d172789f06886806bc55\n" +
	"# Built by the gateway, which builds it again when it is gone.\n"

// lockBuildDir creates and locks the build directory, and creates an empty temporary directory in
// it. The lock keeps other gateways from building there until release is called or this process
// exits.
func lockBuildDir(dir string) (release func(), err error) {
	tempDir := filepath.Join(dir, tempDirName)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	tagFile, err := disk.Lock(filepath.Join(dir, "CACHEDIR.TAG"), 0o644)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another gateway is building in %s: %w", dir, err)
	}
	if err != nil {
		return nil, err
	}
	_, err = tagFile.WriteAt([]byte(cacheTag), 0)
	err = errors.Join(err, os.RemoveAll(tempDir), os.Mkdir(tempDir, 0o755))
	release = func() {
		os.RemoveAll(tempDir)
		tagFile.Close()
	}
	if err != nil {
		release()
	}
	return release, err
}

// LocateBinaries returns the directory that contains the services' binaries. Each element of
// services is the directory of a main package, relative to the module. In a checkout with Go
// installed, LocateBinaries builds the binaries under dataDir. Otherwise they must be next to the
// gateway's executable. The error message mentions variables such as CHAT_URL, because setting a
// service's URL avoids the need for its binary.
func LocateBinaries(ctx context.Context, dataDir string, services []string, log *slog.Logger,
	console *Console) (binDir string, err error) {
	variables := make([]string, len(services))
	for i, s := range services {
		variables[i] = Variable(path.Base(s))
	}
	runtime.LockOSThread() // goCommand requires a locked thread
	defer runtime.UnlockOSThread()
	// This command succeeds only in a checkout with Go installed.
	output, listErr := goCommand(ctx, "list", "-m", module).CombinedOutput()
	if listErr == nil {
		for _, dir := range services {
			if err := checkMainPackage(dir); err != nil {
				return "", err
			}
		}
		log.Info("building", "services", services)
		// Build puts GOTMPDIR under binDir, and GOTMPDIR must be an absolute path.
		binDir, err = filepath.Abs(filepath.Join(dataDir, programsDir))
		if err == nil {
			err = Build(ctx, module, binDir, services, console)
		}
		if err != nil && !errors.Is(err, disk.ErrLocked) {
			err = fmt.Errorf("%s: not set, and building %s failed: %w",
				strings.Join(variables, ", "), strings.Join(services, ", "), err)
		}
		return binDir, err
	}
	binDir, err = findInstalled(services)
	if err != nil {
		return "", fmt.Errorf("%s: not set, and an executable is missing or unusable: %w; "+
			"put all executables from one `go install ./...` in the gateway's directory, "+
			"name only the installed services as arguments, "+
			"or run the gateway in a checkout with Go installed (go list: %s)",
			strings.Join(variables, ", "), err, cmp.Or(string(bytes.TrimSpace(output)), listErr.Error()))
	}
	log.Info("found the executables", "folder", binDir, "services", services)
	return binDir, nil
}

// checkMainPackage returns an error if dir has a spec but no program, like the directory of a front
// end or of a generated client. It leaves all other problems to the compiler.
func checkMainPackage(dir string) error {
	spec := path.Join(dir, "openapi.yaml")
	if _, err := os.Stat(spec); err != nil {
		return nil // the working directory is not the root of the checkout
	}
	names, _ := disk.Glob(dir, "*.go") // the pattern is valid
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly)
		if err != nil || file.Name.Name == "main" {
			return nil
		}
	}
	return fmt.Errorf("%s is a service, because it has an openapi.yaml, but it has no Go main package; "+
		"rename %s, or start the service yourself and set %s", dir, spec, Variable(path.Base(dir)))
}

// findInstalled returns the directory of the gateway's executable. That directory must also contain
// a binary for each service, with the same version as the gateway. "go install ./..." and "go build
// -o bin/ ./..." create such a directory. The error describes the first binary that is missing or
// does not match.
func findInstalled(services []string) (dir string, err error) {
	executable, err := os.Executable()
	if err == nil {
		executable, err = filepath.EvalSymlinks(executable) // os.Executable may return a link
	}
	if err != nil {
		return "", err
	}
	gatewayInfo, ok := debug.ReadBuildInfo()
	if !ok {
		gatewayInfo = &debug.BuildInfo{}
	}
	dir = filepath.Dir(executable)
	for _, s := range services {
		file := filepath.Join(dir, path.Base(s))
		if err := checkExecutable(file, module+"/"+s, gatewayInfo); err != nil {
			return "", err
		}
	}
	return dir, nil
}

// checkExecutable returns an error unless file is executable, was built from the main package pkg,
// and has the same version as the gateway.
func checkExecutable(file, pkg string, gatewayInfo *debug.BuildInfo) error {
	if _, err := exec.LookPath(file); err != nil {
		return err
	}
	info, err := buildinfo.ReadFile(file)
	if err != nil {
		return err
	}
	if info.Path != pkg {
		return fmt.Errorf("%s was built from package %s, want %s", file, info.Path, pkg)
	}
	if got, want := describeVersion(info), describeVersion(gatewayInfo); got != want {
		return fmt.Errorf("%s has version %s, but the gateway has version %s", file, got, want)
	}
	return nil
}

// describeVersion returns a binary's version, commit and platform. Two different builds have the
// same description if both were made without version control, or if both have uncommitted changes
// to the same commit.
func describeVersion(info *debug.BuildInfo) string {
	text := cmp.Or(info.Main.Version, "unknown")
	for _, s := range info.Settings {
		if slices.Contains([]string{"GOARCH", "GOOS", "vcs.revision", "vcs.modified"}, s.Key) {
			text += " " + s.Key + "=" + s.Value
		}
	}
	return text
}

// Build compiles the services, which are given as directories of the module, into dir. It leaves
// up-to-date binaries alone, and replaces the others with new files, so that running processes are
// not affected.
func Build(ctx context.Context, module, dir string, services []string, console *Console) error {
	release, err := lockBuildDir(dir)
	if err != nil {
		return err
	}
	defer release()
	progress := startProgress(ctx, module, dir, services, console)
	defer progress.close()
	err = runGoBuild(ctx, "auto", module, dir, services, progress)
	if err != nil && strings.Contains(err.Error(), "VCS status") {
		// Go could not read the Git status, because the checkout is damaged or belongs to another
		// user. Build without version information.
		err = runGoBuild(ctx, "false", module, dir, services, progress)
	}
	return err
}

// runGoBuild runs "go build" once, with vcs as the value of -buildvcs.
func runGoBuild(
	ctx context.Context, vcs, module, dir string, services []string, progress *buildProgress,
) error {
	args := []string{"build", "-v", "-buildvcs=" + vcs, "-o", dir + string(filepath.Separator)}
	args = append(args, importPaths(module, services)...)
	cmd := goCommand(ctx, args...)
	cmd.Env = append(os.Environ(), "GOTMPDIR="+filepath.Join(dir, tempDirName))
	progress.errorOutput.Reset()
	cmd.Stdout, cmd.Stderr = progress, progress
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, progress.errorText())
	}
	return nil
}

func importPaths(module string, services []string) (paths []string) {
	for _, s := range services {
		paths = append(paths, module+"/"+s)
	}
	return paths
}

// goCommand returns a go command that runs in its own process group. Canceling ctx signals the
// entire group, and so also stops the compilers that the command has started. Ctrl-C does not reach
// the group directly. The calling goroutine must stay locked to its OS thread until the command
// exits, because Linux signals the command when the thread that started it exits.
func goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.SysProcAttr = subprocess.OwnGroup()
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	return cmd
}
