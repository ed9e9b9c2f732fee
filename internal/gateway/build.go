package gateway

import (
	"bytes"
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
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

	"dongne/internal/disk"
	"dongne/internal/serve"
	"dongne/internal/subprocess"
)

// Variable returns the environment variable that holds a service's address, such as CHAT_URL.
func Variable(service string) string { return serve.VariablePrefix(service) + "URL" }

// programsDir is where the programs of the services are built: below DATA_DIR, each gateway's own, so that those of another one are
// not replaced while they run. They stay there, as the next start then has nothing to compile and nothing to link.
const programsDir = "programs"

// tempDirName is the folder in it for what the toolchain works on, and leaves behind when it is killed.
const tempDirName = "unfinished"

// cacheTag marks a folder that backups leave out: https://bford.info/cachedir/
const cacheTag = "Signature: 8a477f597d28d172789f06886806bc55\n# Built by the gateway, which builds it again when it is gone.\n"

// lockBuildDir makes the folder for built programs, and an empty one for those that are not finished. No other gateway builds there until
// release is called, or this process ends.
func lockBuildDir(dir string) (release func(), err error) {
	tempDir := filepath.Join(dir, tempDirName)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	tag, err := disk.Lock(filepath.Join(dir, "CACHEDIR.TAG"), 0o644)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another gateway is building in %s; "+
			"wait for it to finish, or use a different DATA_DIR", dir)
	}
	if err != nil {
		return nil, err
	}
	_, err = tag.WriteAt([]byte(cacheTag), 0)
	err = errors.Join(err, os.RemoveAll(tempDir), os.Mkdir(tempDir, 0o755))
	release = func() { os.RemoveAll(tempDir); tag.Close() }
	if err != nil {
		release()
	}
	return release, err
}

// LocateBinaries returns the folder with the programs of services, which are named by their folders in module. In a checkout, with Go, it builds
// them, into a folder below dir; elsewhere they lie beside this program. The error says what to do, and names the variables that make it
// unnecessary.
func LocateBinaries(ctx context.Context, dataDir string, services []string, log *slog.Logger,
	console *Console) (binDir string, err error) {
	variables := make([]string, len(services))
	for i, s := range services {
		variables[i] = Variable(path.Base(s))
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	output, listErr := goCommand(ctx, "list", "-m", module).CombinedOutput()
	if listErr == nil {
		log.Info("building", "services", services)
		binDir, err = filepath.Abs(filepath.Join(dataDir, programsDir)) // the toolchain wants it so of GOTMPDIR
		if err == nil {
			err = Build(ctx, module, binDir, services, console)
		}
		if err != nil {
			err = fmt.Errorf("%s: not set, and building %s failed: %w",
				strings.Join(variables, ", "), strings.Join(services, ", "), err)
		}
		return binDir, err
	}
	if binDir, err = findInstalled(services); err != nil {
		return "", fmt.Errorf("%s: not set, and an executable is missing or unusable: %w; "+
			"put all executables from one `go install ./...` in the gateway's directory, "+
			"name only the installed services as arguments, "+
			"or run the gateway in a checkout with Go installed (go list: %s)",
			strings.Join(variables, ", "), err, cmp.Or(string(bytes.TrimSpace(output)), listErr.Error()))
	}
	log.Info("found the executables", "folder", binDir, "services", services)
	return binDir, nil
}

// findInstalled returns the folder of this program, if those of all the named services of module lie there too, of the same version:
// go install ./... and go build -o bin/ ./... put them so. Otherwise the error names the first that does not fit, and why.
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
		if err := checkExecutable(filepath.Join(dir, path.Base(s)), module+"/"+s, gatewayInfo); err != nil {
			return "", err
		}
	}
	return dir, nil
}

// checkExecutable returns nil if that file is the program of the main package pkg, can be run, and is of the version of own.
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

// describeVersion is what a program says of its source, and the system that it is for. Two that were built without version control are
// both (devel), and of changes that were not committed it says only that there are some: such programs are taken for equal.
func describeVersion(info *debug.BuildInfo) string {
	text := cmp.Or(info.Main.Version, "unknown")
	for _, s := range info.Settings {
		if slices.Contains([]string{"GOARCH", "GOOS", "vcs.revision", "vcs.modified"}, s.Key) {
			text += " " + s.Key + "=" + s.Value
		}
	}
	return text
}

// Build compiles the services in those folders of module into folder, one program each, with the Go toolchain. What is there and up to date it
// leaves as it is, and what is not it replaces by a new file: a program that runs keeps its own.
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
		// Somebody else's checkout, or a damaged one: the programs say "unknown" then.
		err = runGoBuild(ctx, "false", module, dir, services, progress)
	}
	return err
}

func runGoBuild(ctx context.Context, vcs, module, dir string, services []string, progress *buildProgress) error {
	args := append([]string{"build", "-v", "-buildvcs=" + vcs, "-o", dir + string(filepath.Separator)}, importPaths(module, services)...)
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

// goCommand is the Go toolchain in a process group of its own: ctx ends it together with its compilers, which would go on, and
// Ctrl-C does not end it before ctx. As with subprocess.Exec, the caller keeps its thread until it has ended.
func goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.SysProcAttr = subprocess.OwnGroup()
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	return cmd
}
