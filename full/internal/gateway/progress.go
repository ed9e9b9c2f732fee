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

	"dongne/full/internal/wait"
)

// packageLine matches the line that "go build -v" prints for each compiled package, which is just
// its import path.
var packageLine = regexp.MustCompile(`^[\w./~+-]+$`)

// A buildProgress receives the output of "go build -v". It shows the build's progress on the
// terminal, if there is one, and collects the error messages.
type buildProgress struct {
	console     *Console
	dir         string
	services    []string
	start       time.Time
	stop        context.CancelFunc
	ticker      sync.WaitGroup
	errorOutput bytes.Buffer // the lines that are not package paths; not guarded by mu
	partialLine []byte       // the output since the last newline; not guarded by mu

	mu        sync.Mutex
	announced bool // the build has been announced; guarded by mu
	compiled  int  // the packages compiled so far; guarded by mu
	total     int  // the packages to compile, or 0 if unknown; guarded by mu
}

// startProgress starts to report the progress of building services into dir. The caller must call
// close.
func startProgress(
	ctx context.Context, module, dir string, services []string, console *Console,
) *buildProgress {
	ctx, stop := context.WithCancel(ctx)
	p := &buildProgress{console: console, dir: dir, services: services, start: time.Now(), stop: stop}
	if console.terminalOut == nil {
		return p
	}
	existing := p.countBinaries(time.Time{}) // the zero time counts binaries of any age
	if existing < len(services) {            // the first build, which is slow
		p.announce()
		args := []string{"list", "-deps", "-f", "{{if .Stale}}{{.ImportPath}}{{end}}"}
		list := goCommand(ctx, append(args, importPaths(module, services)...)...)
		names, _ := list.Output() // go build will report any error
		p.total = bytes.Count(names, []byte("\n"))
	}
	p.ticker.Go(func() { wait.Every(ctx, time.Second, func(context.Context) { p.updateStatus() }) })
	return p
}

// close stops the updates and removes the status line.
func (p *buildProgress) close() {
	p.stop()
	p.ticker.Wait()
	p.console.SetStatus("")
}

// Write processes a piece of the toolchain's output.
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

// errorText returns the toolchain's error messages for use in an error. On a terminal, it prints
// them instead, because an error is displayed on a single line.
func (p *buildProgress) errorText() string {
	text := string(bytes.TrimSpace(append(p.errorOutput.Bytes(), p.partialLine...)))
	// Do not print a VCS error, because Build looks for it in the error text and then retries.
	if p.console.terminalOut == nil || text == "" || strings.Contains(text, "VCS status") {
		return text
	}
	p.console.Println(text)
	return "see above"
}

// announce prints which services are being built. Only the first call has an effect.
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

// updateStatus shows the current progress in the console's status line.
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
		p.compiled, ofTotal, p.countBinaries(p.start), len(p.services),
		time.Since(p.start).Round(time.Second)))
}

// countBinaries returns the number of services whose binaries were written at or after the given
// time.
func (p *buildProgress) countBinaries(since time.Time) (n int) {
	for _, s := range p.services {
		info, err := os.Stat(filepath.Join(p.dir, path.Base(s)))
		if err == nil && !info.ModTime().Before(since) {
			n++
		}
	}
	return n
}
