package gateway

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"dongne/internal/wait"
)

// packageLine is what go build -v says of each package that it compiles: its path alone.
var packageLine = regexp.MustCompile(`^[\w./~+-]+$`)

// buildProgress is the output of go build -v. It tells somebody at a terminal how far that is, and keeps what is wrong.
type buildProgress struct {
	console     *Console
	dir         string
	services    []string
	start       time.Time
	stop        context.CancelFunc
	ticker      sync.WaitGroup
	errorOutput bytes.Buffer // of the toolchain's output alone
	partialLine []byte       // so far; likewise

	mu        sync.Mutex
	announced bool // that there is something to build; guarded by mu
	compiled  int  // compiled; guarded by mu
	total     int  // that are to be compiled; 0: not known; guarded by mu
}

// startProgress begins to watch a build of services into folder, until end is called.
func startProgress(ctx context.Context, module, dir string, services []string, console *Console) *buildProgress {
	ctx, stop := context.WithCancel(ctx)
	p := &buildProgress{console: console, dir: dir, services: services, start: time.Now(), stop: stop}
	if console.terminalOut == nil {
		return p
	}
	if p.countBinaries(time.Time{}) < len(services) { // the first time, which takes longest
		p.announce()
		list := goCommand(ctx, append([]string{"list", "-deps", "-f", "{{if .Stale}}{{.ImportPath}}{{end}}"}, importPaths(module, services)...)...)
		names, _ := list.Output() // go build says what is wrong
		p.total = bytes.Count(names, []byte("\n"))
	}
	p.ticker.Go(func() { wait.Every(ctx, time.Second, func(context.Context) { p.updateStatus() }) })
	return p
}

// close takes the progress away.
func (p *buildProgress) close() {
	p.stop()
	p.ticker.Wait()
	p.console.SetStatus("")
}

// Write takes a part of the toolchain's output.
func (p *buildProgress) Write(text []byte) (int, error) {
	p.partialLine = append(p.partialLine, text...)
	for {
		line, rest, complete := bytes.Cut(p.partialLine, []byte("\n"))
		if !complete {
			return len(text), nil
		}
		if packageLine.Match(line) {
			p.mu.Lock()
			p.compiled++
			p.mu.Unlock()
			p.announce()
			p.updateStatus()
		} else {
			p.errorOutput.Write(append(line, '\n'))
		}
		p.partialLine = rest
	}
}

// errorText returns what the toolchain said is wrong. Somebody at a terminal gets it line by line, which an error is not shown in.
func (p *buildProgress) errorText() string {
	text := string(bytes.TrimSpace(append(p.errorOutput.Bytes(), p.partialLine...)))
	if p.console.terminalOut == nil || text == "" || strings.Contains(text, "VCS status") { // which is no reason to give up
		return text
	}
	p.console.Println(text)
	return "see above"
}

// announce says, once, what takes so long.
func (p *buildProgress) announce() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.announced {
		p.announced = true
		var names []string
		for _, s := range p.services {
			names = append(names, path.Base(s))
		}
		p.console.Println("building " + strings.Join(names, ", ") + ": the first build takes a few minutes")
	}
}

// updateStatus renews the line that says how far it is.
func (p *buildProgress) updateStatus() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.announced {
		return
	}
	ofTotal := ""
	if p.total >= p.compiled {
		ofTotal = fmt.Sprintf(" of %d", p.total)
	}
	p.console.SetStatus(fmt.Sprintf("  %d%s packages compiled, %d of %d services built, %v",
		p.compiled, ofTotal, p.countBinaries(p.start), len(p.services), time.Since(p.start).Round(time.Second)))
}

// countBinaries counts those that are there and not older than since.
func (p *buildProgress) countBinaries(since time.Time) (n int) {
	for _, s := range p.services {
		if info, err := os.Stat(filepath.Join(p.dir, path.Base(s))); err == nil && !info.ModTime().Before(since) {
			n++
		}
	}
	return n
}
