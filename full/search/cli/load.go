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
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/charset"
	"dongne/full/internal/serve"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
	"dongne/full/search/convert"
)

const (
	// A batch is sent when it reaches batchBytes or batchLines. Its last line can take it past
	// batchBytes, but it still fits the gateway's limit of 1 MiB.
	batchBytes     = 512 << 10
	batchLines     = 5000
	maxCausesShown = 20 // for each file
)

// loader is one run of the command load.
type loader struct {
	*terminal.Command
	meter
	runID      string // makes the idempotency keys unique
	options    convert.Options
	parameters url.Values // the options that the server applies
	batches    int
	rejected   int64
	skipped    int64
}

// batch is the body of one bulk request.
type batch struct {
	text        []byte
	lineNumbers []int64 // the line number of each listing in its file
}

// addFlags defines a flag for each import option.
func (l *loader) addFlags(flags *flag.FlagSet) {
	flags.Var(&l.options.Encoding, "encoding", charset.FlagUsage)
	for _, option := range convert.AllOptions {
		flags.Func(option.Name, option.Help, func(value string) error {
			if option.Name != "columns" { // columns are mapped here; the server receives only JSON
				l.parameters.Set(option.Name, value)
			}
			return l.options.Set(option.Name, value)
		})
	}
}

func load(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	l := &loader{
		Command:    c,
		meter:      meter{start: c.Now(), lastShown: c.Now()},
		runID:      rand.Text(),
		options:    convert.Options{Zone: c.Now().Location(), Prefix: "-columns "},
		parameters: url.Values{},
	}
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	l.addFlags(flags)
	regions := flags.Bool("regions", false,
		"load a JSON file of regions instead of listings; it replaces all existing regions")
	files, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if len(files) == 0 || *regions && len(files) > 1 {
		return terminal.ExitFailed, errors.New(
			"load requires one or more files (exactly one with -regions); use - for standard input")
	}
	if err := l.checkFiles(files); err != nil {
		return terminal.ExitFailed, err
	}
	send := l.sendListings
	if *regions {
		send = l.sendRegions
	}
	for _, file := range files {
		err := l.open(file, func(name string, text *bufio.Reader) error { return send(ctx, name, text) })
		if err != nil {
			c.ClearProgress()
			return terminal.ExitFailed, l.describeFailure(err)
		}
	}
	c.ClearProgress()
	if *regions {
		return terminal.ExitOK, nil
	}
	return l.printSummary(), nil
}

// checkFiles fails if a file is missing or cannot be decoded. It also sets l.size to the total size
// of the files, for the progress meter.
func (l *loader) checkFiles(files []string) error {
	for _, file := range files {
		if file == "-" {
			continue
		}
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		l.size += info.Size()
		if info.Mode().IsRegular() { // a pipe can be read only once
			if err := l.open(file, l.checkEncoding); err != nil {
				return fmt.Errorf("%w\nNothing was stored", charset.Explain(err, charset.FlagOption))
			}
		}
	}
	l.bytesRead = 0 // do not count the bytes that were read for this check
	if slices.Contains(files, "-") {
		l.size = 0 // the size of standard input is unknown
	}
	return nil
}

// printSummary prints the totals of all files, and returns the exit code.
func (l *loader) printSummary() int {
	elapsed := max(l.Now().Sub(l.start), time.Millisecond)
	fmt.Fprintf(l.Stderr, "%s stored in %v, %s/s", units.Count(l.listingsStored, "listing"),
		elapsed.Round(10*time.Millisecond), units.Grouped(int64(float64(l.listingsStored)/elapsed.Seconds())))
	if l.skipped > 0 {
		fmt.Fprintf(l.Stderr, "; %s with only an extra image skipped", units.Count(l.skipped, "row"))
	}
	if l.rejected > 0 {
		fmt.Fprintf(l.Stderr, "; %s rejected\n", units.Count(l.rejected, "line"))
		return terminal.ExitIncomplete
	}
	fmt.Fprintln(l.Stderr)
	return terminal.ExitOK
}

// describeFailure extends an error with the number of listings that were already stored.
func (l *loader) describeFailure(err error) error {
	separator := "; "
	if _, ok := errors.AsType[*charset.Error](err); ok {
		separator = "\n" // the message can end with a command for the user to copy
	}
	return fmt.Errorf("%w%s%s stored so far. It is safe to load the same files again",
		charset.Explain(err, charset.FlagOption), separator, units.Count(l.listingsStored, "listing"))
}

// checkEncoding reads a file to its end, and fails if it cannot be decoded.
func (l *loader) checkEncoding(name string, text *bufio.Reader) error {
	err := convert.CheckFormat(text)
	if err == nil {
		_, err = io.Copy(io.Discard, charset.NewDecoder(text, l.options.Encoding))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// open calls read with a file's content, which it decompresses if necessary.
func (l *loader) open(file string, read func(name string, text *bufio.Reader) error) error {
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
	text, err := terminal.Decompress(terminal.CountingReader{Reader: source, Bytes: &l.bytesRead})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return read(name, text)
}

// sendRegions replaces the server's regions with a file's content.
func (l *loader) sendRegions(ctx context.Context, name string, text *bufio.Reader) error {
	body, err := io.ReadAll(charset.NewDecoder(text, l.options.Encoding))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return l.send(ctx, http.MethodPut, "/regions", body, header, nil)
}

// sendListings sends a file in batches. It waits for each response before it sends the next batch,
// so that the last line wins if a listing appears several times.
func (l *loader) sendListings(ctx context.Context, name string, text *bufio.Reader) error {
	lines, err := convert.Open(text, &l.options)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	var causes convert.Causes
	defer l.printCauses(name, &causes)
	defer l.printColumns(name, &lines.Summary)
	var b batch
	for {
		line, err := lines.Next()
		ended := err == io.EOF
		switch {
		case ended:
		case err != nil:
			return fmt.Errorf("%s: %w", name, err)
		case line.Skipped:
			l.skipped++
		case line.Err != nil:
			l.rejected++
			causes.Add(convert.Cause{Reason: serve.Detail(line.Err), Count: 1, Lines: []int64{line.Number}})
		default:
			b.text = append(append(b.text, l.options.ResolveDate(line.JSON)...), '\n')
			b.lineNumbers = append(b.lineNumbers, line.Number)
		}
		batchEnds := ended || len(b.lineNumbers) == batchLines || len(b.text) >= batchBytes
		if batchEnds && len(b.lineNumbers) > 0 {
			if err := l.sendBatch(ctx, &b, &causes); err != nil {
				return err
			}
			b = batch{text: make([]byte, 0, cap(b.text))} // net/http may still read the old buffer
		}
		if ended {
			return nil
		}
	}
}

// printColumns prints which columns of a file became attributes and fields, and any warning.
func (l *loader) printColumns(file string, s *convert.Summary) {
	printLine := func(label string, items ...string) {
		if text := strings.Join(items, ", "); text != "" {
			l.ClearProgress()
			fmt.Fprintf(l.Stderr, "%s: %s: %s\n", file, label, terminal.EscapeControls(text, ""))
		}
	}
	printLine("columns used as attributes", s.Columns...)
	printLine("columns stored in fields", s.Fields...)
	printLine("warning", s.Warning(&l.options))
}

// printCauses prints why lines of a file were rejected, once for each reason.
func (l *loader) printCauses(file string, causes *convert.Causes) {
	causes.Sort()
	if len(causes.All) > 0 {
		l.ClearProgress()
	}
	for _, c := range causes.All[:min(len(causes.All), maxCausesShown)] {
		fmt.Fprintf(l.Stderr, "%s:%d: %s", file, c.Lines[0], terminal.EscapeControls(c.Reason, ""))
		if c.Count > 1 {
			more := ""
			if c.Count > int64(len(c.Lines)) {
				more = ", …"
			}
			numbers := strings.Trim(strings.ReplaceAll(fmt.Sprint(c.Lines), " ", ", "), "[]")
			fmt.Fprintf(l.Stderr, " (%s lines like this: %s%s)", units.Grouped(c.Count), numbers, more)
		}
		fmt.Fprintln(l.Stderr)
	}
}

// sendBatch sends one bulk request, and adds its rejected lines to causes.
func (l *loader) sendBatch(ctx context.Context, b *batch, causes *convert.Causes) error {
	var response struct {
		Accepted int64
		Total    int64 `json:"rejected_total"`
		Causes   []convert.Cause
	}
	l.batches++
	key := fmt.Sprintf("cli:%s:%d", l.runID, l.batches)
	header := http.Header{"Content-Type": {"application/x-ndjson"}, "Idempotency-Key": {key}}
	target := url.URL{Path: "/documents:bulk", RawQuery: l.parameters.Encode()}
	if err := l.send(ctx, http.MethodPost, target.String(), b.text, header, &response); err != nil {
		return err
	}
	for _, c := range response.Causes {
		for i, line := range c.Lines {
			// Convert the line number in the batch to the line number in the file.
			c.Lines[i] = b.lineNumbers[min(max(line, 1), int64(len(b.lineNumbers)))-1]
		}
		causes.Add(c)
	}
	l.listingsStored += response.Accepted
	l.rejected += response.Total
	l.show(l.Command)
	return nil
}

// send sends a request, and retries it after temporary failures.
func (l *loader) send(ctx context.Context, method, path string, body []byte,
	header http.Header, response any) error {
	return l.Retry(ctx, func() error { return l.Call(ctx, method, path, body, header, response) })
}
