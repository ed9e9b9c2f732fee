//go:build system

package charset

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"
)

// TestCodePagesMatchIconv compares each byte of each table with glibc's iconv.
func TestCodePagesMatchIconv(t *testing.T) {
	// glibc is expected to differ for these bytes. It has older versions of Apple's tables, and it
	// maps the Apple logo to a different character.
	differences := map[string]string{"macintosh": "\xc6\xf0", "mac-cyrillic": "\xff"}
	var input []byte
	for c := 0x80; c <= 0xff; c++ {
		input = append(input, byte(c), '\n')
	}
	for name, page := range codePages {
		iconv := exec.Command("iconv", "-c", "-f", name, "-t", "UTF-8") // -c omits undefined bytes
		iconv.Stdin = bytes.NewReader(input)
		output, err := iconv.Output()
		lines := strings.Split(string(output), "\n")
		// The output has one line for each of the 128 bytes, and Split adds an empty string after
		// the last line.
		if len(lines) != 129 || len(page) != 128 {
			t.Fatalf("%s has %d characters, and iconv returned %q, %v; want 128 characters and 128 lines",
				name, len(page), output, err)
		}
		for i, want := range lines[:128] {
			if want < "\u00a0" {
				want = "" // iconv decodes C1 control codes, but our tables treat them as undefined
			}
			c := byte(0x80 + i)
			got, _ := Encoding{name: name}.Decode(nil, []byte{c})
			wantDifferent := strings.IndexByte(differences[name], c) >= 0
			isDifferent := string(got) != want
			if isDifferent != wantDifferent {
				t.Errorf("%s: byte %#x decodes to %q, and iconv gives %q; want a difference: %v",
					name, c, got, want, wantDifferent)
			}
		}
	}
}

// Error messages suggest an iconv command for each unsupported encoding.
// TestIconvKnowsUnsupportedNames checks that iconv accepts the encoding names in those commands.
func TestIconvKnowsUnsupportedNames(t *testing.T) {
	for name := range aliases {
		if (Encoding{name: name}).IsSupported() {
			continue
		}
		iconv := exec.Command("iconv", "-f", strings.ToUpper(name), "-t", "UTF-8")
		if output, err := iconv.CombinedOutput(); err != nil {
			t.Errorf("iconv -f %s: %v: %s", name, err, output)
		}
	}
}
