package csvtable_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/csvtable"
)

func TestNew(t *testing.T) {
	// Every text contains the same table. The constant want lists the header in brackets, and then
	// each row's number and its values in brackets. The second row ends with two empty values.
	const want = "[이름 가격 메모] 1 [의자 1,000 한 개] 2 [책상  ] "
	for name, text := range map[string]string{
		"plain":               "이름,가격,메모\n의자,\"1,000\",한 개\n책상,,\n",
		"semicolons":          "이름;가격;메모\r\n의자;1,000;한 개\r\n책상;;\r\n",
		"Excel":               "sep=;\n이름;가격;메모\n의자;1,000;한 개\n책상\n",
		"tabs":                "이름\t가격 \t메모\n의자\t1,000\t한 개\n책상\t\t\n",
		"Mac":                 "이름,가격,메모\r의자,\"1,000\",한 개\r책상,,\r",
		"a title with quotes": "\"새\" 물건, 27\" 화면\n이름,가격,메모\n의자,\"1,000\",한 개\n책상,,\n",
		"all in quotes": "\"이름\";\"가격\";\"메모\"\n" +
			"\"의자\";\"1,000\";\"한 개\"\n\"책상\";\"\";\"\"\n",
		"concatenated": "이름,가격,메모\n의자,\"1,000\",한 개\n\ufeff이름,가격,메모\n책상,,\n",
		"titles":       "중고 물건, 2026년\n,,\n\n이름,가격,메모\n의자,\"1,000\",한 개\n,,\n책상,,\n",
	} {
		r, err := csvtable.New(strings.NewReader(text))
		if err != nil {
			t.Errorf("%s: New returned %v, want no error", name, err)
			continue
		}
		got, rows := fmt.Sprint(r.Header, " "), 0
		for {
			values, _, err := r.Next()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			rows++
			got += fmt.Sprint(rows, " ", values, " ")
		}
		if got != want {
			t.Errorf("%s: read %s, want %s", name, got, want)
		}
	}
	// Each of these texts maps to the header that New must find in it.
	for text, want := range map[string][]string{
		",이름,가격\n0,의자,1000\n1,책상,2000\n":      {"", "이름", "가격"}, // pandas writes an unnamed index column
		"이름,가격,\n의자,1000,\n책상,2000,\n":        {"이름", "가격", ""},
		"이름,\"메\n모\"\r의자,\r":                  {"이름", "메\n모"}, // CR line endings, and a cell with two lines
		"재고 목록,,\n이름,가격,메모\n의자,,\n책상,2000,\n": {"이름", "가격", "메모"},
	} {
		if r, err := csvtable.New(strings.NewReader(text)); err != nil || !slices.Equal(r.Header, want) {
			t.Errorf("New(%q) = %+v, %v; want the header %q", text, r, err, want)
		}
	}
	for _, text := range []string{"", "\n\n", "한 줄", "한 줄\n두 줄\n"} {
		if r, err := csvtable.New(strings.NewReader(text)); !errors.Is(err, csvtable.ErrNotCSV) {
			t.Errorf("New(%q) = %v, %v; want ErrNotCSV", text, r, err)
		}
	}
}

func TestRowsWithMissingOrExtraCells(t *testing.T) {
	// Each text maps to its expected header and rows. Spaces separate the rows, and | separates the
	// cells. "!2" means that Next returns ErrExtraCells for line 2.
	for text, want := range map[string]string{
		"a,b\nx,1,200\ny,2\nz,3\n":                 "a|b !2 y|2 z|3",
		"a,b\nx,1,200\n":                           "a|b !2",
		"a,b,\nx,1,200\ny,2,\n":                    "a|b| !2 y|2|",
		"a,b\nx,y\n,,z\nx,y\n":                     "a|b x|y !3 x|y",
		"a,b\nx,y, \nz,w,\n":                       "a|b x|y z|w",
		"a,b,c\nx,1\ny,2\n":                        "a|b|c x|1| y|2|",
		"Shop, Main St, 2026\na,b\nx,1\ny,2\n":     "a|b x|1 y|2",
		"a,b\r\r\nx,\"y, z\"\r\r\n\r\r\nv,w\r\r\n": "a|b x|y, z v|w",
	} {
		r, err := csvtable.New(strings.NewReader(text))
		if err != nil {
			t.Fatalf("New(%q): %v", text, err)
		}
		got := strings.Join(r.Header, "|")
		for err != io.EOF {
			var values []string
			var line int
			values, line, err = r.Next()
			if errors.Is(err, csvtable.ErrExtraCells) {
				got += fmt.Sprint(" !", line)
			} else if err == nil {
				got += " " + strings.Join(values, "|")
			}
		}
		if got != want {
			t.Errorf("reading %q gives %q, want %q", text, got, want)
		}
	}
}

// A border in WKT can be longer than the sample from which the layout is detected.
func TestFirstRowLongerThanSample(t *testing.T) {
	long := strings.Repeat("127 37,", 200_000)
	r, err := csvtable.New(strings.NewReader("code,name,WKT\n1,a,\"" + long + "\"\n"))
	if err != nil {
		t.Fatal(err)
	}
	if values, _, err := r.Next(); err != nil || !slices.Equal(values, []string{"1", "a", long}) {
		t.Errorf("Next() = %.20q, %v; want the three cells", values, err)
	}
}

func TestStrayQuoteInHeaderIsReported(t *testing.T) {
	for _, header := range []string{`27" size,b,c`, `a,"new" b,c`, `a,b,c"`} {
		_, err := csvtable.New(strings.NewReader("A title\n" + header + "\nx,y,z\nu,v,w\n"))
		if !errors.Is(err, csvtable.ErrStrayQuote) || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("New with the header %s = %v, want ErrStrayQuote for line 2", header, err)
		}
	}
}

// A stray quote never changes a value, and never hides another row.
func TestStrayQuotes(t *testing.T) {
	// Each text follows the header a,b. It maps to its rows, each after its line number. "!" stands
	// for ErrStrayQuote, and any other error is shown up to its colon.
	for text, want := range map[string]string{
		`"27"" wheel",1`:                  `2[27" wheel 1] `,
		"27\" wheel,1\nb,\"2\"\n":         "2! 3[b 2] ",
		"\"new\" bike,1\nb,2\n":           "2! 3[b 2] ",
		"\"x\ny\",1\nb,\"new\" bike\nc,3": "2[x\ny 1] 4! 5[c 3] ",
		"a,1\n\"never closed,1\nb,2\nc,3": "2[a 1] lines 3 to 5",
		"\"never closed,1\nb,\"2\"\nc,3":  "lines 2 to 3",
	} {
		r, err := csvtable.New(strings.NewReader("a,b\n" + text))
		if err != nil {
			t.Fatalf("New with the rows %q: %v", text, err)
		}
		got := ""
		for {
			values, line, err := r.Next()
			if errors.Is(err, csvtable.ErrStrayQuote) {
				got += fmt.Sprint(line, "! ")
				continue
			}
			if err != nil {
				location, _, _ := strings.Cut(err.Error(), ":")
				got += strings.TrimSuffix(location, "EOF")
				break
			}
			got += fmt.Sprintf("%d%s ", line, values)
		}
		if got != want {
			t.Errorf("reading %q gives %q, want %q", text, got, want)
		}
	}
}
