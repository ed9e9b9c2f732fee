//go:build system

package engine

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"math"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"dongne/full/examples/photos/picture"
)

func TestVipsEngine(t *testing.T) {
	e := open(t, "vips")
	checkFormats(t, e, map[string]string{"photo.webp": "48×32 RGBW", "photo.heic": "48×32 RGBW"})
	checkRejections(t, e)
}

// TestUploadUsesVips checks which implementation is chosen. A photo as large as the page's uploads
// must be converted by vips, and a thumbnail of it must be generated in Go.
func TestUploadUsesVips(t *testing.T) {
	file := withOrientation(jpegOf(t, quadrants(2048, 1536)), 6)
	upload := Options{Width: 2048, Height: 2048, Quality: 90}
	small := Options{Width: 320, Height: 2048, Quality: 80}

	broken := open(t, "vips")
	broken.vipsPath = filepath.Join(t.TempDir(), "missing")
	if _, err := broken.JPEG(t.Context(), bytes.NewReader(file), upload); err == nil {
		t.Error("JPEG of an upload succeeded although vips is missing, want an error")
	}
	if _, err := broken.JPEG(t.Context(), bytes.NewReader(file), small); err != nil {
		t.Errorf("JPEG of a small size while vips is missing = %v, want it converted in Go", err)
	}

	stored, err := open(t, "vips").JPEG(t.Context(), bytes.NewReader(file), upload)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := describeJPEG(t, stored), "1536×2048 BRWG"; got != want {
		t.Errorf("the stored photo is %s, want %s", got, want)
	}
	if bytes.Contains(stored, []byte("Exif")) {
		t.Error("the stored photo has EXIF data")
	}
	decoded, _ := jpeg.Decode(bytes.NewReader(stored)) // describeJPEG has checked the error
	if got := decoded.(*image.YCbCr).SubsampleRatio; got != image.YCbCrSubsampleRatio420 {
		t.Errorf("the stored photo has %v, want 4:2:0", got)
	}
}

// syntheticPhoto returns an image that resembles a photo, with gradients, edges and sensor noise.
func syntheticPhoto(width, height int) image.Image {
	random := rand.New(rand.NewPCG(1, 2))
	m := image.NewRGBA(image.Rect(0, 0, width, height))
	for y := range height {
		for x := range width {
			light := 120 + 80*math.Sin(float64(x)/300)*math.Cos(float64(y)/200)
			if (x/170+y/130)%5 == 0 {
				light /= 3
			}
			offset := m.PixOffset(x, y)
			for i := range 3 {
				m.Pix[offset+i] = uint8(min(255, max(0, light+float64(i*15)+random.NormFloat64()*6)))
			}
			m.Pix[offset+3] = 255
		}
	}
	return m
}

// TestEnginesAgree checks that the Go and vips engines produce visually identical images, with a
// peak signal-to-noise ratio (PSNR) of at least 40 dB.
func TestEnginesAgree(t *testing.T) {
	e, large := open(t, "vips"), syntheticPhoto(2600, 1900)
	var lossless bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&lossless, large); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string][]byte{
		"JPEG": jpegOf(t, large), "PNG": lossless.Bytes(), "rotated": withOrientation(jpegOf(t, large), 6),
	} {
		truncated := bytes.NewReader(file[:len(file)/2])
		_, err := e.JPEG(t.Context(), truncated, Options{Width: 320, Height: 320, Quality: 80})
		if !errors.Is(err, ErrFormat) {
			t.Errorf("JPEG of a truncated %s = %v, want ErrFormat", name, err)
		}
		for _, options := range []Options{{Width: 320, Height: 2048}, {Width: 1600, Height: 2048}} {
			info, err := picture.Read(bytes.NewReader(file))
			if err != nil {
				t.Fatal(err)
			}
			fromGo, err := decodeAndScale(bytes.NewReader(file), info, options)
			if err != nil {
				t.Fatal(err)
			}
			output, err := e.runVips(t.Context(), bytes.NewReader(file), info, options, ".png[compression=0]")
			if err != nil {
				t.Fatal(err)
			}
			fromVips, err := png.Decode(bytes.NewReader(output))
			if err != nil {
				t.Fatal(err)
			}
			if fromGo.Bounds() != fromVips.Bounds() {
				t.Errorf("%s at width %d: the bounds are %v from Go and %v from vips, want them equal",
					name, options.Width, fromGo.Bounds(), fromVips.Bounds())
			} else if got := psnr(fromGo, fromVips); got < 40 {
				t.Errorf("%s at width %d: PSNR %.1f dB, want at least 40", name, options.Width, got)
			} else {
				t.Logf("%s to %d: PSNR %.1f dB", name, options.Width, got)
			}
		}
	}
}

// psnr returns the peak signal-to-noise ratio of two images of the same size, in decibels.
func psnr(a, b image.Image) float64 {
	sum, n := 0.0, 0
	for y := range a.Bounds().Dy() {
		for x := range a.Bounds().Dx() {
			r1, g1, b1, _ := a.At(x, y).RGBA()
			r2, g2, b2, _ := b.At(x, y).RGBA()
			for _, d := range []float64{
				float64(r1>>8) - float64(r2>>8), float64(g1>>8) - float64(g2>>8), float64(b1>>8) - float64(b2>>8),
			} {
				sum += d * d
				n++
			}
		}
	}
	return 10 * math.Log10(255*255*float64(n)/sum)
}
