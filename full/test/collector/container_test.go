package collector

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// maxPartBytes is the size at which containerd splits a line (max_container_log_line_size).
const maxPartBytes = 16 << 10

// A container writes a log file in the CRI format, as a container runtime does.
type container struct {
	path string
	now  time.Time // the time of the last line; each line is a microsecond later
}

func (p *pipeline) newContainer(t *testing.T, namespace, pod, name string) *container {
	t.Helper()
	const uid = "0b5c1f3e-7a52-4c1d-9e0a-3f6d2b8c4a17"
	dir := filepath.Join(p.podsDir, namespace+"_"+pod+"_"+uid, name)
	testcheck.NoError(t, os.MkdirAll(dir, 0o700))
	return &container{path: filepath.Join(dir, "0.log"), now: time.Now().Add(-time.Minute)}
}

// print appends texts to the log file as output on the given stream, which is stdout or stderr. A
// text can have several lines. A line longer than maxPartBytes is split into parts. As the CRI
// format requires, the last part of a line is marked F (full), and the other parts P (partial).
func (c *container) print(t *testing.T, stream string, texts ...string) {
	t.Helper()
	var out []byte
	for line := range strings.SplitSeq(strings.Join(texts, "\n"), "\n") {
		c.now = c.now.Add(time.Microsecond)
		stamp := c.now.UTC().Format(time.RFC3339Nano)
		for len(line) > maxPartBytes {
			out = fmt.Appendf(out, "%s %s P %s\n", stamp, stream, line[:maxPartBytes])
			line = line[maxPartBytes:]
		}
		out = fmt.Appendf(out, "%s %s F %s\n", stamp, stream, line)
	}
	file, err := os.OpenFile(c.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	testcheck.NoError(t, err)
	defer file.Close()
	_, err = file.Write(out)
	testcheck.NoError(t, err)
}

// rotate renames the log file as the kubelet does.
func (c *container) rotate(t *testing.T) {
	t.Helper()
	testcheck.NoError(t, os.Rename(c.path, c.path+c.now.Format(".20060102-150405")))
}

// orderLines returns n JSON lines with consecutive order numbers. Every tenth order is an error.
func orderLines(first, n int) (lines []string) {
	for order := first; order < first+n; order++ {
		level := "info"
		if order%10 == 0 {
			level = "error"
		}
		lines = append(lines, fmt.Sprintf(`{"level":%q,"msg":"checkout","order":%d}`, level, order))
	}
	return lines
}
