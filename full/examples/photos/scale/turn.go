package scale

import "image"

// Turn rotates and flips an image that Down has returned, so that it is upright. orientation is the
// image's EXIF orientation, from 1 to 8. For 1 and for invalid values, Turn returns src itself.
func Turn(src *image.YCbCr, orientation int) *image.YCbCr {
	if orientation <= 1 || orientation > 8 {
		return src
	}
	w, h := src.Rect.Dx(), src.Rect.Dy()
	// origin is the index in src of the pixel that becomes the output's top left pixel. The index
	// in src changes by xStep for each column of the output, and by yStep for each row.
	origin, xStep, yStep := 0, 1, w
	switch orientation {
	case 2, 3, 7, 8: // read the source from right to left
		origin += w - 1
		xStep = -1
	}
	switch orientation {
	case 3, 4, 6, 7: // read the source from bottom to top
		origin += (h - 1) * w
		yStep = -w
	}
	if orientation >= 5 { // swap the axes
		w, h = h, w
		xStep, yStep = yStep, xStep
	}
	out := image.NewYCbCr(image.Rect(0, 0, w, h), image.YCbCrSubsampleRatio444)
	forRowsInParallel(h, func(start, end int) {
		for y := start; y < end; y++ {
			srcIndex := origin + y*yStep
			for dstIndex := y * w; dstIndex < y*w+w; dstIndex++ {
				out.Y[dstIndex] = src.Y[srcIndex]
				out.Cb[dstIndex] = src.Cb[srcIndex]
				out.Cr[dstIndex] = src.Cr[srcIndex]
				srcIndex += xStep
			}
		}
	})
	return out
}
