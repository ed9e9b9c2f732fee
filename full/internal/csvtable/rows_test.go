package csvtable

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
)

// readAllRows returns all rows of a text and their line numbers.
func readAllRows(t interface{ Fatal(...any) }, text io.Reader, separator byte) (rows [][]string, lines []int) {
	for r := newRowReader(text, separator); ; {
		row, line, err := r.read()
		if err == io.EOF {
			return rows, lines
		}
		if err != nil {
			t.Fatal(err)
		}
		rows, lines = append(rows, append([]string(nil), row...)), append(lines, line)
	}
}

// Valid CSV is read exactly as encoding/csv reads it.
func TestValidCSVMatchesEncodingCSV(t *testing.T) {
	cell := rapid.StringOfN(rapid.SampledFrom([]rune("a가 ,;\"\n\r")), 0, 8, -1)
	rapid.Check(t, func(t *rapid.T) {
		var text bytes.Buffer
		w := csv.NewWriter(&text)
		w.Comma = rapid.SampledFrom([]rune(",;")).Draw(t, "separator")
		w.UseCRLF = rapid.Bool().Draw(t, "CRLF")
		if err := w.WriteAll(rapid.SliceOf(rapid.SliceOfN(cell, 1, 4)).Draw(t, "rows")); err != nil {
			t.Fatal(err)
		}
		r := csv.NewReader(bytes.NewReader(text.Bytes()))
		r.Comma = w.Comma
		r.FieldsPerRecord = -1 // rows can have different lengths
		var want [][]string
		var wantLines []int
		for {
			row, err := r.Read()
			if err == io.EOF {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			line, _ := r.FieldPos(0)
			want, wantLines = append(want, row), append(wantLines, line)
		}
		got, lines := readAllRows(t, iotest.OneByteReader(&text), byte(w.Comma))
		if diff := cmp.Diff(want, got) + cmp.Diff(wantLines, lines); diff != "" {
			t.Fatalf("rows mismatch (-want +got):\n%s", diff)
		}
	})
}

// A missing or extra quote does not swallow the following rows.
func TestUnbalancedQuotesAffectOnlyTheirRow(t *testing.T) {
	// Each expected row is written as its line number, followed by its cells.
	for text, want := range map[string]string{
		"\"new\" bike,1\nb,2\nc,\"3\"\n":          `1["\"new\" bike" "1"] 2["b" "2"] 3["c" "3"] `,
		"a,\"new\" bike\nb,2\n":                   `1["a" "\"new\" bike"] 2["b" "2"] `,
		"\"new\" bike,\"a, b\"\n":                 `1["\"new\" bike" "a, b"] `,
		"\"a \"new\" bike\",1\nb,2\n":             `1["a \"new\" bike" "1"] 2["b" "2"] `,
		"27\" wheel,1\nb,\"2\"\n":                 `1["27\" wheel" "1"] 2["b" "2"] `,
		"\"never closed,1\nb,2\nc,3":              `1["\"never closed" "1"] 2["b" "2"] 3["c" "3"] `,
		"\"never closed,1\nb,\"2\"\nc,3":          `1["\"never closed" "1"] 2["b" "2"] 3["c" "3"] `,
		"\"never closed,1\n\"b\",2\n":             `1["\"never closed" "1"] 2["b" "2"] `,
		"\"two\r\nlines\" , \"\"\"x\"\"\"\r\nb\r": `1["two\nlines" " \"\"\"x\"\"\""] 3["b"] `,
		"\"\",\"\"\n\n\r\n\"\"":                   `1["" ""] 4[""] `,
	} {
		rows, lines := readAllRows(t, strings.NewReader(text), ',')
		got := ""
		for i, row := range rows {
			got += fmt.Sprintf("%d%q ", lines[i], row)
		}
		if got != want {
			t.Errorf("the rows of %q are %s, want %s", text, got, want)
		}
	}
}

// The reader must not scan a long line again for each cell or quote. The test does not measure
// time, but it would take a hundred times as long if the reader did.
func TestLongLineTakesLinearTime(t *testing.T) {
	times := testsize.Fewer(200_000)
	// Each key is repeated to form one line, and its value is the number of cells in that line.
	cellsByPart := map[string]int{`x,`: times + 1, `"x"y,`: times + 1, `""y,`: times + 1, `"x`: 1}
	for part, cells := range cellsByPart {
		rows, _ := readAllRows(t, strings.NewReader(strings.Repeat(part, times)+"\n"), ',')
		if len(rows) != 1 || len(rows[0]) != cells {
			t.Errorf("reading %s repeated %d times gives %d rows, want one row of %d cells",
				part, times, len(rows), cells)
		}
	}
}
