// Package stdio runs a node.Program as a Maelstrom node: a process that reads messages from stdin
// and writes messages to stdout. It uses Maelstrom's Go library.
//
// If MAELSTROM_NODE_DIR is set, the program's records are stored in that directory. This harness
// sets the variable in runs that kill nodes, and keeps the directory across restarts. Upstream's
// harness never sets it, so there the program always starts empty.
package stdio

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"dongne/full/maelstrom/node"
)

// An Env holds the streams, environment variables, clock and randomness of the process.
type Env struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	Now            func() time.Time
	Rand           *rand.Rand
	// OwnsLog lets Run redirect the standard logger, to which the library logs every message. If
	// the arguments include --verbose, the log goes to Stderr. Otherwise it is discarded.
	OwnsLog bool
}

// ErrExited reports that the program chose to exit, as some mutants do.
var ErrExited = errors.New("the program exited on its own")

// Run runs the program until stdin is closed. It returns an error if a message is malformed, a
// write to stdout or the disk fails, or the program exits. Run handles --verbose and --record DIR
// itself, and passes all other arguments to the program.
func Run(spec node.Spec, args []string, env Env) error {
	verbose := slices.Contains(args, "--verbose")
	if env.OwnsLog {
		log.SetOutput(io.Discard)
		if verbose {
			log.SetOutput(env.Stderr)
		}
	}
	args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--verbose" })
	if i := slices.Index(args, "--record"); i >= 0 && i+1 < len(args) {
		spec = node.Recorded(spec, recordingIn(args[i+1]))
		args = slices.Delete(args, i, i+2)
	}
	return newDriver(spec, args, env).run()
}

// recordingIn returns a function that creates a recording file in dir for each start of a node.
func recordingIn(dir string) func(node.Start) (io.Writer, error) {
	return func(s node.Start) (io.Writer, error) {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, err
		}
		return os.Create(filepath.Join(dir, fmt.Sprintf("%s-%d.jsonl", s.ID, s.Incarnation)))
	}
}

// A driver performs a program's I/O and runs its timer. The library calls it concurrently, from one
// goroutine per message.
type driver struct {
	Env
	spec      node.Spec
	args      []string
	library   *maelstrom.Node
	stdout    *lineWriter
	startTime time.Time
	failed    chan error // buffers the first failure
	open      func(dir string) (engine, error)
	writer    sync.WaitGroup

	mu      sync.Mutex   // guards the fields below
	program node.Program // nil before init and after close
	wake    *time.Timer  // nil before init
	disk    *disk        // nil without MAELSTROM_NODE_DIR; set once, by init
	records [][]byte     // the next batch for the disk
	writing bool         // writeRecords is running, or has failed
}

func newDriver(spec node.Spec, args []string, env Env) *driver {
	d := &driver{
		Env:       env,
		spec:      spec,
		args:      args,
		library:   maelstrom.NewNode(),
		stdout:    &lineWriter{to: env.Stdout},
		startTime: env.Now(),
		failed:    make(chan error, 1),
		open:      openLog,
	}
	d.library.Stdin = newInputFilter(env.Stdin, slices.Concat(spec.Requests, []string{"init"}), d.receive)
	d.library.Stdout = d.stdout
	d.library.Handle("init", d.init)
	for _, request := range spec.Requests {
		d.library.Handle(request, func(m maelstrom.Message) error {
			d.receive(m.Src, m.Body)
			return nil
		})
	}
	return d
}

func (d *driver) run() error {
	done := make(chan error, 1)
	go func() { done <- d.library.Run() }()
	var err error
	select {
	case err = <-done:
	case err = <-d.failed:
	}
	return errors.Join(err, d.close())
}

// init starts the program. The library sends the reply after init returns.
func (d *driver) init(m maelstrom.Message) error {
	var body maelstrom.InitMessageBody
	if err := json.Unmarshal(m.Body, &body); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wake != nil {
		return errors.New("the node is already initialized")
	}
	// The timer has no input to deliver, so it passes an empty function, and d.input only calls
	// step. The hour is a placeholder, which step replaces with the program's wake-up time.
	d.wake = time.AfterFunc(time.Hour, func() { d.input(func(time.Duration) {}) })
	err := d.start(node.Start{ID: body.NodeID, Nodes: body.NodeIDs, Args: d.args, Rand: d.Rand,
		Incarnation: uint64(max(1, d.Now().UnixMicro()))})
	if err != nil {
		fmt.Fprintln(d.Stderr, err)
	}
	return err
}

func (d *driver) start(s node.Start) error {
	if dir := d.Getenv("MAELSTROM_NODE_DIR"); dir != "" {
		log, err := d.open(dir)
		if err != nil {
			return err
		}
		d.disk = &disk{log: log}
		s.Disk, err = d.disk.startIncarnation(s.Incarnation)
		if err != nil {
			return fmt.Errorf("stdio: cannot load the records in %s: %w", dir, err)
		}
		s.Incarnation, s.Durable = d.disk.incarnation, true
	}
	program, err := d.spec.New(s)
	if err != nil {
		return err
	}
	d.program = program
	d.step()
	return nil
}

// receive passes a message to the program. A message that arrives before init is dropped, as if the
// process had not started yet.
func (d *driver) receive(src string, body json.RawMessage) {
	d.input(func(now time.Duration) { d.program.Receive(now, src, body) })
}

// input calls the given function to pass an input to the program, and then calls step. It does
// nothing if the program is not running.
func (d *driver) input(deliver func(now time.Duration)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.program != nil {
		deliver(d.now())
		d.step()
	}
}

func (d *driver) now() time.Duration { return d.Now().Sub(d.startTime) }

// step sends the program's messages, queues its records, and resets the timer. The caller must hold
// d.mu.
func (d *driver) step() {
	out := d.program.Ready(d.now())
	for _, m := range out.Send {
		if err := d.library.Send(m.To, m.Body); err != nil {
			d.fail(fmt.Errorf("stdio: cannot send to %s: %w", m.To, err))
		}
	}
	for _, line := range out.Print {
		if err := d.stdout.print(line); err != nil {
			d.fail(fmt.Errorf("stdio: cannot write to stdout: %w", err))
		}
	}
	d.records = append(d.records, out.Write...)
	if len(d.records) > 0 && !d.writing {
		d.writing = true
		d.writer.Go(d.writeRecords)
	}
	if wake := d.program.Wake(); wake >= 0 {
		d.wake.Reset(max(0, wake-d.now()))
	}
	if out.Exit {
		d.fail(ErrExited)
	}
}

// writeRecords writes the queued records until none are left. Records that arrive during a write
// share the next slot.
func (d *driver) writeRecords() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.records) > 0 {
		batch := d.records
		d.records = nil
		d.mu.Unlock()
		err := d.disk.append(batch)
		d.mu.Lock()
		if err != nil {
			d.fail(fmt.Errorf("stdio: cannot write to disk: %w", err))
			return // d.writing stays true, which prevents further writes
		}
		if d.program != nil {
			d.program.Persisted(d.now(), len(batch))
			d.step()
		}
	}
	d.writing = false
}

// fail makes Run return err, unless an earlier failure is pending.
func (d *driver) fail(err error) {
	select {
	case d.failed <- err:
	default:
	}
}

// close stops the program, waits until its records are written, and closes the disk.
func (d *driver) close() error {
	d.mu.Lock()
	if d.wake != nil {
		d.wake.Stop()
	}
	d.program = nil
	disk := d.disk
	d.mu.Unlock()
	d.writer.Wait()
	if disk == nil {
		return nil
	}
	return disk.log.Close()
}
