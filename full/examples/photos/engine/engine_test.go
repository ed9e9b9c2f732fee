package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"dongne/full/examples/photos/picture"
)

// thumbnail is the size and quality to which these tests convert photos.
var thumbnail = Options{Width: 48, Height: 48, Quality: 90}

// quadrants returns an image whose quarters are red, green, blue and white, like all images in
// testdata.
func quadrants(width, height int) image.Image {
	m := image.NewRGBA(image.Rect(0, 0, width, height))
	colors := []color.Color{
		color.RGBA{255, 0, 0, 255}, color.RGBA{0, 255, 0, 255}, color.RGBA{0, 0, 255, 255}, color.White,
	}
	for y := range height {
		for x := range width {
			column, row := x*2/width, y*2/height
			m.Set(x, y, colors[2*row+column])
		}
	}
	return m
}

// describeJPEG returns a JPEG's size and the colors of its four quarters, such as "96×64 RGBW". The
// quarters are in the order top left, top right, bottom left and bottom right. R, G, B and W stand
// for red, green, blue and white, a dot for a dark quarter, and ? for any other color.
func describeJPEG(t *testing.T, photo []byte) string {
	t.Helper()
	m, err := jpeg.Decode(bytes.NewReader(photo))
	if err != nil {
		t.Fatal(err)
	}
	w, h := m.Bounds().Dx(), m.Bounds().Dy()
	text := fmt.Sprintf("%d×%d ", w, h)
	for _, at := range []image.Point{
		{w / 4, h / 4}, {w * 3 / 4, h / 4}, {w / 4, h * 3 / 4}, {w * 3 / 4, h * 3 / 4},
	} {
		r, g, b, _ := m.At(at.X, at.Y).RGBA()
		// Bits 0, 1 and 2 of bright are set if red, green and blue are bright. The resulting number
		// is the index of the color's letter in the string below.
		bright := 0
		for i, v := range []uint32{r, g, b} {
			if v > 0x9000 {
				bright |= 1 << i
			}
		}
		text += string(".RG?B??W"[bright])
	}
	return text
}

// withOrientation adds an EXIF orientation to a JPEG, as phones do. It uses big-endian EXIF for odd
// orientations, and little-endian for even ones.
func withOrientation(photo []byte, orientation uint16) []byte {
	// Each literal is a TIFF header, and a directory with one entry: the orientation tag, 0x0112.
	exif := binary.BigEndian.AppendUint16(
		[]byte("MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01"), orientation)
	if orientation%2 == 0 {
		exif = binary.LittleEndian.AppendUint16(
			[]byte("II\x2a\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00"), orientation)
	}
	exif = append(exif, make([]byte, 6)...) // padding for the value, and a zero offset to the next IFD
	segment := append([]byte("Exif\x00\x00"), exif...)
	// Insert the EXIF data as an APP1 segment, after the start-of-image marker.
	out := append([]byte("\xff\xd8\xff\xe1"), byte((len(segment)+2)>>8), byte(len(segment)+2))
	return append(append(out, segment...), photo[2:]...)
}

func jpegOf(t testing.TB, m image.Image) []byte {
	var b bytes.Buffer
	if err := jpeg.Encode(&b, m, &jpeg.Options{Quality: 92}); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// checkFormats scales down a photo in each format and orientation. extraFormats maps further files
// in testdata to their expected descriptions.
func checkFormats(t *testing.T, e *Engine, extraFormats map[string]string) {
	read := func(name string) []byte {
		photo, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return photo
	}
	photos := map[string][]byte{}
	want := map[string]string{ // in the format of describeJPEG
		"animated.gif":    "48×32 RGBW",
		"cmyk.jpg":        "48×32 RGBW",
		"deep.png":        "48×32 RGBW",
		"gray.jpg":        "48×32 .W.W",
		"interlaced.png":  "48×32 RGBW",
		"palette.png":     "48×32 RGBW",
		"progressive.jpg": "48×32 RGBW",
		"transparent.png": "48×32 RGBW",
	}
	for name, description := range extraFormats {
		want[name] = description
	}
	for name := range want {
		photos[name] = read(name)
	}
	upright := jpegOf(t, quadrants(96, 64))
	// These are the colors of the four quarters for the orientations 1 to 8.
	for i, colors := range strings.Fields("RGBW GRWB WBGR BWRG RBGW BRWG WGBR GWRB") {
		name := fmt.Sprint("orientation ", i+1)
		photos[name] = withOrientation(upright, uint16(i+1))
		want[name] = "48×32 " + colors
		if i >= 4 { // Orientations 5 to 8 swap the width and the height.
			want[name] = "32×48 " + colors
		}
	}
	for name, photo := range photos {
		output, err := e.JPEG(t.Context(), bytes.NewReader(photo), thumbnail)
		if err != nil {
			t.Errorf("JPEG of %s: %v", name, err)
		} else if got := describeJPEG(t, output); got != want[name] {
			t.Errorf("JPEG of %s shows %s, want %s", name, got, want[name])
		} else if bytes.Contains(output, []byte("Exif")) {
			t.Errorf("the output for %s still has EXIF data", name)
		}
	}
}

// TestPhotoThatFits checks that a photo that needs no scaling is still rotated and loses its metadata.
func TestPhotoThatFits(t *testing.T) {
	for orientation, want := range map[uint16]string{1: "47×31 RGBW", 3: "47×31 WBGR", 6: "31×47 BRWG"} {
		photo := withOrientation(jpegOf(t, quadrants(47, 31)), orientation)
		output, err := open(t, "go").JPEG(t.Context(), bytes.NewReader(photo), thumbnail)
		if err != nil || describeJPEG(t, output) != want || bytes.Contains(output, []byte("Exif")) {
			t.Errorf("JPEG with orientation %d = %.60q, %v; want %s without EXIF", orientation, output, err, want)
		}
	}
}

// TestWideGamutProfileIsKept checks that the output keeps a wide-gamut ICC profile, but not the
// standard sRGB one.
func TestWideGamutProfileIsKept(t *testing.T) {
	plain := jpegOf(t, quadrants(96, 64))
	utf16 := func(ascii string) string { return strings.ReplaceAll(ascii, "", "\x00") }
	for name, want := range map[string]bool{
		"Display P3": true,
		utf16("DCI-P3 D65 Gamut with sRGB Transfer"): true,
		utf16("sRGB EOTF with DCI-P3 Color Gamut"):   true,
		"Linear sRGB":              true,
		"sRGB IEC61966-2.1":        false,
		utf16("sRGB IEC61966-2.1"): false,
	} {
		segment := "ICC_PROFILE\x00\x01\x01" + name
		// Insert the profile as an APP2 segment, after the start-of-image marker.
		photo := append([]byte("\xff\xd8\xff\xe2\x00"+string(rune(len(segment)+2))+segment), plain[2:]...)
		output, err := open(t, "go").JPEG(t.Context(), bytes.NewReader(photo), thumbnail)
		if err != nil || bytes.Contains(output, []byte(segment)) != want ||
			describeJPEG(t, output) != "48×32 RGBW" {
			t.Errorf("JPEG with the profile %q = %.60q, %v; want the profile kept = %t", name, output, err, want)
		}
	}
}

func TestGrayProfileIsNotCopiedToRGB(t *testing.T) {
	const segment = "ICC_PROFILE\x00\x01\x01Grayscale with sRGB TRC"
	plain := jpegOf(t, image.NewGray(image.Rect(0, 0, 96, 64)))
	photo := "\xff\xd8\xff\xe2\x00" + string(rune(len(segment)+2)) + segment + string(plain[2:])
	output, err := open(t, "go").JPEG(t.Context(), strings.NewReader(photo), thumbnail)
	if err != nil || bytes.Contains(output, []byte(segment)) {
		t.Errorf("JPEG of a gray photo = %.60q, %v; want no profile", output, err)
	}
}

// pngHeader returns a PNG that declares the given size but has no pixel data, like a decompression
// bomb.
func pngHeader(width, height uint32) []byte {
	chunk := append([]byte("IHDR"), make([]byte, 13)...)
	binary.BigEndian.PutUint32(chunk[4:], width)
	binary.BigEndian.PutUint32(chunk[8:], height)
	chunk[12], chunk[13] = 8, 6 // 8 bits per sample, RGBA
	out := append([]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0d"), chunk...)
	out = binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(chunk))
	return append(out, "\x00\x00\x00\x00IDAT\x35\xaf\x06\x1e"...)
}

// checkRejections checks that an engine rejects invalid and oversized images.
func checkRejections(t *testing.T, e *Engine) {
	photo := jpegOf(t, quadrants(96, 64))
	noise, random := make([]byte, 10_000), rand.NewChaCha8([32]byte{1})
	random.Read(noise)
	for name, c := range map[string]struct {
		photo []byte
		want  error
	}{
		"an empty file":         {nil, ErrFormat},
		"a text file":           {[]byte("I am a photo, says my name"), ErrFormat},
		"noise":                 {noise, ErrFormat},
		"noise like a JPEG":     {append([]byte("\xff\xd8\xff"), noise...), ErrFormat},
		"half a JPEG":           {photo[:len(photo)/2], ErrFormat},
		"a JPEG's first bytes":  {photo[:100], ErrFormat},
		"a PNG of no width":     {pngHeader(0, 100), ErrFormat},
		"a bomb":                {pngHeader(100_000, 100_000), ErrPixels},
		"a bomb that overflows": {pngHeader(1<<31-1, 1<<31-1), ErrPixels},
		"a long bomb":           {pngHeader(1, 1<<31-1), ErrPixels},
	} {
		output, err := e.JPEG(t.Context(), bytes.NewReader(c.photo), thumbnail)
		if !errors.Is(err, c.want) {
			t.Errorf("JPEG of %s returned %d bytes, %v, want %v", name, len(output), err, c.want)
		}
	}
}

func open(t testing.TB, name string) *Engine {
	t.Helper()
	e, err := Open(name, 100<<20)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestGoEngine(t *testing.T) {
	e := open(t, "go")
	checkFormats(t, e, nil)
	checkRejections(t, e)
	for _, name := range []string{"photo.webp", "photo.heic"} {
		photo, err := os.Open("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		defer photo.Close()
		_, err = e.JPEG(t.Context(), photo, thumbnail)
		if !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), "send JPEG") {
			t.Errorf("JPEG of %s = %v, want ErrFormat with the advice to send JPEG", name, err)
		}
	}
	_, err := e.JPEG(t.Context(), bytes.NewReader(pngHeader(100, 100)), thumbnail)
	if !errors.Is(err, ErrFormat) {
		t.Errorf("JPEG of a PNG without pixel data = %v, want ErrFormat", err)
	}
	_, err = e.JPEG(t.Context(), bytes.NewReader(pngHeader(8000, 6000)), thumbnail)
	if !errors.Is(err, ErrPixels) {
		t.Errorf("JPEG of 48 million pixels without vips = %v, want ErrPixels", err)
	}
}

// TestScaledSize checks that a photo is never enlarged, and that each side has at least one pixel.
func TestScaledSize(t *testing.T) {
	for _, c := range []struct{ width, height, orientation, wantWidth, wantHeight int }{
		{100, 50, 1, 100, 50},
		{4000, 3000, 1, 320, 240},
		{4000, 3000, 6, 427, 320},
		{100_000, 10, 1, 320, 1},
	} {
		w, h := scaledSize(picture.Info{Width: c.width, Height: c.height, Orientation: c.orientation},
			Options{Width: 320, Height: 2048})
		if w != c.wantWidth || h != c.wantHeight {
			t.Errorf("scaledSize(%d × %d, orientation %d) = %d × %d, want %d × %d",
				c.width, c.height, c.orientation, w, h, c.wantWidth, c.wantHeight)
		}
	}
}

// TestMemoryBudget checks that claims wait in order for memory. A claim that exceeds the entire
// budget is granted only when no other is running, and a canceled claim does not block the others.
func TestMemoryBudget(t *testing.T) {
	b := &budget{freeBytes: 100, freeCores: 3}
	acquire := func(ctx context.Context, bytes int64) (release func()) {
		release, err := b.acquire(ctx, bytes)
		if err != nil {
			t.Errorf("acquire(%d bytes): %v", bytes, err)
		}
		return release
	}
	releaseFirst, releaseSecond := acquire(t.Context(), 60), acquire(t.Context(), 30)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := b.acquire(canceled, 20); !errors.Is(err, context.Canceled) {
		t.Errorf("acquire of more than is available, with a canceled context = %v, want Canceled", err)
	}
	releaseThird := acquire(t.Context(), 10)
	releaseThird()
	got := make(chan int64)
	go func() {
		release := acquire(t.Context(), 1000)
		got <- b.freeBytes
		release()
		close(got)
	}()
	releaseFirst()
	releaseSecond()
	if left := <-got; left != -900 {
		t.Errorf("the budget is %d bytes while a decoder holds 1000, want -900", left)
	}
	<-got
	if b.freeBytes != 100 || b.freeCores != 3 || b.running != 0 {
		t.Errorf("the budget after all releases is %+v, want 100 bytes, 3 cores and nothing running", b)
	}
}
