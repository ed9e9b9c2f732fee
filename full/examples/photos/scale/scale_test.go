package scale

import (
	"image"
	"image/color"
	"math"
	"testing"
)

// TestSolidColorIsPreserved checks every pixel, for various sizes and pixel formats.
func TestSolidColorIsPreserved(t *testing.T) {
	const y, cb, cr = 200, 90, 160
	r, g, b := color.YCbCrToRGB(y, cb, cr)
	for _, size := range []image.Point{{1, 1}, {7, 5}, {101, 67}, {1000, 3}, {3, 1000}, {641, 479}} {
		// Like a GIF's frame, the image does not start at the origin.
		rect := image.Rect(3, 2, 3+size.X, 2+size.Y)
		plain := image.NewRGBA(rect)
		for offset := 0; offset < len(plain.Pix); offset += 4 {
			copy(plain.Pix[offset:], []byte{r, g, b, 255})
		}
		pictures := map[string]image.Image{"RGBA": plain}
		for ratio := image.YCbCrSubsampleRatio444; ratio <= image.YCbCrSubsampleRatio410; ratio++ {
			m := image.NewYCbCr(rect, ratio)
			for i := range m.Y {
				m.Y[i] = y
			}
			for i := range m.Cb {
				m.Cb[i], m.Cr[i] = cb, cr
			}
			pictures[ratio.String()] = m
		}
		for name, m := range pictures {
			for _, target := range []image.Point{{1, 1}, {3, 2}, size} {
				target = image.Pt(min(target.X, size.X), min(target.Y, size.Y))
				got := Down(m, target.X, target.Y)
				for i := range got.Y {
					if math.Abs(float64(got.Y[i])-y) > 1 || math.Abs(float64(got.Cb[i])-cb) > 1 ||
						math.Abs(float64(got.Cr[i])-cr) > 1 {
						t.Fatalf("Down(%s of %v, %v): pixel %d is %d %d %d, want 200 90 160",
							name, size, target, i, got.Y[i], got.Cb[i], got.Cr[i])
					}
				}
			}
		}
	}
}

// TestGradientIsNotShifted checks that scaling does not shift the image by a fraction of a pixel.
// It also checks the chroma planes, whose samples lie between the luma samples.
func TestGradientIsNotShifted(t *testing.T) {
	const width, height = 1200, 800
	m := image.NewYCbCr(image.Rect(0, 0, width, height), image.YCbCrSubsampleRatio420)
	for y := range height {
		for x := range width {
			m.Y[m.YOffset(x, y)] = uint8(x / 5)
			m.Cb[m.COffset(x, y)], m.Cr[m.COffset(x, y)] = uint8(x/2*2/5), uint8(y/2*2/4)
		}
	}
	for _, w := range []int{150, 600, 900} {
		h := w * height / width
		got := Down(m, w, h)
		for _, at := range []image.Point{{w / 3, h / 3}, {w / 2, h * 3 / 4}} {
			x, y := (float64(at.X)+0.5)*width/float64(w), (float64(at.Y)+0.5)*height/float64(h)
			c := got.YCbCrAt(at.X, at.Y)
			if math.Abs(float64(c.Y)-x/5) > 1 || math.Abs(float64(c.Cb)-x/5) > 1 ||
				math.Abs(float64(c.Cr)-y/4) > 1 {
				t.Errorf("Down to width %d: the color is %v at %v, want %.1f %.1f %.1f", w, c, at, x/5, x/5, y/4)
			}
		}
	}
}
