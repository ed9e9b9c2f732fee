//go:build system

package control

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

const childDirVariable = "CONTROL_TEST_DIR"

// TestChild is not a test. TestAcknowledgedChangesSurviveKill runs it as a child process, and kills
// that process. TestChild changes a switch in an endless loop, and prints the number of each
// acknowledged change.
func TestChild(t *testing.T) {
	dir := os.Getenv(childDirVariable)
	if dir == "" {
		return
	}
	c := newCluster(t, "n1")
	c.dirs["n1"] = dir
	c.start("n1")
	n := c.node("n1")
	change := 0
	if body := n.Table().Route("chat").Switch.Body; body != "" {
		change, _ = strconv.Atoi(body)
	}
	for {
		change++
		must(t)(n.SetSwitch(t.Context(), "chat", ana, Switch{
			Mode: Static, Status: 503, ContentType: "text/plain", Body: strconv.Itoa(change),
		}))
		fmt.Printf("acked %d\n", change)
	}
}

// Each of the three runs makes enough changes to write a snapshot before it is killed.
func TestAcknowledgedChangesSurviveKill(t *testing.T) {
	dir := t.TempDir()
	acked := 0
	for range 3 {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestChild$")
		child.Env = append(os.Environ(), childDirVariable+"="+dir)
		out, err := child.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		killAfter := acked + snapshotSlots + 50
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if number, ok := strings.CutPrefix(lines.Text(), "acked "); ok {
				if acked, err = strconv.Atoi(number); err != nil {
					t.Fatal(err)
				}
			}
			if acked == killAfter {
				child.Process.Kill()
			}
		}
		child.Wait()
		c := newCluster(t, "n1")
		c.dirs["n1"] = dir
		c.start("n1")
		// The child may have written one more change than it had reported.
		got, err := strconv.Atoi(c.node("n1").Table().Route("chat").Switch.Body)
		if err != nil || got != acked && got != acked+1 || acked < killAfter {
			t.Errorf("stored change after SIGKILL = %d, %v, "+
				"want the last acknowledged (%d, at least %d) or the next", got, err, acked, killAfter)
		}
		c.stop("n1")
	}
}
