package cluster

import (
	"bufio"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/maelstrom/network"
)

// The lag decides whether a result blames the machine, so a slow node must not add to it.
func TestNodeThatReadsLateCausesNoLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{startTime: time.Now(), stop: make(chan struct{})}
		c.Network = network.New(time.Second, network.Constant, nil)
		c.Network.Open("n0")
		c.Network.Open("n1")
		// The second message becomes due while the write of the first one is blocked.
		for range 2 {
			m := network.Message{Src: "n1", Dest: "n0", Body: []byte(`{"type":"gossip"}`)}
			if _, err := c.Network.Send(c.now(), m); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
		}
		input, stdin := io.Pipe()
		c.startPump(&pump{name: "n0", node: &node{name: "n0", proc: &process{stdin: stdin}}})

		time.Sleep(time.Minute)
		lines := bufio.NewReader(input)
		for range 2 {
			if _, err := lines.ReadString('\n'); err != nil {
				t.Error(err)
			}
		}
		close(c.stop)
		c.pumps.Wait()

		if got := c.Network.LagStats(); got.Worst != 0 || got.Messages != 0 {
			t.Errorf("LagStats() = %+v, want no lag", got)
		}
	})
}
