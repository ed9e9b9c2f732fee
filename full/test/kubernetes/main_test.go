// Package kubernetes runs the manifests in deploy/kubernetes and the operator in deploy/operator on
// a one-node cluster that needs no container runtime. docs/operate-containers.md says what that
// covers. The tests need root, and the programs that ".ci/run kubernetes" installs.
//
// The API server, the controller manager, kube-proxy and kubectl are real (cluster_test.go). The
// tests replace the kubelet (kubelet_test.go, container_test.go) and the DNS server
// (network_test.go). Each test runs in its own network, mount and PID namespaces, so its addresses
// exist nowhere else, it has no route to other hosts, and it leaves nothing behind.
package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

// imagesVariable names the environment variable that holds the directory of the images. The
// variable is set only in the test process that runs inside the new namespaces.
const imagesVariable = "DONGNE_TEST_IMAGES"

const (
	moduleDir  = "../.."
	programDir = "/usr/lib/dongne" // as in deploy/Dockerfile

	oldImage    = "registry.example/dongne:1.2.3"
	newImage    = "registry.example/dongne:1.3.0"
	brokenImage = "registry.example/dongne:1.3.1" // passes its probes, and fails all requests
	stuckImage  = "registry.example/dongne:1.3.2" // does not start with an existing data directory
)

// imageDirs maps the name of an image to the directory with its files.
var imageDirs = map[string]string{
	oldImage:    "dongne",
	newImage:    "dongne",
	brokenImage: "broken",
	stuckImage:  "dongne",

	"registry.example/dongne-operator:1.2.3": "operator",
}

// imagesRoot is the parent of the directories in imageDirs.
var imagesRoot = os.Getenv(imagesVariable)

func TestMain(m *testing.M) {
	if imagesRoot != "" {
		os.Exit(m.Run())
	}
	var err error
	imagesRoot, err = os.MkdirTemp("", "images")
	if err == nil {
		err = buildImages()
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Println(err)
	}
	os.RemoveAll(imagesRoot)
	os.Exit(code)
}

// buildImages builds static programs, and puts them where the Dockerfiles do.
func buildImages() error {
	services := []string{"./auth", "./chat", "./geo", "./logs", "./pay", "./search"}
	for _, build := range []struct {
		dir, output string
		packages    []string
	}{
		{moduleDir, "dongne" + programDir + "/", services},
		{moduleDir, "dongne" + programDir + "/dongne", []string{"."}},
		{moduleDir + "/deploy/operator", "operator/operator", []string{"./cmd"}},
		{".", "broken" + programDir + "/chat", []string{"./testdata/broken"}},
	} {
		cmd := exec.Command("go", "-C", build.dir, "build", "-tags=cheaphash", "-ldflags=-s -w",
			"-o", imagesRoot+"/"+build.output)
		cmd.Args = append(cmd.Args, build.packages...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if output, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", cmd, err, output)
		}
	}
	return nil
}

// withCluster runs the current test again in a child process with new Linux namespaces. In the
// child process, withCluster starts a cluster and passes it to the function test.
func withCluster(t *testing.T, test func(c *cluster)) {
	if os.Getenv(imagesVariable) != "" {
		test(startCluster(t))
		return
	}
	t.Parallel()
	self, err := filepath.Abs(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child",
		self, "-test.v", "-test.run=^"+t.Name()+"$", "-test.timeout="+(5*testwait.Timeout).String())
	cmd.Env = append(os.Environ(), imagesVariable+"="+imagesRoot)
	output, err := cmd.CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Errorf("running %v: %v", cmd, err)
	}
}

// shell runs a script, and returns its output. It stops the test if a command fails.
func shell(t *testing.T, script string) string {
	t.Helper()
	output, err := exec.Command("bash", "-euo", "pipefail", "-c", script).CombinedOutput()
	if err != nil {
		t.Fatalf("the script\n%s\nfailed with %v: %s", script, err, output)
	}
	return string(output)
}
