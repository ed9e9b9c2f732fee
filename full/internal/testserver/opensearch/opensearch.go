// Package opensearch runs a real OpenSearch node on the loopback interface, for tests. It uses
// conda-forge's package, which includes a JDK and has no plugins:
//
//	micromamba create -y -p DIR -c conda-forge opensearch
//
// A start takes about 15 seconds of CPU time, so tests should share a node and use separate
// indexes. OpenSearch refuses to run as root, so a root process starts it as the user "nobody".
package opensearch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/testserver/daemon"
)

// jvmOptions make a node small and quick to start. Tests are too short to benefit from the
// optimizing compiler or a concurrent garbage collector.
const jvmOptions = `-Xms512m
-Xmx512m
-XX:-AlwaysPreTouch
-XX:+UseSerialGC
-XX:TieredStopAtLevel=1
-XX:ReservedCodeCacheSize=128m
-XX:+UnlockDiagnosticVMOptions
-XX:-BytecodeVerificationRemote
`

var settings = []string{
	"discovery.type=single-node",
	"network.host=127.0.0.1",
	"http.port=0",
	"transport.port=0",
	"node.portsfile=true", // writes the address to http.ports in the log directory
	"cluster.routing.allocation.disk.threshold_enabled=false",
}

// Server is a cluster with one node. It has no authentication and no TLS.
type Server struct {
	process daemon.Process
	dir     string
	addr    string
}

// Start starts a node, and returns when the node accepts requests. prefix is the directory in which
// the conda package is installed. ctx limits only the start.
func Start(ctx context.Context, prefix string) (*Server, error) {
	dir, err := os.MkdirTemp("", "dongne-opensearch-")
	if err != nil {
		return nil, err
	}
	s := &Server{dir: dir}
	if err := s.start(ctx, prefix); err != nil {
		return nil, errors.Join(fmt.Errorf("start OpenSearch from %s: %w", prefix, err), s.Close())
	}
	return s, nil
}

func (s *Server) start(ctx context.Context, prefix string) error {
	prefix, err := filepath.Abs(prefix)
	if err != nil {
		return err
	}
	home := filepath.Join(prefix, "libexec", "opensearch")
	config := filepath.Join(s.dir, "config")
	if err := copyConfig(config, filepath.Join(home, "config")); err != nil {
		return err
	}
	// OpenSearch requires this directory, but the package does not have it.
	if err := os.MkdirAll(filepath.Join(home, "plugins"), 0o755); err != nil {
		return err
	}
	owner, err := daemon.UnprivilegedUser()
	if err != nil {
		return err
	}
	s.process = daemon.Process{
		Path: filepath.Join(home, "bin", "opensearch"),
		Args: []string{"-Epath.data=" + filepath.Join(s.dir, "data"), "-Epath.logs=" + s.logDir()},
		Env: []string{
			"OPENSEARCH_JAVA_HOME=" + filepath.Join(prefix, "lib", "jvm"),
			"OPENSEARCH_PATH_CONF=" + config,
			"OPENSEARCH_TMPDIR=" + s.dir,
		},
		Dir:  s.dir,
		User: owner,
	}
	for _, setting := range settings {
		s.process.Args = append(s.process.Args, "-E"+setting)
	}
	if err := s.chownDir(); err != nil {
		return err
	}
	if err := s.process.Launch(); err != nil {
		return err
	}
	return daemon.Poll(ctx, func() (bool, error) { return s.ready(ctx), s.process.Err() })
}

// copyConfig copies the default configuration, and replaces the JVM options that set the heap size,
// select the garbage collector, or write logs into the installation.
func copyConfig(dir, defaultDir string) error {
	if err := os.CopyFS(dir, os.DirFS(defaultDir)); err != nil {
		return err
	}
	path := filepath.Join(dir, "jvm.options")
	defaults, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	options := jvmOptions
	for line := range strings.Lines(string(defaults)) {
		replaced := strings.HasPrefix(line, "-Xm") || strings.Contains(line, "G1")
		if !replaced && !strings.Contains(line, "Xlog") {
			options += line
		}
	}
	return os.WriteFile(path, []byte(options), 0o644)
}

// chownDir makes the user that runs the node the owner of the node's directory.
func (s *Server) chownDir() error {
	owner := s.process.User
	if owner == nil {
		return nil
	}
	return filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, owner.UID, owner.GID)
	})
}

func (s *Server) logDir() string { return filepath.Join(s.dir, "logs") }

// ready reports whether the node is listening and has formed its cluster. It also sets s.addr, from
// the file in which the node reports its address.
func (s *Server) ready(ctx context.Context) bool {
	addrs, err := os.ReadFile(filepath.Join(s.logDir(), "http.ports"))
	if err != nil {
		return false
	}
	s.addr, _, _ = strings.Cut(string(addrs), "\n")
	url := s.URL() + "/_cluster/health?wait_for_status=green"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// Addr returns the address of the REST API, as host:port.
func (s *Server) Addr() string { return s.addr }

// URL returns the base URL of the REST API.
func (s *Server) URL() string { return "http://" + s.addr }

// Pause stops the node with SIGSTOP. Connections stay open, and requests get no response.
func (s *Server) Pause() error { return s.process.Pause() }

// Resume continues a paused node.
func (s *Server) Resume() error { return s.process.Resume() }

// Close kills the node and deletes its data.
func (s *Server) Close() error {
	return errors.Join(s.process.Kill(), os.RemoveAll(s.dir))
}
