// Package scale scales decoded images down and rotates them upright.
//
// Like libvips, it scales in two steps. It first averages blocks of pixels until the image is two to
// four times the target size, and then resamples it with a three-lobe Lanczos kernel. It processes
// luma and chroma as separate planes of bytes, as a JPEG stores them, and divides the rows among
// all CPU cores.
//
// Start reading at Down.
package scale

import (
	"image"
	"image/color"
	"image/draw"
	"math"
	"runtime"
	"sync"
)

const (
	lobes            = 3   // of the Lanczos kernel
	weightBits       = 14  // fractional bits of a kernel weight
	intermediateBits = 7   // fractional bits of a sample between the two passes of resample
	stripRows        = 64  // roughly how many rows convert processes at a time
	neutralChroma    = 128 // the Cb and Cr of gray
)

// A plane is one component of an image: Y, Cb or Cr.
type plane struct {
	pix           []byte
	stride        int
	columns, rows int // the number of samples
	// width and height are the image's extent, measured in samples. They are fractional if the
	// last column or row lies partly outside the image.
	width, height float64
}

func newPlane(columns, rows int, width, height float64) plane {
	return plane{
		pix: make([]byte, columns*rows), stride: columns,
		columns: columns, rows: rows, width: width, height: height,
	}
}

func (p plane) row(y int) []byte { return p.pix[y*p.stride:][:p.columns] }

// Down returns src scaled to width × height pixels. Transparent areas become white.
func Down(src image.Image, width, height int) *image.YCbCr {
	out := image.NewYCbCr(image.Rect(0, 0, width, height), image.YCbCrSubsampleRatio444)
	for i, p := range splitPlanes(src, width, height) {
		dst := [][]byte{out.Y, out.Cb, out.Cr}[i]
		if p.pix == nil { // a grayscale image has no chroma
			for j := range dst {
				dst[j] = neutralChroma
			}
			continue
		}
		p = p.shrink(p.blockSize(width, height))
		p.resample(dst, width, height)
	}
	return out
}

// splitPlanes returns the Y, Cb and Cr planes of src. For a grayscale or YCbCr image, the planes
// share the image's memory. Any other image is converted to YCbCr. To save memory, that conversion
// also averages blocks of pixels, and uses the block size that blockSize chooses for the target
// width and height.
func splitPlanes(src image.Image, width, height int) [3]plane {
	b := src.Bounds()
	w, h := float64(b.Dx()), float64(b.Dy())
	switch src := src.(type) {
	case *image.Gray:
		return [3]plane{{src.Pix, src.Stride, b.Dx(), b.Dy(), w, h}}
	case *image.YCbCr:
		// The offset of the last chroma sample gives the dimensions of the chroma planes.
		last := src.COffset(b.Max.X-1, b.Max.Y-1)
		columns, rows := last%src.CStride+1, last/src.CStride+1
		// Each table gives the divisor for the subsampling ratios 444, 422, 420, 440, 411 and 410,
		// in that order.
		chromaWidth := w / []float64{1, 2, 2, 1, 4, 4}[src.SubsampleRatio]
		chromaHeight := h / []float64{1, 1, 2, 2, 1, 2}[src.SubsampleRatio]
		return [3]plane{
			{src.Y, src.YStride, b.Dx(), b.Dy(), w, h},
			{src.Cb, src.CStride, columns, rows, chromaWidth, chromaHeight},
			{src.Cr, src.CStride, columns, rows, chromaWidth, chromaHeight},
		}
	}
	return convert(src, plane{width: w, height: h}.blockSize(width, height))
}

// blockSize returns the side length k of the largest square blocks that can each be averaged into
// one sample. Averaging must leave the plane at least twice as large as the target width and
// height. The minimum result is 1, which means no averaging.
func (p plane) blockSize(width, height int) int {
	return max(1, int(min(p.width/float64(width), p.height/float64(height))/2))
}

// convert returns the Y, Cb and Cr planes of any image, with one sample for each block of k × k
// pixels. It works in horizontal strips, so it needs no full-size copy of the image.
func convert(src image.Image, k int) [3]plane {
	b := src.Bounds()
	columns, rows := (b.Dx()+k-1)/k, (b.Dy()+k-1)/k
	var out [3]plane
	for i := range out {
		out[i] = newPlane(columns, rows, float64(b.Dx())/float64(k), float64(b.Dy())/float64(k))
	}
	rowsPerStrip := max(1, stripRows/k) // in rows of the output
	forRowsInParallel(rows, func(start, end int) {
		strip := image.NewRGBA(image.Rect(0, 0, b.Dx(), k*rowsPerStrip))
		for first := start; first < end; first += rowsPerStrip {
			draw.Draw(strip, strip.Rect, image.White, image.Point{}, draw.Src)
			draw.Draw(strip, strip.Rect, src, image.Pt(b.Min.X, b.Min.Y+first*k), draw.Over)
			for y := first; y < min(first+rowsPerStrip, end); y++ {
				top := (y - first) * k
				bottom := min(top+k, b.Dy()-first*k)
				for x := range columns {
					block := image.Rect(x*k, top, min(x*k+k, b.Dx()), bottom)
					luma, cb, cr := color.RGBToYCbCr(meanColor(strip, block))
					i := y*columns + x
					out[0].pix[i], out[1].pix[i], out[2].pix[i] = luma, cb, cr
				}
			}
		}
	})
	return out
}

// meanColor returns the average color of a block of pixels.
func meanColor(src *image.RGBA, block image.Rectangle) (r, g, b uint8) {
	var sum [3]int
	for y := block.Min.Y; y < block.Max.Y; y++ {
		row := src.Pix[src.PixOffset(block.Min.X, y):src.PixOffset(block.Max.X, y)]
		for ; len(row) >= 4; row = row[4:] {
			sum[0] += int(row[0])
			sum[1] += int(row[1])
			sum[2] += int(row[2])
		}
	}
	n := block.Dx() * block.Dy()
	return uint8((sum[0] + n/2) / n), uint8((sum[1] + n/2) / n), uint8((sum[2] + n/2) / n)
}

// shrink returns a plane in which each sample is the average of a block of k × k samples of p.
func (p plane) shrink(k int) plane {
	if k == 1 {
		return p
	}
	out := newPlane((p.columns+k-1)/k, (p.rows+k-1)/k, p.width/float64(k), p.height/float64(k))
	forRowsInParallel(out.rows, func(start, end int) {
		sums := make([]uint32, p.columns)
		for y := start; y < end; y++ {
			top, bottom := y*k, min(y*k+k, p.rows)
			p.sumRows(sums, top, bottom)
			row, remaining := out.row(y), sums
			for x := range row {
				block := remaining[:min(k, len(remaining))]
				remaining = remaining[len(block):]
				var sum uint32
				for _, v := range block {
					sum += v
				}
				n := uint32((bottom - top) * len(block))
				row[x] = uint8((sum + n/2) / n)
			}
		}
	})
	return out
}

// sumRows sets sums[x] to the sum of column x over the rows in the range [top, bottom).
//
// It adds four rows at a time, so that each sum is loaded and stored less often. Slicing the rows to
// len(sums) lets the compiler remove the bounds checks.
func (p plane) sumRows(sums []uint32, top, bottom int) {
	clear(sums)
	y := top
	for ; y+4 <= bottom; y += 4 {
		a, b := p.row(y)[:len(sums)], p.row(y + 1)[:len(sums)]
		c, d := p.row(y + 2)[:len(sums)], p.row(y + 3)[:len(sums)]
		for x := range sums {
			sums[x] += uint32(a[x]) + uint32(b[x]) + uint32(c[x]) + uint32(d[x])
		}
	}
	for ; y < bottom; y++ {
		for x, v := range p.row(y)[:len(sums)] {
			sums[x] += uint32(v)
		}
	}
}

// resample scales the plane to width × height samples and writes them to dst. For each output row,
// a vertical pass combines the source rows into one, and a horizontal pass combines its samples.
func (p plane) resample(dst []byte, width, height int) {
	const fractionBits = weightBits + intermediateBits
	vertical := newKernels(p.rows, p.height, height)
	horizontal := newKernels(p.columns, p.width, width)
	forRowsInParallel(height, func(start, end int) {
		sums := make([]int32, p.columns)
		for y := start; y < end; y++ {
			p.sumWeightedRows(sums, vertical[y])
			for x, k := range horizontal {
				sum := int32(1) << (fractionBits - 1) // one half, to round to the nearest integer
				samples := sums[k.first:][:len(k.weights)]
				for i, weight := range k.weights {
					sum += weight * samples[i]
				}
				dst[y*width+x] = uint8(clamp(int(sum>>fractionBits), 0, 255))
			}
		}
	})
}

// sumWeightedRows sets sums to the weighted sum of the rows that the kernel covers. The sums are
// fixed-point numbers with intermediateBits fractional bits. For speed, the function adds four rows
// at a time.
func (p plane) sumWeightedRows(sums []int32, k kernel) {
	clear(sums)
	y, weights := k.first, k.weights
	for len(weights) >= 4 {
		a, b := p.row(y)[:len(sums)], p.row(y + 1)[:len(sums)]
		c, d := p.row(y + 2)[:len(sums)], p.row(y + 3)[:len(sums)]
		wa, wb, wc, wd := weights[0], weights[1], weights[2], weights[3]
		for x := range sums {
			sums[x] += wa*int32(a[x]) + wb*int32(b[x]) + wc*int32(c[x]) + wd*int32(d[x])
		}
		y += 4
		weights = weights[4:]
	}
	for i, weight := range weights {
		for x, v := range p.row(y + i)[:len(sums)] {
			sums[x] += weight * int32(v)
		}
	}
	for x := range sums {
		sums[x] >>= weightBits - intermediateBits
	}
}

// A kernel has the weights with which consecutive source samples contribute to one output sample.
type kernel struct {
	first   int     // the index of the first source sample
	weights []int32 // they add up to 1 << weightBits
}

// newKernels returns the kernel of each of dstCount output samples along one axis. The source has
// srcCount samples, and srcExtent is the image's width or height in these samples.
func newKernels(srcCount int, srcExtent float64, dstCount int) []kernel {
	kernels := make([]kernel, dstCount)
	step := srcExtent / float64(dstCount)
	lobeWidth := max(1, step)
	for i := range kernels {
		center := (float64(i)+0.5)*step - 0.5
		first := int(math.Ceil(center - lobes*lobeWidth))
		last := int(math.Floor(center + lobes*lobeWidth))
		low, high := clamp(first, 0, srcCount-1), clamp(last, 0, srcCount-1)

		exact := make([]float64, high-low+1)
		total := 0.0
		for j := first; j <= last; j++ {
			weight := lanczos((float64(j) - center) / lobeWidth)
			exact[clamp(j, low, high)-low] += weight // the edge sample repeats outside the image
			total += weight
		}

		// Convert to fixed point, and add the rounding error to the central sample.
		weights := make([]int32, len(exact))
		remainder := int32(1) << weightBits
		for j, weight := range exact {
			weights[j] = int32(math.Round(weight / total * (1 << weightBits)))
			remainder -= weights[j]
		}
		weights[clamp(int(math.Round(center)), low, high)-low] += remainder
		kernels[i] = kernel{first: low, weights: weights}
	}
	return kernels
}

// lanczos returns the value of the Lanczos kernel at x.
func lanczos(x float64) float64 {
	if x == 0 {
		return 1
	}
	if math.Abs(x) >= lobes {
		return 0
	}
	x *= math.Pi
	return lobes * math.Sin(x) * math.Sin(x/lobes) / (x * x)
}

func clamp(v, low, high int) int { return min(max(v, low), high) }

// forRowsInParallel divides n rows into one range per CPU core, calls f for all ranges
// concurrently, and waits for the calls to return.
func forRowsInParallel(n int, f func(start, end int)) {
	parts := min(runtime.GOMAXPROCS(0), n)
	var wg sync.WaitGroup
	for i := range parts {
		wg.Go(func() { f(i*n/parts, (i+1)*n/parts) })
	}
	wg.Wait()
}
