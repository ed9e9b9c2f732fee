package cli

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"dongne/internal/charset"
	"dongne/internal/terminal"
	"dongne/search/convert"
)

const (
	pieceBytes  = 512 << 10 // sent at once, or a line more: the gateway takes 1 MiB
	pieceLines  = 5000
	causesShown = 20 // of a file
)

// loading is one run of the command.
type loading struct {
	*terminal.Command
	meter
	run      string // no other has it
	columns  map[string]string
	encoding charset.Encoding
	pieces   int
	rejected int64
}

// piece is some lines of a file.
type piece struct {
	text    []byte
	numbers []int64 // of the file's lines on which they begin
}

func load(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	columns := flags.String("columns", "",
		"`mapping` from attributes to CSV columns, such as title=품목,region=매장; ignore=NAME skips a column")
	regions := flags.Bool("regions", false,
		"load a JSON file of regions instead of listings; it replaces all existing regions")
	var encoding charset.Encoding
	flags.Var(&encoding, "encoding", charset.FlagUsage)
	files, err := c.Parse(flags, args)
	if err != nil {
		return terminal.Failed, err
	}
	if len(files) == 0 || *regions && len(files) > 1 {
		return terminal.Failed, errors.New(
			"load requires one or more files (exactly one with -regions); use - for standard input")
	}
	l := &loading{Command: c, meter: meter{began: c.Now(), shown: c.Now()}, run: rand.Text(), encoding: encoding}
	if l.columns, err = convert.ParseColumns(*columns); err != nil {
		return terminal.Failed, fmt.Errorf("-columns: %w", err)
	}
	for _, file := range files {
		if file == "-" {
			continue
		}
		about, err := os.Stat(file)
		if err != nil {
			return terminal.Failed, err
		}
		l.size += about.Size()
		if about.Mode().IsRegular() { // a pipe can be read only once
			if err := l.open(file, l.checkEncoding); err != nil {
				return terminal.Failed, fmt.Errorf("%w\nNothing was stored", err)
			}
		}
	}
	l.read = 0
	if slices.Contains(files, "-") {
		l.size = 0
	}
	send := l.documentsOf
	if *regions {
		send = l.country
	}
	for _, file := range files {
		if err := l.open(file, func(name string, text *bufio.Reader) error { return send(ctx, name, text) }); err != nil {
			c.Clear()
			return terminal.Failed, l.failure(err)
		}
	}
	c.Clear()
	if *regions {
		return terminal.Good, nil
	}
	took := max(c.Now().Sub(l.began), time.Millisecond)
	fmt.Fprintf(c.Stderr, "%s stored in %v, %s/s", terminal.Count(l.documents, "listing"),
		took.Round(10*time.Millisecond), terminal.Grouped(int64(float64(l.documents)/took.Seconds())))
	if l.rejected > 0 {
		fmt.Fprintf(c.Stderr, "; %s rejected\n", terminal.Count(l.rejected, "line"))
		return terminal.Poor, nil
	}
	fmt.Fprintln(c.Stderr)
	return terminal.Good, nil
}

// failure adds to an error what was stored before it.
func (l *loading) failure(err error) error {
	separator := "; "
	if _, ok := errors.AsType[*charset.Error](err); ok {
		separator = "\n" // it ends with a command
	}
	return fmt.Errorf("%w%s%s stored so far. It is safe to load the same files again",
		err, separator, terminal.Count(l.documents, "listing"))
}

// checkEncoding reads a file to its end, and fails if it cannot be decoded.
func (l *loading) checkEncoding(name string, text *bufio.Reader) error {
	err := convert.CheckFormat(text)
	if err == nil {
		_, err = io.Copy(io.Discard, charset.NewDecoder(text, l.encoding))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// open reads a file; what is in it, if it is packed.
func (l *loading) open(file string, read func(name string, text *bufio.Reader) error) error {
	name, source := file, l.Stdin
	if file == "-" {
		name = "standard input"
	} else {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer f.Close()
		source = f
	}
	text, err := terminal.Inflated(terminal.Counted{Reader: source, Bytes: &l.read})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return read(name, text)
}

// country sends a file as it is.
func (l *loading) country(ctx context.Context, name string, text *bufio.Reader) error {
	all, err := io.ReadAll(charset.NewDecoder(text, l.encoding))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return l.send(ctx, http.MethodPut, "/regions", all, http.Header{"Content-Type": {"application/json"}}, nil)
}

// documentsOf sends a file piece by piece. Each waits for the one before: of two lines about one document the last must win.
func (l *loading) documentsOf(ctx context.Context, name string, text *bufio.Reader) error {
	lines, err := convert.Open(text, convert.Options{
		Columns: l.columns, Say: "-columns ", Zone: l.Now().Location(), Encoding: l.encoding,
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(lines.Fields) > 0 {
		fmt.Fprintf(l.Stderr, "%s: columns stored in fields: %s\n",
			name, terminal.Harmless(strings.Join(lines.Fields, ", "), ""))
	}
	var causes convert.Causes
	defer func() { l.tell(name, &causes) }()
	for p := (piece{}); ; {
		line, end := lines.Next()
		if end != nil && end != io.EOF {
			return fmt.Errorf("%s: %w", name, end)
		}
		if line.Err != nil {
			l.rejected++
			causes.Add(convert.Cause{Reason: line.Err.Error(), Count: 1, Lines: []int64{line.Number}})
		} else if end == nil {
			p.text, p.numbers = append(append(p.text, line.JSON...), '\n'), append(p.numbers, line.Number)
		}
		if len(p.numbers) > 0 && (end != nil || len(p.numbers) == pieceLines || len(p.text) >= pieceBytes) {
			if err := lines.CheckEncoding(); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if err := l.keep(ctx, &p, &causes); err != nil {
				return err
			}
			p = piece{text: make([]byte, 0, cap(p.text))} // the request before may still be read
		}
		if end != nil {
			return nil
		}
	}
}

// tell says why lines of a file were rejected, once for each reason.
func (l *loading) tell(file string, causes *convert.Causes) {
	causes.Sort()
	if len(causes.All) > 0 {
		l.Clear()
	}
	for _, c := range causes.All[:min(len(causes.All), causesShown)] {
		fmt.Fprintf(l.Stderr, "%s:%d: %s", file, c.Lines[0], terminal.Harmless(c.Reason, ""))
		if c.Count > 1 {
			more := ""
			if c.Count > int64(len(c.Lines)) {
				more = ", …"
			}
			fmt.Fprintf(l.Stderr, " (%s lines like this: %s%s)", terminal.Grouped(c.Count), strings.Trim(strings.ReplaceAll(fmt.Sprint(c.Lines), " ", ", "), "[]"), more)
		}
		fmt.Fprintln(l.Stderr)
	}
}

func (l *loading) keep(ctx context.Context, p *piece, causes *convert.Causes) error {
	var kept struct {
		Accepted int64
		Rejected []struct {
			Line   int64
			Reason string
		}
		Total  int64 `json:"rejected_total"`
		Causes []convert.Cause
	}
	l.pieces++
	key := fmt.Sprintf("cli:%s:%d", l.run, l.pieces)
	header := http.Header{"Content-Type": {"application/x-ndjson"}, "Idempotency-Key": {key}}
	if err := l.send(ctx, http.MethodPost, "/documents:bulk", p.text, header, &kept); err != nil {
		return err
	}
	if kept.Causes == nil { // of an older search
		for _, r := range kept.Rejected {
			kept.Causes = append(kept.Causes, convert.Cause{Reason: r.Reason, Count: 1, Lines: []int64{r.Line}})
		}
	}
	for _, c := range kept.Causes {
		for i, line := range c.Lines {
			c.Lines[i] = p.numbers[min(max(line, 1), int64(len(p.numbers)))-1]
		}
		causes.Add(c)
	}
	l.documents += kept.Accepted
	l.rejected += kept.Total
	l.show(l.Command)
	return nil
}

// send makes a request until it succeeds, or cannot.
func (l *loading) send(ctx context.Context, method, path string, body []byte, header http.Header, answer any) error {
	return l.Insist(ctx, func() error { return l.Ask(ctx, method, path, body, header, answer) })
}
