// Package public generates any number of log lines from samples of real logs, such as those in
// logpai/loghub. It repeats the samples and changes only their numbers. [Read] loads the samples,
// and [Files.New] returns a source of lines.
package public

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/internal/disk"
)

// Files holds sample logs, with one file per program.
type Files []file

type file struct {
	program string
	lines   [][]byte // escaped for use in a JSON string
}

// Read reads the *.log files in dir. A file's name up to the first underscore is its program's
// name.
func Read(dir string) (Files, error) {
	names, err := disk.Glob(dir, "*.log")
	if err != nil || len(names) == 0 {
		return nil, fmt.Errorf("no *.log files in %q", dir)
	}
	var files Files
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		program, _, _ := strings.Cut(strings.ToLower(filepath.Base(name)), "_")
		f := file{program: strings.TrimSuffix(program, ".log")}
		for line := range bytes.Lines(data) {
			line = bytes.TrimSpace(line)
			if len(line) > 0 {
				f.lines = append(f.lines, escapeJSON(line))
			}
		}
		files = append(files, f)
	}
	return files, nil
}

// escapeJSON escapes text for use in a JSON string. It replaces control characters, such as tabs,
// with spaces.
func escapeJSON(text []byte) (out []byte) {
	for _, c := range bytes.ToValidUTF8(text, []byte("?")) {
		switch {
		case c == '"' || c == '\\':
			out = append(out, '\\', c)
		case c < ' ':
			out = append(out, ' ')
		default:
			out = append(out, c)
		}
	}
	return out
}

// A Source generates JSON lines with the fields time, service (a program's name) and msg (a line of
// that program's sample). It picks a random program for each line. When the Source reaches the end
// of a sample, it repeats the sample with different numbers.
type Source struct {
	files     Files
	random    *rand.Rand
	generated []int // number of lines generated from each file
	nextTime  time.Time
	spacing   time.Duration
}

// New returns a source of n lines that are spread over a day. The same seed and files give the same
// lines.
func (f Files) New(seed uint64, day time.Time, n int) *Source {
	return &Source{
		files:     f,
		random:    rand.New(rand.NewPCG(seed, 2)),
		generated: make([]int, len(f)),
		nextTime:  day,
		spacing:   24 * time.Hour / time.Duration(n),
	}
}

// Append appends the next line and its newline.
func (s *Source) Append(dst []byte) []byte {
	i := s.random.IntN(len(s.files))
	f, n := &s.files[i], s.generated[i]
	s.generated[i]++
	dst = s.nextTime.AppendFormat(append(dst, `{"time":"`...), "2006-01-02T15:04:05.000Z")
	s.nextTime = s.nextTime.Add(s.spacing)
	dst = append(append(append(dst, `","service":"`...), f.program...), `","msg":"`...)
	dst = renumber(dst, f.lines[n%len(f.lines)], uint64(n/len(f.lines)))
	return append(dst, "\"}\n"...)
}

// renumber appends text with each number replaced by another number of the same length. The pass
// argument is how many times the sample file has been read to its end. The replacement depends only
// on the original number and on pass. Pass 0 keeps the original numbers.
func renumber(dst, text []byte, pass uint64) []byte {
	for start := 0; start < len(text); {
		end := start
		// Find the end of a run of digits. The subtraction wraps around for bytes below '0'.
		for end < len(text) && text[end]-'0' < 10 {
			end++
		}
		if end == start || pass == 0 {
			dst = append(dst, text[start])
			start++
			continue
		}
		// Hash the pass and the number's digits, and then derive each new digit from the hash.
		hash := pass
		mix := func(c byte) {
			hash = (hash ^ uint64(c)) * 0x9e3779b97f4a7c15
			hash ^= hash >> 32
		}
		for _, c := range text[start:end] {
			mix(c)
		}
		for i := start; i < end; i++ {
			mix(0)
			digit := byte(hash % 10)
			if i == start && text[i] != '0' {
				digit = 1 + digit%9 // avoid a new leading zero
			}
			dst = append(dst, '0'+digit)
		}
		start = end
	}
	return dst
}
