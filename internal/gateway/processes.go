package gateway

import (
	"bufio"
	"cmp"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
)

// withServices starts the services, calls work, and then stops them. If a service exits earlier,
// it stops the gateway.
func (g *Gateway) withServices(work func() error) error {
	names := slices.Sorted(maps.Keys(g.Services))
	binDir, err := g.findOrBuild(names)
	if err != nil {
		return err
	}
	g.socketDir, err = makeSocketDir(g.DataDir, names)
	if err != nil {
		return err
	}
	defer os.RemoveAll(g.socketDir)

	var children sync.WaitGroup
	defer children.Wait()
	lifetime, stopServices := context.WithCancel(context.Background())
	defer stopServices()
	listening := make([]chan string, len(names))
	for i, name := range names {
		listening[i] = make(chan string, 1)
		children.Go(func() {
			err := g.runService(lifetime, binDir, name, listening[i])
			g.stop(fmt.Errorf("the service %s stopped: %w", name, err))
		})
	}
	for i, name := range names {
		select {
		case addr := <-listening[i]:
			if addr != filepath.Join(g.socketDir, name) {
				return fmt.Errorf("the service %s listens on %q instead of DONGNE_SOCKET", name, addr)
			}
		case <-g.running.Done():
			return context.Cause(g.running)
		}
	}
	return work()
}

// runService runs a service until it exits or ctx is canceled, and always returns an error. It
// sends the service's address to listening.
func (g *Gateway) runService(ctx context.Context, binDir, name string, listening chan string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(binDir, name))
	cmd.Env = append(os.Environ(), "DONGNE_SOCKET="+filepath.Join(g.socketDir, name),
		"DATA_DIR="+filepath.Join(g.DataDir, name), "ADMIN="+g.Admin, "SIGNUP="+g.Signup,
		"PEERS=", "PEER_SECRET=", "ETCD=") // With ETCD, the backup would lack pay's ledger.
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	cmd.Cancel = input.Close
	cmd.WaitDelay = 20 * time.Second // after Cancel, until the service is killed
	if err := cmd.Start(); err != nil {
		return err
	}
	g.Log.Info("waiting for its address", "service", name, "pid", cmd.Process.Pid)
	lastError := g.copyLog(output, name, listening)
	cmd.Wait()
	return fmt.Errorf("%v: %s", cmd.ProcessState, cmp.Or(lastError, "it printed no error"))
}

// copyLog adds the service's name to each line of its output, and sends the address in its line
// "listening" to that channel. If the output ends with plain text, such as an error or a panic, it
// returns the first line of that text.
func (g *Gateway) copyLog(output io.Reader, name string, listening chan string) (lastError string) {
	reader := bufio.NewReader(output) // A Scanner would stop at a long line.
	isListening := false
	for {
		line, err := reader.ReadString('\n')
		if err != nil && line == "" {
			return lastError
		}
		line = strings.TrimSpace(line)
		var entry struct{ Msg, Addr string }
		json.Unmarshal([]byte(line), &entry) // Plain text leaves Msg empty.
		switch {
		case entry.Msg == "":
			lastError = cmp.Or(lastError, line)
			g.Log.Error("output", "service", name, "text", line)
		case entry.Msg == "listening" && !isListening:
			listening <- entry.Addr
			isListening = true
		default:
			lastError = "" // The service has continued, so that text is not why it will stop.
			fields := strings.TrimPrefix(line, "{")
			fmt.Fprintf(g.Out, "{\"service\":%q,%s\n", name, fields)
		}
	}
}

// findOrBuild returns a directory that has the named services.
func (g *Gateway) findOrBuild(names []string) (string, error) {
	if g.BinDir != "" {
		return g.BinDir, nil
	}
	binDir, findErr := findServices(names)
	if findErr == nil {
		return binDir, nil
	}
	g.Log.Info("building the services", "reason", findErr)
	binDir = filepath.Join(moduleRoot(), "bin", "services")
	if err := BuildServices(g.running, binDir, names); err != nil {
		return "", fmt.Errorf("%w, and %w", findErr, err)
	}
	return binDir, nil
}

// findServices returns the directory of the gateway's executable, if all services are there too.
// Other modules and releases have programs with the same names, but with other stored formats.
func findServices(names []string) (binDir string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	own, _ := debug.ReadBuildInfo()
	for _, name := range names {
		file, err := exec.LookPath(filepath.Join(filepath.Dir(self), name))
		if err != nil {
			return "", fmt.Errorf("the service %s is not next to the gateway's executable", name)
		}
		if info, err := buildinfo.ReadFile(file); err == nil && info.Main != own.Main {
			return "", fmt.Errorf("%s is from another module or version (%s %s)",
				file, info.Main.Path, info.Main.Version)
		}
	}
	return filepath.Dir(self), nil
}

// BuildServices builds the named services into binDir. Go skips those that are up to date.
func BuildServices(ctx context.Context, binDir string, names []string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", binDir+"/")
	// The build information would lack the module after "go run main.go".
	module := strings.TrimSuffix(reflect.TypeFor[Gateway]().PkgPath(), "/internal/gateway")
	for _, name := range names { // A relative path could name another module's service.
		cmd.Args = append(cmd.Args, module+"/"+name)
	}
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build failed: %w\n%s", err, output)
	}
	return nil
}

// moduleRoot returns the directory of go.mod. If there is none, the build reports that.
func moduleRoot() string {
	output, _ := exec.Command("go", "env", "GOMOD").Output()
	file := strings.TrimSpace(string(output))
	if file == os.DevNull {
		return "."
	}
	return filepath.Dir(file)
}
