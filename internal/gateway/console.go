package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"dongne/internal/terminal"
)

// A Console is the gateway's standard output and standard error. A file or pipe receives the JSON
// log. A terminal shows the progress of the start, and then a summary of each warning and error.
// The zero value discards everything.
type Console struct {
	log    io.Writer // receives the JSON log; nil if standard output is a terminal
	people io.Writer // the terminal, or nil if there is none
	errors io.Writer // receives Tell's messages if there is no terminal

	mu     sync.Mutex
	status string // the status line that Renew has set; guarded by mu
}

// NewConsole returns a Console for two outputs, either of which may be a terminal.
func NewConsole(stdout, stderr io.Writer) *Console {
	c := &Console{log: stdout, errors: stderr}
	if terminal.IsTerminal(stdout) {
		c.log = nil
		c.people = stdout
	}
	if terminal.IsTerminal(stderr) {
		c.people = stderr
	}
	return c
}

// Write writes one log line, and shows its summary on the terminal if it is a warning or an error.
func (c *Console) Write(line []byte) (int, error) {
	if c.people != nil {
		if text := summarizeLine(line); text != "" {
			c.Say(time.Now().Format(time.TimeOnly) + " " + text)
		}
	}
	if c.log == nil {
		return len(line), nil
	}
	return c.log.Write(line)
}

// Say prints a line on the terminal, if there is one.
func (c *Console) Say(text string) { c.show(text+"\n", false) }

// Renew replaces the status line, which is always the terminal's last line. "" removes it.
func (c *Console) Renew(text string) { c.show(text, true) }

// show prints text above the status line, or makes it the status line if isStatus is set.
func (c *Console) show(text string, isStatus bool) {
	if c.people == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status != "" {
		io.WriteString(c.people, "\r\x1b[K") // erases the status line
	}
	if isStatus {
		c.status = text
		text = ""
	}
	io.WriteString(c.people, text+c.status)
}

// Tell prints text on the terminal, or on standard error if there is no terminal.
func (c *Console) Tell(text string) {
	if c.people != nil {
		c.show(text, false)
	} else if c.errors != nil {
		io.WriteString(c.errors, text)
	}
}

// summarizeLine returns a readable summary of a warning or an error, or "" for any other log line.
func summarizeLine(line []byte) string {
	if !bytes.Contains(line, []byte(`"WARN"`)) && !bytes.Contains(line, []byte(`"ERROR"`)) {
		return ""
	}
	var l struct {
		Service, Level, Msg, Error, Child, Method, Route, Stack string
		Status                                                  int
		Restart                                                 string `json:"restart_in"`
	}
	err := json.Unmarshal(line, &l)
	if err != nil || l.Level != "WARN" && l.Level != "ERROR" {
		return ""
	}
	text := l.Service + ": " + l.Msg
	path := strings.TrimPrefix(l.Route, l.Method+" ")
	switch {
	case l.Restart != "":
		pause, _ := time.ParseDuration(l.Restart)
		pause = pause.Round(10 * time.Millisecond)
		text = fmt.Sprintf("%s exited (%s); restarting in %v", l.Child, l.Error, pause)
		return terminal.Harmless(text, "")
	case l.Route != "" && l.Status >= 500:
		text = fmt.Sprintf("%s: %s %s returned %d", l.Service, l.Method, path, l.Status)
	case l.Route != "":
		text = fmt.Sprintf("%s: %s %s was aborted", l.Service, l.Method, path)
	}
	if l.Error != "" {
		text += ": " + l.Error
	}
	if l.Stack != "" {
		text += "\n" + l.Stack
	}
	return terminal.Harmless(text, "\n\t")
}
