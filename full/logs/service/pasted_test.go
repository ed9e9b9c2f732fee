package service

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// pastedLines returns log lines by file name. If the variable PUBLIC_LINES is set, it reads the
// *.log files in that directory, which can be a copy of logpai/loghub. Otherwise it generates
// similar lines.
func pastedLines(t *testing.T) map[string][]string {
	files := map[string][]string{}
	if dir := os.Getenv("PUBLIC_LINES"); dir != "" {
		names, err := filepath.Glob(filepath.Join(dir, "*.log"))
		if err != nil || len(names) == 0 {
			t.Fatalf("no lines in %s: %v", dir, err)
		}
		for _, name := range names {
			data, err := os.ReadFile(name)
			testcheck.NoError(t, err)
			for text := range strings.Lines(string(data)) {
				if text = strings.TrimRight(text, "\r\n"); text != "" {
					files[filepath.Base(name)] = append(files[filepath.Base(name)],
						strings.ToValidUTF8(text, "\uFFFD"))
				}
			}
		}
		return files
	}
	r := rand.New(rand.NewPCG(3, 1))
	for i := range 300 {
		// The lines imitate logs of macOS, Apache and Windows in turn. n and m are arbitrary
		// numbers.
		n, m := r.IntN(9), r.IntN(40)
		files["made"] = append(files["made"], []string{
			fmt.Sprintf(
				"Jul %2d 09:0%d:55 host-10-105-%d kernel[%d]: IOSwitch<%d>(0x%x)::callback - route = 0x%d port=%d", n, n, m, n, n, m, n, m),
			fmt.Sprintf(
				"[Sun Dec 04 04:%02d:44 2005] [error] mod_jk child workerEnv in error state %d, rc=-%d", m, n, n),
			fmt.Sprintf(
				`10:0%d:00, Info  CBS  Loaded C:\Windows\winsxs\x86_%d\new.dll for "user %d" from /10.0.%d.%d:388%d?a=%d&b`, n, m, n, m, n, n, m),
		}[i%3])
	}
	return files
}

// TestPastedLikeGrep searches for random pieces of lines, as if a user had pasted them. Each piece
// starts and ends at a word boundary, and must match as many lines as with grep -ciFw.
func TestPastedLikeGrep(t *testing.T) {
	files := pastedLines(t)
	c := start(t)
	var body bytes.Buffer
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		for _, text := range files[name] {
			testcheck.NoError(t, json.NewEncoder(&body).Encode(map[string]string{"file": name, "said": text}))
		}
	}
	c.Post("/ingest", &body).Want(200)
	words := regexp.MustCompile(`[\pL\pN\pM_]+`)
	r := rand.New(rand.NewPCG(5, 1))
	count := 100
	if os.Getenv("PUBLIC_LINES") != "" {
		count = 2000
	}
	for range count {
		name := names[r.IntN(len(names))]
		lines := files[name]
		text := lines[r.IntN(len(lines))]
		wordRanges := words.FindAllStringIndex(text, -1)
		first := r.IntN(len(wordRanges))
		last := min(len(wordRanges)-1, first+r.IntN(6))
		piece := text[wordRanges[first][0]:wordRanges[last][1]]
		if got, want := linesWith(c, name, piece), grep(lines, piece); got != want {
			t.Errorf("%s: the search for %q found %d lines, want %d as with grep", name, piece, got, want)
		}
	}
}

// linesWith returns how many lines of the file contain piece, according to the service.
func linesWith(c servetest.Client, file, piece string) int {
	quote := func(text string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"` }
	reply := c.Get("/aggregate?limit=1&q=" + url.QueryEscape("file:="+quote(file)+" said:"+quote(piece)))
	return servetest.Decode[struct{ Total int }](reply.Want(200)).Total
}

// grep counts the lines that contain piece, like grep -ciFw.
func grep(lines []string, piece string) (n int) {
	piece = strings.Map(unicode.ToLower, piece)
	inWord := func(r rune) bool { return r == '_' || unicode.In(r, unicode.L, unicode.N, unicode.M) }
	for _, text := range lines {
		text = " " + strings.Map(unicode.ToLower, text) + " "
		for pos := strings.Index(text, piece); pos >= 0; {
			before, after := []rune(text[:pos]), []rune(text[pos+len(piece):])
			if !inWord(before[len(before)-1]) && !inWord(after[0]) {
				n++
				break
			}
			next := strings.Index(text[pos+1:], piece)
			if next < 0 {
				break
			}
			pos += 1 + next
		}
	}
	return n
}
