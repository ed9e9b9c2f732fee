package charset

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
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
	// Skip the second decoding if the text has a zero byte after its first two bytes. Such a text
	// might be UTF-16, whose detection needs more than one byte at a time.
	if err == nil && strings.IndexByte(text[min(len(text), 2):], 0) < 0 {
		byteByByte, err := io.ReadAll(NewDecoder(iotest.OneByteReader(strings.NewReader(text)), declared))
		if string(byteByByte) != string(got) || err != nil {
			t.Errorf("decoding %.80q byte by byte = %.80q, %v; want %.80q", text, byteByByte, err, got)
		}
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
			cp949: string(cp949Bytes), utf8Encoding: want, utf16BE: toUTF16(want, binary.BigEndian),
		} {
			got, err := io.ReadAll(NewDecoder(iotest.OneByteReader(strings.NewReader(encoded)), e))
			if string(got) != want || err != nil {
				t.Fatalf("decoding %q as %v = %q, %v; want %q", encoded, e, got, err, want)
			}
		}
	}
}

func TestReaderDecodes(t *testing.T) {
	// In the names of the cases, a "mark" is a byte order mark, and the "default label" is
	// ISO-8859-1, which software declares without looking at the text.
	ascii := strings.Repeat("a line\n", windowBytes/5)
	le, be := binary.LittleEndian, binary.BigEndian
	for _, test := range []struct {
		name, text string
		declared   Encoding
		want       string
	}{
		{"empty", "", Encoding{}, ""},
		{"UTF-8", korean, Encoding{}, korean},
		{"UTF-8 with a mark", "\ufeffé", encodingNamed(t, "cp1251"), "é"},
		{"CP949", koreanCP949, Encoding{}, korean},
		{"CP949 after much ASCII", ascii + koreanCP949, Encoding{}, ascii + korean},
		{"CP949 that is clear only later", "\xc2\xfb" + ascii + koreanCP949, Encoding{}, "찰" + ascii + korean},
		{"UTF-16LE", toUTF16("\ufeff😀"+korean, le), Encoding{}, "😀" + korean},
		{"UTF-16BE", toUTF16("\ufeff"+korean, be), encodingNamed(t, "utf-16le"), korean},
		{"UTF-16LE without a mark", toUTF16("가"+korean, le), Encoding{}, "가" + korean},
		{"UTF-16BE without a mark", toUTF16(korean, be), Encoding{}, korean},
		{"Cyrillic UTF-16 without a mark", toUTF16("имя;цена\n", le), Encoding{}, "имя;цена\n"},
		{"declared UTF-16", toUTF16("渋谷区", le), encodingNamed(t, "UTF-16"), "渋谷区"},
		{"declared windows-1252", fridge1252 + "\x80", encodingNamed(t, "latin1"), "Kühlschrank€"},
		{"declared windows-1251", arbat1251, Label("ANSI 1251"), "Арбат "},
		{"declared CP949 that is valid UTF-8", chickenCP949, Label("euc-kr"), "치킨"},
		{"default label on Latin-1", fridge1252, Label("ISO-8859-1"), "Kühlschrank"},
		{"default label on UTF-8", "Kühlschrank", Label("ISO-8859-1"), "Kühlschrank"},
		{"default label on CP949", koreanCP949, Label("ISO-8859-1"), korean},
		{"UTF-8 label on CP949", koreanCP949, Label("UTF-8"), korean},
		{"wrong label on much UTF-8", "Красная площадь", Label("cp1251"), "Красная площадь"},
		{"impossible label on UTF-8", "새빛동", Label("cp949"), "새빛동"},
		{"UTF-16 label on ASCII", "a,b\n", Label("utf-16"), "a,b\n"},
		{"unsupported label on ASCII", "abc", Label("Shift_JIS"), "abc"},
		{"unknown label", korean, Label("binary"), korean},
	} {
		if got, err := readAll(t, test.text, test.declared); got != test.want || err != nil {
			t.Errorf("%s: decoded text = %.80q, %v; want %.80q", test.name, got, err, test.want)
		}
	}
}

func TestReaderRejects(t *testing.T) {
	ascii := strings.Repeat("a line\n", 20_000)
	for _, test := range []struct {
		name, text string
		declared   Encoding
		want       string // a part of the error message
	}{
		{"windows-1252", "a\n" + fridge1252, Encoding{}, `line 2: unknown encoding: the text at "\xfchlschrank"`},
		{"a last letter", "a\nCaf\xe9", Encoding{}, "line 2: unknown encoding"},
		{"lines that end with CR", "a\rb\r" + fridge1252, Encoding{}, "line 3: unknown encoding"},
		{"Shift JIS", bikeSJIS, Encoding{}, "iconv -f CP932 -t UTF-8"},
		{"GBK after much ASCII", ascii + errorGBK + ascii, Encoding{}, "line 20001: unknown encoding"},
		{"one GBK word, repeated", strings.Repeat("\xb1\xb1\xbe\xa9\n", 500), Encoding{},
			"line 1: unknown encoding"},
		{"default label on CP1251", arbat1251, Label("iso-8859-1"), "line 1: unknown encoding"},
		{"UTF-8 and a bad byte", "Zürich\nab\xff\n", Encoding{}, "line 2: unknown encoding"},
		{"UTF-8, then CP949", korean + ascii + koreanCP949, Encoding{}, "line 20002: the text at"},
		{"CP949, then a bad byte", koreanCP949 + ascii + "\xff", Encoding{},
			`line 20002: the text at "\xff" is not valid CP949`},
		{"declared UTF-8", koreanCP949, encodingNamed(t, "utf-8"), "is not valid UTF-8"},
		{"a UTF-8 mark on CP949", "\ufeff" + koreanCP949, Encoding{}, "is not valid UTF-8"},
		{"an undefined byte", "a\n\xe9\x81", encodingNamed(t, "cp1252"),
			`line 2: the text at "\x81" is not valid WINDOWS-1252`},
		{"an unpaired surrogate", "\xff\xfe\n\x00\x00\xd8a\x00", Encoding{}, "line 2: the text at"},
		{"half a unit", "a\x00b\x00c", Encoding{}, "is not valid UTF-16LE"},
		{"unsupported", "a\n" + errorGBK, Label("gb2312"),
			"line 2: the encoding GBK is not supported. Convert the file: iconv -f GBK"},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", Encoding{}, "iconv -f UTF-32 "},
		{"UTF-32 without a mark", "a\x00\x00\x00", Encoding{}, "iconv -f UTF-32LE "},
	} {
		got, err := readAll(t, test.text, test.declared)
		if _, ok := errors.AsType[*Error](err); !ok || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: decoded text = %.80q, %v; want an *Error that contains %s",
				test.name, got, err, test.want)
		}
	}
	source := io.MultiReader(strings.NewReader(koreanCP949), iotest.ErrReader(iotest.ErrTimeout))
	if _, err := io.ReadAll(NewDecoder(source, Encoding{})); err != iotest.ErrTimeout {
		t.Errorf("ReadAll returned %v, want the source's error", err)
	}
}

// Every text is valid CP949, and decodes to common Korean syllables. Only the first two really are
// Korean, and the Reader must reject the others.
func TestKoreanDetection(t *testing.T) {
	for text, want := range map[string]bool{
		"\xbc\xad\xbf\xef":         true,  // 서울
		"\xbb\xf5\xba\xfb\xb5\xbf": true,  // 새빛동
		"\xb1\xb1\xbe\xa9":         false, // 北京 in GBK
		"\xb3\xc9\xb6\xbc":         false, // 成都 in GBK
		"\xc5\xec\xb5\xfe":         false, // 東京 in EUC-JP
		"\xb0\xaa\xb6\xaf":         false, // 高雄 in Big5
		"\xc1\xc0\xc7\xc0":         false, // БАЗА in CP1251
	} {
		if got, err := readAll(t, text, Encoding{}); (err == nil) != want {
			t.Errorf("decoding %q = %q, %v; want it accepted as Korean: %v", text, got, err, want)
		}
	}
}

// TestLongKorean checks that a text with a clearly Korean start is accepted, even if many rare
// characters follow. Here, the entire table of KS X 1001 follows.
func TestLongKorean(t *testing.T) {
	var text []byte
	for _, c := range "역삼동에서 자전거와 의자를 팝니다. 직거래만 가능합니다" + ksx1001 {
		if lead, trail, ok := encodeCP949(c); ok {
			text = append(text, byte(lead), byte(trail))
		}
	}
	if _, err := readAll(t, string(text), Encoding{}); err != nil {
		t.Error(err)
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
		"":          "unknown encoding",
	} {
		if err := new(Encoding).Set(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Set(%q) = %v, want an error that contains %s", name, err, want)
		}
	}
}

func TestConvertUTF16(t *testing.T) {
	for input, want := range map[string]string{
		// Text that is not UTF-16 stays unchanged.
		"": "", "{": "{", "{}": "{}", "한": "한", "ab\x00": "ab\x00",
		// A byte order mark is converted, not removed.
		"\xff\xfe": "\ufeff", "\xfe\xff\x00a": "\ufeffa",
		// Without a mark, the zero byte shows the byte order.
		"a\x00": "a", "\x00a": "a",
		"a\x00\x3e\xd8\x55\xdd!\x00": "a🥕!",                        // a surrogate pair
		"a\x00\x3e\xd8!\x00\x55\xdd": "a\xed\xa0\xbe!\xed\xb5\x95", // two unpaired surrogates
		"a\x00\x3e\xd8":              "a\xed\xa0\xbe",              // half of a pair at the end
		"a\x00b":                     `a\x62`,                      // an odd byte at the end
	} {
		got, err := io.ReadAll(ConvertUTF16(bufio.NewReader(strings.NewReader(input)), Encoding{}))
		if string(got) != want || err != nil {
			t.Errorf("ConvertUTF16(%q) = %q, %v; want %q", input, got, err, want)
		}
	}
}

func TestDecodeLines(t *testing.T) {
	for _, test := range []struct {
		name, text  string
		declared    Encoding
		want        string
		firstKorean int // the number of the first line that is detected as CP949, or 0
	}{
		{"CP949", "a\n" + koreanCP949 + chickenCP949, Encoding{}, "a\n" + korean + "치킨", 2},
		{"mixed", "Köln Zürich\n" + korean + koreanCP949 + "21\xb0C\n", Encoding{},
			"Köln Zürich\n" + korean + korean + "21\xb0C\n", 3},
		{"GBK", errorGBK + "\n", Encoding{}, errorGBK + "\n", 0},
		{"a line that looks Korean among GBK", errorGBK + bikeSJIS + "\n\xbc\xad\xbf\xef\n",
			Encoding{}, errorGBK + bikeSJIS + "\n\xbc\xad\xbf\xef\n", 0},
		{"declared", arbat1251 + "\n\x98\xe0\n", Label("cp1251"), "Арбат \n\x98\xe0\n", 0},
		{"declared, with lines in UTF-8", arbat1251 + "\nКрасная площадь\n", Label("cp1251"),
			"Арбат \nКрасная площадь\n", 0},
		{"default label", fridge1252 + "\nZürich", Label("iso-8859-1"), "Kühlschrank\nZürich", 0},
		{"default label on cut UTF-8", "Zürich \xc3\n", Label("iso-8859-1"), "Zürich \xc3\n", 0},
		{"unsupported", bikeSJIS, Label("sjis"), bikeSJIS, 0},
	} {
		got, first := DecodeLines([]byte(test.text), '\n', test.declared)
		if string(got) != test.want || first != test.firstKorean {
			t.Errorf("%s: DecodeLines = %q, %d; want %q, %d",
				test.name, got, first, test.want, test.firstKorean)
		}
	}
}
