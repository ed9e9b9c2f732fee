package terminal

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Looks of a text on a terminal.
const (
	Red, Yellow, Blue, Faint, Bold = "\x1b[31m", "\x1b[33m", "\x1b[36m", "\x1b[2m", "\x1b[1m"

	plain = "\x1b[0m" // ends them
)

// Paint gives a text a look, if that is seen.
func (c *Command) Paint(look, text string) string {
	if !c.Colours || look == "" || text == "" {
		return text
	}
	return look + text + plain
}

// Harmless makes control characters visible but for those that keep lets pass: one in somebody's text must not command the terminal.
func Harmless(text, keep string) string {
	commands := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune(keep, r) }
	if strings.IndexFunc(text, commands) < 0 {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if commands(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// Grouped writes a number with commas.
func Grouped(n int64) string {
	text := strconv.FormatInt(n, 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Count formats a number and a noun: "1 listing", "1,200 listings".
func Count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Grouped(n) + " " + noun
}

// Clear takes the bar away, if there is one.
func (c *Command) Clear() {
	if c.Progress {
		fmt.Fprint(c.Stderr, "\r\x1b[K")
	}
}

const barWidth = 30

// Share says how much is done after a time and when the rest will be, around a text; with a bar, if that is seen.
func Share(part float64, after time.Duration, text string, bar bool) string {
	part = min(part, 1)
	left := time.Duration((1/part - 1) * float64(after)).Round(time.Second)
	text = fmt.Sprintf("%3.0f %%  %s, %v left", part*100, text, left)
	if full := int(part * barWidth); bar {
		text = strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + " " + text
	}
	return text
}

// Inflated reads gzip as what is in it, and everything else as it is.
func Inflated(r io.Reader) (*bufio.Reader, error) {
	text := bufio.NewReaderSize(r, 1<<16)
	if magic, _ := text.Peek(2); string(magic) != "\x1f\x8b" {
		return text, nil
	}
	z, err := gzip.NewReader(text)
	if err != nil {
		return nil, err
	}
	return bufio.NewReaderSize(z, 1<<16), nil
}

// Counted adds what is read to Bytes.
type Counted struct {
	io.Reader
	Bytes *int64
}

// Read implements io.Reader.
func (c Counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	*c.Bytes += int64(n)
	return n, err
}
