package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"math"
	"slices"

	"dongne/full/examples/photos/picture"
	"dongne/full/examples/photos/scale"
)

// If a JPEG and its scaled result are within these limits, Go needs about as little CPU time as
// vips, which must start a process. The output limit is lower because, in Go, an output pixel takes
// more than twice as much time as an input pixel.
const (
	maxSmallInputPixels  = 4_500_000
	maxSmallOutputPixels = 1_200_000
)

// isFasterInGo reports whether a photo is better converted in Go, even if vips is installed.
func isFasterInGo(info picture.Info, options Options) bool {
	width, height := scaledSize(info, options)
	isSmall := info.Pixels() <= maxSmallInputPixels && width*height <= maxSmallOutputPixels
	return info.Format == picture.JPEG && !info.Whole && isSmall
}

// convertInGo converts a photo to a JPEG with Go's standard decoders.
func convertInGo(photo io.Reader, info picture.Info, options Options) ([]byte, error) {
	scaled, err := decodeAndScale(photo, info, options)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	if err := jpeg.Encode(&out, scaled, &jpeg.Options{Quality: options.Quality}); err != nil {
		return nil, err
	}
	if info.Profile == nil {
		return out.Bytes(), nil
	}
	// The pixels are still in the photo's color space, so insert its ICC profile as an APP2
	// segment after the start-of-image marker.
	const startOfImage, app2 = "\xff\xd8", "\xff\xe2"
	segmentBytes := uint16(2 + len(info.Profile)) // includes the two-byte length itself
	header := binary.BigEndian.AppendUint16([]byte(startOfImage+app2), segmentBytes)
	return slices.Concat(header, info.Profile, out.Bytes()[len(startOfImage):]), nil
}

// decodeAndScale returns a photo's pixels, scaled down and upright.
func decodeAndScale(photo io.Reader, info picture.Info, options Options) (*image.YCbCr, error) {
	decoded, err := decode(photo, info)
	if err != nil {
		return nil, fmt.Errorf("%w: %w (%v)", ErrFormat, picture.ErrDamaged, err)
	}
	width, height := scaledSize(info, options)
	m, isYCbCr := decoded.(*image.YCbCr)
	if isYCbCr && info.Orientation == 1 && m.Rect.Size() == image.Pt(width, height) {
		return m, nil // as for most uploads, because photos.js has already scaled and rotated them
	}
	return scale.Turn(scale.Down(decoded, width, height), info.Orientation), nil
}

// scaledSize returns the size to which a photo is scaled before it is rotated.
func scaledSize(info picture.Info, options Options) (width, height int) {
	if info.Orientation >= 5 { // the EXIF orientations 5 to 8 swap width and height
		options.Width, options.Height = options.Height, options.Width
	}
	w, h := float64(info.Width), float64(info.Height)
	factor := max(1, w/float64(options.Width), h/float64(options.Height))
	return max(1, int(math.Round(w/factor))), max(1, int(math.Round(h/factor)))
}

// decode decodes a JPEG, a PNG, or the first frame of a GIF.
func decode(photo io.Reader, info picture.Info) (image.Image, error) {
	switch info.Format {
	case picture.JPEG:
		return jpeg.Decode(photo)
	case picture.PNG:
		return png.Decode(photo)
	}
	frame, err := gif.Decode(photo)
	if err != nil {
		return nil, err
	}
	bounds := image.Rect(0, 0, info.Width, info.Height)
	if frame.Bounds() == bounds {
		return frame, nil
	}
	// The frame covers only a part of the image.
	canvas := image.NewRGBA(bounds)
	draw.Draw(canvas, frame.Bounds(), frame, frame.Bounds().Min, draw.Src)
	return canvas, nil
}
