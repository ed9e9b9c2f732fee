package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/charset"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
	"dongne/full/logs/format"
	"dongne/full/logs/ship"
)

// ingest is one run of the ingest command.
type ingest struct {
	*terminal.Command
	meter

	format, zone, layout string
	encoding             charset.Encoding
	labels               map[string]string // an empty value removes the label
	follow, resend       bool
	positionsDir         string
	hostname             string

	skipped    int64 // lines that an earlier run sent
	rejected   int64
	duplicates int64           // lines that the service already had
	untimed    int64           // lines without a timestamp
	warned     map[string]bool // the warnings already shown, keyed by input name and kind
}

func ingestFiles(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	in := &ingest{Command: c, meter: meter{startTime: time.Now()}, warned: map[string]bool{}}
	names, err := in.parseFlags(args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	files, streams, err := parseInputs(names, in.follow)
	if err != nil {
		return terminal.ExitFailed, err
	}
	in.sizeUnknown = len(streams) > 0
	if !in.follow {
		in.startProgress(c)
	}
	err = in.sendInputs(ctx, files, streams)
	in.stopProgress()
	if err != nil {
		return terminal.ExitFailed, err
	}
	return in.printSummary(), nil
}

// parseFlags validates the flags, and returns the other arguments.
func (in *ingest) parseFlags(args []string) ([]string, error) {
	in.hostname, _ = os.Hostname() // if the host name is unknown, the label is omitted
	in.labels = map[string]string{"host": in.hostname}
	flags := flag.NewFlagSet("ingest", flag.ContinueOnError)
	flags.StringVar(&in.format, "format", "auto",
		"format of lines that are not JSON: "+strings.Join(format.Names(), ", "))
	flags.StringVar(&in.zone, "time-zone", localZoneName(),
		"time zone of timestamps without an offset, such as Asia/Seoul; "+
			"if unset, this machine's time zone")
	flags.StringVar(&in.layout, "time-layout", "",
		"strftime `layout` of the timestamps, such as '%d/%m/%Y %H:%M:%S'; if unset, it is detected")
	flags.Var(&in.encoding, "encoding", charset.FlagUsage)
	flags.Func("label", "add a label to each line, as `name=value`; can be repeated, "+
		"and overrides file and host (an empty value removes them)", in.setLabel)
	flags.BoolVar(&in.follow, "f", false,
		"keep running and send new lines and new files, across log rotation and restarts")
	flags.BoolVar(&in.resend, "resend", false,
		"send the files from their start, even if they were sent before")
	flags.StringVar(&in.positionsDir, "positions", "",
		"`directory` that records how much of each file was sent; if unset, "+
			"dongne/ingest in the user's configuration directory")
	names, err := in.Parse(flags, args)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, errors.New("specify the files to ingest, or - for standard input")
	}
	_, err = in.newReader()
	return names, err
}

func (in *ingest) setLabel(text string) error {
	name, value, err := ship.ParseLabel(text)
	if err != nil {
		return err
	}
	in.labels[name] = value
	return nil
}

// localZoneName returns the name of this machine's time zone, or "UTC" if it is unknown.
func localZoneName() string {
	name := time.Local.String()
	if name == "Local" { // Go's name for the zone in /etc/localtime
		path, _ := os.Readlink("/etc/localtime")
		_, name, _ = strings.Cut(path, "zoneinfo/")
	}
	if _, err := format.New("", name); err != nil || name == "" || name == "Etc/UTC" {
		return "UTC"
	}
	return name
}

// newReader returns a reader that parses lines as the service will.
func (in *ingest) newReader() (*format.Reader, error) {
	reader, err := format.New(in.format, in.zone)
	if err != nil {
		return nil, err
	}
	return reader, reader.SetTimeLayout(in.layout)
}

// formatQuery returns the query string, including the question mark, that tells the service how to
// parse lines in the given format. It returns "" if all settings are the defaults. The result is
// part of the idempotency keys.
func (in *ingest) formatQuery(format string) string {
	query := url.Values{}
	if format != "auto" {
		query.Set("format", format)
	}
	if in.zone != "UTC" {
		query.Set("time_zone", in.zone)
	}
	if in.layout != "" {
		query.Set("time_layout", in.layout)
	}
	if len(query) == 0 {
		return ""
	}
	return "?" + query.Encode()
}

// labelQuery returns the query parameters that set the labels for the lines of a file. For standard
// input, path is empty.
func (in *ingest) labelQuery(path string) string {
	labels := map[string]string{"file": path}
	maps.Copy(labels, in.labels)
	query := url.Values{}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if labels[name] != "" {
			query.Add("label", name+"="+labels[name])
		}
	}
	return query.Encode()
}

// charsetParameter returns the suffix of Content-Type that declares an encoding, or "" for the zero
// value.
func charsetParameter(encoding charset.Encoding) string {
	if !encoding.IsDeclared() {
		return ""
	}
	return "; charset=" + encoding.String()
}

// newPosition returns the position at the start of a file. The position's ID is part of the
// idempotency keys. The ID is random if randomID or -resend is set. Otherwise, it depends only on
// the path, the labels and the machine, so that the service recognizes a repeated import even if
// the position was lost.
func (in *ingest) newPosition(path string, randomID bool) *position {
	host := cmp.Or(in.labels["host"], in.hostname)
	id := hashBytes([]byte(host + "\n" + path + "\n" + in.labelQuery(path)))
	if randomID || in.resend {
		id = rand.Text()
	}
	options := in.formatQuery(in.format) + charsetParameter(in.encoding)
	now := in.Now()
	return &position{File: path, ID: id, Line: 1, Options: options, Since: now, lastSeen: now}
}

// sendInputs sends the files and then the streams. With -f, it runs until ctx is canceled.
func (in *ingest) sendInputs(ctx context.Context, files *fileSet, streams []string) error {
	if !files.isEmpty() {
		if err := in.trackFiles(ctx, files); err != nil {
			return err
		}
	}
	for _, name := range streams {
		if err := in.sendStream(ctx, name); err != nil {
			return fmt.Errorf("cannot send %q: %w; %s ingested so far",
				name, err, formatLineCount(in.lines.Load()))
		}
	}
	return nil
}

// sendStream sends standard input or a pipe. A stream cannot be read again, so no position is
// saved.
func (in *ingest) sendStream(ctx context.Context, name string) error {
	source, label := in.Stdin, ""
	if name != "-" {
		pipe, err := os.Open(name)
		if err != nil {
			return err
		}
		defer pipe.Close()
		source, label = pipe, printablePath(name)
	}
	text := &streamContent{declared: in.encoding}
	if err := text.start(source); err != nil {
		return err
	}
	u := upload{ingest: in, name: label, text: text, flush: flushAll}
	u.position = in.newPosition(label, name == "-")
	if name == "-" {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		text.reader = newLiveReader(ctx, text.reader)
		u.name = "standard input"
	}
	return u.run(ctx)
}

// printSummary prints the totals, and returns the exit code.
func (in *ingest) printSummary() int {
	elapsed := time.Since(in.startTime).Round(10 * time.Millisecond)
	summary := fmt.Sprintf("%s ingested in %v", formatLineCount(in.lines.Load()), elapsed)
	if in.duplicates > 0 {
		summary += fmt.Sprintf(", %s of which were already stored", units.Grouped(in.duplicates))
	}
	if in.untimed > 0 {
		summary += fmt.Sprintf("; %s without a timestamp, indexed by arrival time",
			units.Grouped(in.untimed))
	}
	if in.rejected > 0 {
		summary += fmt.Sprintf("; %s rejected", units.Grouped(in.rejected))
	}
	in.printf("%s", summary)
	if in.skipped > 0 && !in.follow {
		in.printf("Skipped %s that an earlier run sent. To send them again, use -resend.",
			formatLineCount(in.skipped))
	}
	if in.rejected > 0 {
		return terminal.ExitIncomplete
	}
	return terminal.ExitOK
}

// printf prints a line on standard error, in place of the progress bar.
func (in *ingest) printf(format string, args ...any) {
	in.ClearProgress()
	fmt.Fprintln(in.Stderr, terminal.EscapeControls(fmt.Sprintf(format, args...), ""))
}
