// Package node is the node program for the tests of package cluster. Its first argument selects a
// mode, and most modes misbehave in one way.
package node

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

var (
	mode       string
	nodeID     string
	peers      []string
	out        = bufio.NewWriter(os.Stdout)
	count      int
	initClient string // the client that sent init
)

const inFlight = 200 // messages that a node in mode "relay" keeps in flight to each peer

// Main runs the node until stdin is closed.
func Main() {
	mode = os.Args[1]
	in := bufio.NewReaderSize(os.Stdin, 1<<20)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			if mode == "echo" {
				fmt.Fprintln(os.Stderr, "ended as", nodeID)
			}
			out.Flush()
			return
		}
		if mode == "relay" && nodeID != "" {
			bounce(line)
		} else {
			handleMessage(line)
		}
		if in.Buffered() == 0 && mode != "never-flushes" {
			out.Flush()
		}
	}
}

func send(src, dest string, body map[string]any) {
	b, err := json.Marshal(message{src, dest, body})
	if err != nil {
		panic(err)
	}
	out.Write(b)
	if mode != "omits-newline" || body["type"] == "init_ok" {
		out.WriteByte('\n')
	}
}

// bounce sends a message back to its sender. It does not parse the JSON, so that the harness is the
// bottleneck.
func bounce(line []byte) {
	from := line[bytes.Index(line, []byte(`"src":"`))+7:]
	from = from[:bytes.IndexByte(from, '"')]
	body := line[bytes.Index(line, []byte(`"body":`)):]
	out.WriteString(`{"src":"` + nodeID + `","dest":"`)
	out.Write(from)
	out.WriteString(`",`)
	out.Write(body)
}

func handleMessage(line []byte) {
	var m message
	if err := json.Unmarshal(line, &m); err != nil {
		panic(err)
	}
	body := map[string]any{"type": m.Body["type"].(string) + "_ok", "in_reply_to": m.Body["msg_id"]}
	if m.Body["type"] == "init" {
		handleInit(m, body)
		return
	}
	if m.Src == nodeID {
		return
	}
	switch m.Body["in_reply_to"] { // mode "requests-during-init": seq-kv replies first, and then the last peer
	case 1.0:
		send(nodeID, peers[len(peers)-1], map[string]any{"type": "ping", "msg_id": 2})
		return
	case 2.0:
		send(nodeID, initClient, map[string]any{"type": "init_ok", "in_reply_to": 1})
		return
	}
	count++
	body["echo"] = m.Body["echo"]
	switch mode {
	case "exits":
		if count == 3 {
			fmt.Fprintln(os.Stderr, "giving up")
			os.Exit(3)
		}
	case "replies-to-itself":
		m.Src = nodeID
	case "ignores-requests":
		return
	case "hangs":
		if count > 1 {
			time.Sleep(time.Hour)
		}
	case "counts-on-disk":
		body["echo"] = fmt.Sprint(countOnDisk())
	}
	send(nodeID, m.Src, body)
}

func handleInit(m message, body map[string]any) {
	nodeID, initClient = m.Body["node_id"].(string), m.Src
	for _, id := range m.Body["node_ids"].([]any) {
		if id != nodeID {
			peers = append(peers, id.(string))
		}
	}
	switch mode {
	case "ignores-init":
		return
	case "requests-during-init": // send requests to a service and to the last peer before init_ok
		send(nodeID, "seq-kv", map[string]any{"type": "write", "key": nodeID, "value": 0, "msg_id": 1})
		return
	case "exits-during-init":
		fmt.Fprintln(os.Stderr, "no configuration")
		os.Exit(1)
	case "rejects-init":
		body = map[string]any{"type": "error", "in_reply_to": m.Body["msg_id"], "code": 10}
	}
	fmt.Fprintln(os.Stderr, "started as", nodeID)
	send(nodeID, m.Src, body)
	if mode == "relay" {
		for range inFlight {
			for _, p := range peers {
				send(nodeID, p, map[string]any{"type": "ping", "text": "some 30 bytes of text in a body"})
			}
		}
	}
}

// countOnDisk appends a byte to a file that outlives the process, and returns the file's size.
func countOnDisk() int64 {
	f, err := os.OpenFile(filepath.Join(os.Getenv("MAELSTROM_NODE_DIR"), "count"),
		os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	f.WriteString("x")
	size, _ := f.Seek(0, io.SeekEnd) // the test notices if it does not grow
	return size
}
