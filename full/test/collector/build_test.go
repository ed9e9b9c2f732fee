package collector

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

const builder = "go.opentelemetry.io/collector/cmd/builder@v0.165.0"

// collectorBinary is the path of the Collector that TestMain has built.
var collectorBinary string

func TestMain(m *testing.M) {
	if err := buildAndRun(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// buildAndRun builds the Collector that builder.yaml describes, and runs the tests.
func buildAndRun(m *testing.M) error {
	dir, err := os.MkdirTemp("", "otelcol")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	sources := filepath.Join(dir, "src")
	collectorBinary = filepath.Join(dir, "otelcol")

	// Use the builder only to generate the source. The builder would compile with its own flags, so
	// it could not reuse the packages that the tests have put in Go's build cache.
	generate := exec.Command("go", "run", builder, "--config=builder.yaml", "--skip-compilation")
	generate.Env = append(os.Environ(), "dist.output_path="+sources)
	generate.Env = append(generate.Env, "TMPDIR="+dir) // the builder leaves a directory there
	compile := exec.Command("go", "build", "-C", sources, "-o", collectorBinary)
	for _, cmd := range []*exec.Cmd{generate, compile} {
		out, err := cmd.CombinedOutput()
		if err != nil {
			return fmt.Errorf("%v: %w\n%s", cmd, err, out)
		}
	}
	m.Run() // the test binary exits with the result of Run
	return nil
}
