package proc

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"dongne/full/internal/subprocess"
)

// programsVariable is an environment variable that names a directory of prebuilt executables (auth,
// chat, dongne and so on). If it is set, the benchmarks measure those instead of building the
// current source.
const programsVariable = "DONGNE_BENCH_PROGRAMS"

// Build compiles a command from this module or its dependencies into dir, and returns the
// executable's path. If programsVariable is set and the command is one of dongne's, Build returns
// the path of the prebuilt executable instead.
func Build(ctx context.Context, dir, path string) (string, error) {
	prebuiltDir := os.Getenv(programsVariable)
	if name, isOurs := strings.CutPrefix(path, "dongne/full"); isOurs && prebuiltDir != "" {
		return filepath.Abs(filepath.Join(prebuiltDir, cmp.Or(name, "dongne")))
	}
	program := filepath.Join(dir, strings.ReplaceAll(path, "/", "-"))
	cmd := exec.CommandContext(ctx, "go", "build", "-o", program, path)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w: %s", path, cmp.Or(ctx.Err(), err), out)
	}
	return program, nil
}

// Install compiles a version of another module's command into dir, and returns the executable's
// path. It needs a C compiler, because VictoriaLogs uses a slower zstd library without cgo.
func Install(ctx context.Context, dir, path, version string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", "install", path+"@"+version)
	cmd.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go install %s@%s: %w: %s",
			path, version, cmp.Or(ctx.Err(), err), bytes.TrimSpace(out))
	}
	return filepath.Join(dir, filepath.Base(path)), nil
}

// SkipReason returns an installation hint if program is not in PATH, and "" otherwise.
func SkipReason(program, debianPackage string) string {
	if _, err := exec.LookPath(program); err != nil {
		return "skipped: run apt-get install " + debianPackage
	}
	return ""
}

// InstalledVersion finds a program in PATH and runs it with versionFlag. The version is the part of
// the output from the first digit to the next space or "+".
func InstalledVersion(name, versionFlag string) (path, version string, err error) {
	if path, err = exec.LookPath(name); err != nil {
		return "", "", err
	}
	out, err := exec.Command(path, versionFlag).CombinedOutput()
	if err != nil {
		return "", "", fmt.Errorf("%s %s: %w: %s", path, versionFlag, err, out)
	}
	firstDigit := strings.IndexAny(string(out), "0123456789")
	if firstDigit < 0 {
		return "", "", fmt.Errorf("%s %s: no version in %q", path, versionFlag, out)
	}
	version, _, _ = strings.Cut(strings.Fields(string(out)[firstDigit:])[0], "+")
	return path, version, nil
}

// FreeAddrs reserves n loopback addresses for about a minute. It also returns the port numbers
// separately.
func FreeAddrs(n int) (addrs, ports []string, err error) {
	addrs, err = subprocess.ReserveAddrs(n)
	for _, addr := range addrs {
		ports = append(ports, addr[strings.LastIndexByte(addr, ':')+1:])
	}
	return addrs, ports, err
}
