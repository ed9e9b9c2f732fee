package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/terminal"
)

// A Console is the gateway's standard output and standard error. A file or pipe receives the JSON
// log. A terminal shows the progress of the startup, and then a summary of each warning and error.
// The zero value discards everything.
type Console struct {
	log         io.Writer // receives the JSON log; nil if standard output is a terminal
	terminalOut io.Writer // the terminal, or nil if there is none
	stderr      io.Writer // receives the messages of Announce if there is no terminal

	mu     sync.Mutex
	status string // the text from SetStatus; guarded by mu
}

// NewConsole returns a Console for two outputs, either of which may be a terminal.
func NewConsole(stdout, stderr io.Writer) *Console {
	c := &Console{log: stdout, stderr: stderr}
	if terminal.IsTerminal(stdout) {
		c.log = nil
		c.terminalOut = stdout
	}
	if terminal.IsTerminal(stderr) {
		c.terminalOut = stderr
	}
	return c
}

// Write writes one log line, and shows its summary on the terminal if it is a warning or an error.
func (c *Console) Write(line []byte) (int, error) {
	if c.terminalOut != nil {
		if text := summarizeLine(line); text != "" {
			c.Println(time.Now().Format(time.TimeOnly) + " " + text)
		}
	}
	if c.log == nil {
		return len(line), nil
	}
	return c.log.Write(line)
}

// Println prints a line on the terminal, if there is one.
func (c *Console) Println(text string) { c.show(text+"\n", false) }

// SetStatus replaces the status line, which is always the terminal's last line. An empty text
// removes the status line.
func (c *Console) SetStatus(text string) { c.show(text, true) }

// show prints text above the status line, or makes it the status line if isStatus is set.
func (c *Console) show(text string, isStatus bool) {
	if c.terminalOut == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status != "" {
		io.WriteString(c.terminalOut, "\r\x1b[K") // erases the status line
	}
	if isStatus {
		c.status = text
		text = ""
	}
	io.WriteString(c.terminalOut, text+c.status)
}

// Announce prints text on the terminal, or on standard error if there is no terminal.
func (c *Console) Announce(text string) {
	if c.terminalOut != nil {
		c.show(text, false)
	} else if c.stderr != nil {
		io.WriteString(c.stderr, text)
	}
}

// summarizeLine returns a readable summary of a warning or an error, or "" for any other log line.
func summarizeLine(line []byte) string {
	if !bytes.Contains(line, []byte(`"WARN"`)) && !bytes.Contains(line, []byte(`"ERROR"`)) {
		return ""
	}
	var entry struct {
		Service, Level, Msg, Error, Child, Method, Route, Stack string
		Status                                                  int
		RestartIn                                               string `json:"restart_in"`
	}
	err := json.Unmarshal(line, &entry)
	if err != nil || entry.Level != "WARN" && entry.Level != "ERROR" {
		return ""
	}
	text := entry.Service + ": " + entry.Msg
	path := strings.TrimPrefix(entry.Route, entry.Method+" ")
	switch {
	case entry.RestartIn != "":
		pause, _ := time.ParseDuration(entry.RestartIn)
		pause = pause.Round(10 * time.Millisecond)
		text = fmt.Sprintf("%s exited (%s); restarting in %v", entry.Child, entry.Error, pause)
		return terminal.EscapeControls(text, "")
	case entry.Route != "" && entry.Status >= 500:
		text = fmt.Sprintf("%s: %s %s returned %d", entry.Service, entry.Method, path, entry.Status)
	case entry.Route != "":
		text = fmt.Sprintf("%s: %s %s was aborted", entry.Service, entry.Method, path)
	}
	if entry.Error != "" {
		text += ": " + entry.Error
	}
	if entry.Stack != "" {
		text += "\n" + entry.Stack
	}
	return terminal.EscapeControls(text, "\n\t")
}
