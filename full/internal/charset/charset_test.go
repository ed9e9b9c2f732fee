package charset

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// The expected hash was computed from the codes and characters in index-euc-kr.txt of the Encoding
// Standard (2024-09-18).
func TestCP949TableMatchesEncodingStandard(t *testing.T) {
	sum, known := sha256.New(), 0
	for code, c := range cp949Table {
		if c != 0 {
			known++
			fmt.Fprintln(sum, code, c)
		}
	}
	const wantHash = "a626ac20b444175a1ade7bec5dc0ed3b402b86c2023c07bc60baf4ffa103f2de"
	if got := fmt.Sprintf("%x", sum.Sum(nil)); known != 17048 || got != wantHash {
		t.Errorf("the table has %d codes and the hash %s, want 17048 and a626ac20…", known, got)
	}
}

// These are sample texts. Except for korean, they are in the encoding that ends their name, as
// iconv writes it.
const (
	korean       = "주문 17: 결제 실패\r\n"
	koreanCP949  = "\xc1\xd6\xb9\xae 17: \xb0\xe1\xc1\xa6 \xbd\xc7\xc6\xd0\r\n"
	chickenCP949 = "\xc4\xa1\xc5\xb2"         // 치킨, and also ġŲ in UTF-8
	fridge1252   = "K\xfchlschrank"           // Kühlschrank
	arbat1251    = "\xc0\xf0\xe1\xe0\xf2 "    // Арбат and a space
	errorGBK     = "\xb4\xed\xce\xf3"         // 错误
	bikeSJIS     = "\x8e\xa9\x93\x5d\x8e\xd4" // 自転車
)

func encodingNamed(t *testing.T, name string) (e Encoding) {
	t.Helper()
	if err := e.Set(name); err != nil {
		t.Fatal(err)
	}
	return e
}

func toUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

// readAll decodes a text twice, in one piece and byte by byte, and checks that the results agree.
// It returns the result of the first decoding.
func readAll(t *testing.T, text string, declared Encoding) (string, error) {
	t.Helper()
	got, err := io.ReadAll(NewDecoder(strings.NewReader(text), declared))
	byteByByte, otherErr := io.ReadAll(NewDecoder(iotest.OneByteReader(strings.NewReader(text)), declared))
	if string(byteByByte) != string(got) || (err == nil) != (otherErr == nil) {
		t.Errorf("decoding %.80q byte by byte = %.80q, %v; want %.80q, %v",
			text, byteByByte, otherErr, got, err)
	}
	return string(got), err
}

// TestRoundTrip checks that random texts are decoded correctly, even if each read returns only one
// byte and so splits characters.
func TestRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		text, cp949Bytes := []rune(korean), []byte(koreanCP949)
		for range random.IntN(400) {
			code := random.IntN(len(cp949Table))
			// Use an ASCII character for a third of the codes, and for the codes without a
			// character.
			if code%3 == 0 || cp949Table[code] == 0 {
				c := 1 + random.IntN(127)
				text, cp949Bytes = append(text, rune(c)), append(cp949Bytes, byte(c))
				continue
			}
			text = append(text, rune(cp949Table[code]))
			cp949Bytes = append(cp949Bytes, byte(code/trailCount+minLead), byte(code%trailCount+minTrail))
		}
		want := string(text)
		for e, encoded := range map[Encoding]string{
			cp949: string(cp949Bytes), UTF8: want, utf16BE: toUTF16(want, binary.BigEndian),
		} {
			got, err := io.ReadAll(NewDecoder(iotest.OneByteReader(strings.NewReader(encoded)), e))
			if string(got) != want || err != nil {
				t.Fatalf("decoding %q as %v = %q, %v; want %q", encoded, e, got, err, want)
			}
		}
	}
}

func TestReaderDecodes(t *testing.T) {
	// In the names of the cases, a "mark" is a byte order mark.
	ascii := strings.Repeat("a line\n", bufferBytes/5)
	le, be := binary.LittleEndian, binary.BigEndian
	for _, test := range []struct{ name, text, label, want string }{
		{"empty", "", "", ""},
		{"UTF-8", korean, "", korean},
		{"a UTF-8 mark overrides the label", "\ufeffé", "cp1251", "é"},
		{"a UTF-16 mark overrides the label", toUTF16("\ufeff"+korean, be), "utf-16le", korean},
		{"UTF-16LE", toUTF16("\ufeff😀"+korean, le), "", "😀" + korean},
		{"UTF-16 without a mark", toUTF16("渋谷区", le), "UTF-16", "渋谷区"},
		{"UTF-16BE without a mark", toUTF16(korean, be), "utf-16be", korean},
		{"CP949 after much ASCII", ascii + koreanCP949, "cp949", ascii + korean},
		{"a rare syllable", "\xba\xf8", "cp949", "빗"},
		{"CP949 that is also valid UTF-8", "\xc3\xa5" + chickenCP949, "euc-kr", "책치킨"},
		{"Latin-1", fridge1252 + "\x80", "ISO-8859-1", "Kühlschrank€"},
		{"windows-1251", arbat1251, "ANSI 1251", "Арбат "},
		{"text that looks misread is not changed", "ZÃ¼rich", "", "ZÃ¼rich"},
		{"a zero byte in a later line", "a\nb\x00", "", "a\nb\x00"},
		{"an unsupported label on ASCII", "abc", "Shift_JIS", "abc"},
		{"an unknown label", korean, "binary", korean},
	} {
		if got, err := readAll(t, test.text, Label(test.label)); got != test.want || err != nil {
			t.Errorf("%s: decoded text = %.80q, %v; want %.80q", test.name, got, err, test.want)
		}
	}
}

func TestReaderRejects(t *testing.T) {
	const (
		declare = ` is not valid UTF-8; declare its encoding, as in "-encoding cp949" for Korean text ` +
			`(or windows-1252 for Western European text)`
		redeclare = `; declare the right encoding with "-encoding NAME", such as utf-8, cp949, ` +
			`windows-1252, utf-16le or utf-16be`
		zeroByte = `line 1: the text has a zero byte, which is not valid in UTF-8 text; ` +
			`if it is UTF-16, add "-encoding utf-16le" (or utf-16be)`
		marked = `, which the file's byte order mark declares`
	)
	ascii := strings.Repeat("a line\n", 20_000)
	for _, test := range []struct{ text, label, want string }{
		{"\xc0\xc7\xc0\xda", "", `line 1: the text at "\xc0\xc7\xc0\xda"` + declare}, // 의자
		{"a\n" + fridge1252, "utf-8", `line 2: the text at "\xfchlschrank"` + declare},
		{"a\nCaf\xe9", "", `line 2: the text at "\xe9"` + declare},
		{"a\rb\r\xff\rc", "", `line 3: the text at "\xff"` + declare},
		{korean + ascii + "\xff\n", "", `line 20002: the text at "\xff"` + declare},
		{"의", "cp949", `line 1: the text at "\xec\x9d\x98" is not valid CP949` + redeclare},
		{"\xe9\x81", "cp1252", `line 1: the text at "\x81" is not valid WINDOWS-1252` + redeclare},
		{"a\x00c", "utf-16le", `line 1: the text at "c" is not valid UTF-16LE` + redeclare},
		{"\x00a\x00\n", "utf-16", `line 1: the text at "\x00" is not valid UTF-16` + redeclare},
		{"a\x00b\x00", "", zeroByte},
		{"\x00a\x00b", "", zeroByte},
		{toUTF16("имя\n", binary.LittleEndian), "", zeroByte},
		{"\ufeff\xb0", "cp949", `line 1: the text at "\xb0" is not valid UTF-8` + marked},
		{"\xff\xfe\n\x00\x00\xd8", "", `line 2: the text at "\x00\xd8" is not valid UTF-16LE` + marked},
		{"a\n" + errorGBK, "gb2312", "line 2: the encoding GBK is not supported; " +
			"convert the file: iconv -f GBK -t UTF-8 FILE > NEW_FILE"},
		{"\xff\xfe\x00\x00a\x00\x00\x00", "", "line 1: the encoding UTF-32 is not supported; " +
			"convert the file: iconv -f UTF-32 -t UTF-8 FILE > NEW_FILE"},
	} {
		_, err := readAll(t, test.text, Label(test.label))
		if got := fmt.Sprint(Explain(err, FlagOption)); got != test.want {
			t.Errorf("the error for %.80q as %q is\n%s, want\n%s", test.text, test.label, got, test.want)
		}
	}
	for _, text := range []string{"", korean, ascii} {
		source := io.MultiReader(strings.NewReader(text), iotest.ErrReader(iotest.ErrTimeout))
		if _, err := io.ReadAll(NewDecoder(source, Encoding{})); Explain(err, FlagOption) != iotest.ErrTimeout {
			t.Errorf("ReadAll after %d bytes returned %v, want the source's error", len(text), err)
		}
	}
}

func TestEncodingAliases(t *testing.T) {
	for want, spellings := range map[string][]string{
		"windows-1252": {"Windows-1252", "CP1252", "latin1", "ISO_8859-1", "1252"},
		"windows-1251": {"cp1251", "ANSI 1251", "win1251", "x-cp1251"},
		"iso-8859-5":   {"88595", "8859-5", "ISO 88595", "28595"},
		"iso-8859-15":  {"885915", "Latin-9"},
		"cp866":        {"OEM 866", "IBM866"},
		"cp949":        {"EUC-KR", "ks_c_5601-1987", "MS949", "x-windows-949"},
		"macintosh":    {"MacRoman"},
		"utf-8":        {"UTF8", "65001"},
	} {
		for _, name := range spellings {
			if got := encodingNamed(t, name).String(); got != want {
				t.Errorf("Set(%q) selects %s, want %s", name, got, want)
			}
		}
	}
	for name, want := range map[string]string{
		"Shift_JIS": "iconv -f CP932 -t UTF-8",
		"big5":      "iconv -f BIG5",
		"klingon":   "unknown encoding",
	} {
		if err := new(Encoding).Set(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Set(%q) = %v, want an error that contains %s", name, err, want)
		}
	}
}

func TestConvertUTF16(t *testing.T) {
	for input, want := range map[string]string{
		// Text that is not UTF-16 stays unchanged.
		"": "", "{": "{", "{}": "{}", "한": "한", "a\x00": "a\x00",
		// A byte order mark is converted, not removed.
		"\xff\xfe": "\ufeff", "\xfe\xff\x00a": "\ufeffa",
		"\xff\xfe\x3e\xd8\x55\xdd!\x00": "\ufeff🥕!",                        // a surrogate pair
		"\xff\xfe\x3e\xd8!\x00\x55\xdd": "\ufeff\xed\xa0\xbe!\xed\xb5\x95", // two unpaired surrogates
		"\xff\xfe\x3e\xd8":              "\ufeff\xed\xa0\xbe",              // half of a pair at the end
		"\xff\xfeb":                     "\ufeff" + `\x62`,                 // an odd byte at the end
	} {
		got, err := io.ReadAll(ConvertUTF16(bufio.NewReader(strings.NewReader(input)), Encoding{}))
		if string(got) != want || err != nil {
			t.Errorf("ConvertUTF16(%q) = %q, %v; want %q", input, got, err, want)
		}
	}
}

func TestDecodeLinesKeepsInvalidLines(t *testing.T) {
	for _, test := range []struct{ text, label, want string }{
		{koreanCP949, "", koreanCP949},
		{"a\n" + koreanCP949 + chickenCP949, "cp949", "a\n" + korean + "치킨"},
		{"\ufeff치킨\n" + chickenCP949, "cp949", "\ufeff치킨\n" + chickenCP949},
		{"\xe0\x98\n" + arbat1251, "cp1251", "\xe0\x98\nАрбат "},
		{bikeSJIS, "sjis", bikeSJIS},
	} {
		if got := DecodeLines([]byte(test.text), '\n', Label(test.label)); string(got) != test.want {
			t.Errorf("DecodeLines(%q, %q) = %q, want %q", test.text, test.label, got, test.want)
		}
	}
}
