package terminal

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"
)

// These ANSI escape sequences set the style of text on a terminal.
const (
	Red, Yellow, Blue, Faint, Bold = "\x1b[31m", "\x1b[33m", "\x1b[36m", "\x1b[2m", "\x1b[1m"

	resetStyle = "\x1b[0m"
)

// Paint returns text in the given style, or unchanged if colors are off.
func (c *Command) Paint(style, text string) string {
	if !c.Colors || style == "" || text == "" {
		return text
	}
	return style + text + resetStyle
}

// EscapeControls replaces control characters with \uXXXX, except for those in keep. This prevents
// untrusted text from sending commands to the terminal.
func EscapeControls(text, keep string) string {
	needsEscape := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune(keep, r) }
	if strings.IndexFunc(text, needsEscape) < 0 {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if needsEscape(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// ClearProgress erases the progress bar, if there is one.
func (c *Command) ClearProgress() {
	if c.ShowProgress {
		fmt.Fprint(c.Stderr, "\r\x1b[K")
	}
}

const barWidth = 30

// FormatProgress returns a line that shows the percentage that is done, the given text, and the
// estimated remaining time. If showBar is set, the line starts with a progress bar.
func FormatProgress(fraction float64, elapsed time.Duration, text string, showBar bool) string {
	fraction = min(fraction, 1)
	remaining := time.Duration((1/fraction - 1) * float64(elapsed)).Round(time.Second)
	text = fmt.Sprintf("%3.0f %%  %s, %v left", fraction*100, text, remaining)
	if showBar {
		full := int(fraction * barWidth)
		text = strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + " " + text
	}
	return text
}

// Decompress returns a reader that decompresses r if it is gzip-compressed, and otherwise reads it
// unchanged.
func Decompress(r io.Reader) (*bufio.Reader, error) {
	buffered := bufio.NewReaderSize(r, 1<<16)
	if magic, _ := buffered.Peek(2); string(magic) != "\x1f\x8b" { // the magic number of gzip
		return buffered, nil
	}
	z, err := gzip.NewReader(buffered)
	if err != nil {
		return nil, err
	}
	return bufio.NewReaderSize(z, 1<<16), nil
}

// CountingReader adds the number of bytes that it reads to *Bytes.
type CountingReader struct {
	io.Reader
	Bytes *int64
}

// Read implements io.Reader.
func (c CountingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	*c.Bytes += int64(n)
	return n, err
}
