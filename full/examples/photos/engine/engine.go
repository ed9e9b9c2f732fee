// Package engine converts photos to JPEG. It rotates a photo upright, scales it down, replaces
// transparency with white, and removes metadata such as the location and the camera model.
//
// There are two implementations, whose results look the same. go.go uses Go's standard decoders and
// package scale. vips.go runs the vips command of libvips, which supports more formats and needs
// less CPU time and memory for large photos.
//
// Start reading at Engine.JPEG.
package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"runtime"

	"dongne/full/examples/photos/picture"
	"dongne/full/internal/memory"
)

// The maximum number of pixels in a photo, for each implementation.
const (
	maxGoPixels   = 40_000_000
	maxVipsPixels = 100_000_000
)

// The errors of Engine.JPEG, which wraps them with details that can be shown to the uploader.
var (
	ErrFormat = errors.New("cannot read the photo")
	ErrPixels = errors.New("the photo is too large")
	ErrMemory = errors.New("the server is low on memory; try again later")
)

// An Engine converts photos to JPEG. It is safe for concurrent use.
type Engine struct {
	vipsPath string // the path of the vips command; empty to use only Go's decoders
	budget   *budget

	root          fs.FS // for package memory
	maxPhotoBytes int64 // the most memory that one conversion may need
}

// Open returns the named engine: "go", "vips", or "auto", which uses vips if it is installed. It
// fails for any other name, and for "vips" if that command is not installed.
//
// Concurrent conversions share maxMemoryBytes. A photo that needs more than that is converted while
// no other conversion runs. Conversions never get more than three quarters of a container's memory.
func Open(name string, maxMemoryBytes int64) (*Engine, error) {
	e := newEngine(os.DirFS("/"), maxMemoryBytes)
	switch name {
	case "go":
		return e, nil
	case "auto", "vips":
		path, err := exec.LookPath("vips")
		if err != nil && name == "vips" {
			return nil, fmt.Errorf("%w; install it with apt-get install libvips-tools", err)
		}
		e.vipsPath = path
		return e, nil
	}
	return nil, errors.New("must be auto, go or vips")
}

// newEngine returns an engine that uses Go's decoders. It reads the container's limit from root.
func newEngine(root fs.FS, maxMemoryBytes int64) *Engine {
	containerBytes, _ := memory.Container(root)
	maxPhotoBytes := containerBytes / 4 * 3
	b := &budget{freeBytes: min(maxMemoryBytes, maxPhotoBytes), freeCores: runtime.GOMAXPROCS(0)}
	return &Engine{budget: b, root: root, maxPhotoBytes: maxPhotoBytes}
}

// Options describes the JPEG to generate.
type Options struct {
	// Width and Height are upper bounds. The photo keeps its aspect ratio and is never enlarged.
	Width, Height int
	Quality       int // from 1 to 100
}

// JPEG converts a photo to a JPEG, waiting until enough memory and a core are available. The error
// wraps ErrFormat if the photo is damaged or has an unsupported format, and ErrPixels if it is too
// large. It is ErrMemory if other processes in the container use the memory that the photo needs.
func (e *Engine) JPEG(ctx context.Context, photo io.ReadSeeker, options Options) ([]byte, error) {
	info, err := e.checkHeader(photo)
	if err != nil {
		return nil, err
	}
	useGo := e.vipsPath == "" || isFasterInGo(info, options)
	neededBytes := estimateMemory(info, useGo)
	if neededBytes > e.maxPhotoBytes {
		return nil, fmt.Errorf("%w: its %d × %d pixels do not fit into this server's memory",
			ErrPixels, info.Width, info.Height)
	}
	release, err := e.budget.acquire(ctx, neededBytes)
	if err != nil {
		return nil, err
	}
	defer release()
	// Count this process's own memory as available, because it is mostly reusable garbage.
	_, available := memory.Container(e.root)
	if neededBytes > available && neededBytes > available+memory.Used() {
		return nil, ErrMemory
	}
	if useGo {
		return convertInGo(photo, info, options)
	}
	// Go's encoder always stores color at a lower resolution than brightness (chroma subsampling).
	// By default, vips does that only below quality 90, so turn it on explicitly.
	output := fmt.Sprintf(".jpg[Q=%d,strip,background=255,subsample-mode=on]", options.Quality)
	return e.runVips(ctx, photo, info, options, output)
}

// checkHeader reads a photo's header and rewinds the photo. It fails if the format is unsupported
// or the photo has too many pixels, so such a photo is never decoded.
func (e *Engine) checkHeader(photo io.ReadSeeker) (picture.Info, error) {
	info, err := picture.Read(photo)
	if err != nil {
		return info, fmt.Errorf("%w: %w", ErrFormat, err)
	}
	maxPixels := maxVipsPixels
	if e.vipsPath == "" {
		maxPixels = maxGoPixels
		if info.Format == picture.WebP || info.Format == picture.HEIC {
			return info, fmt.Errorf("%w: this server does not support %s; send JPEG, PNG or GIF",
				ErrFormat, info.Format)
		}
	}
	if info.Width > maxPixels || info.Height > maxPixels || info.Pixels() > maxPixels {
		return info, fmt.Errorf("%w: it has %d × %d pixels, and the limit is %d megapixels",
			ErrPixels, info.Width, info.Height, maxPixels/1_000_000)
	}
	_, err = photo.Seek(0, io.SeekStart)
	return info, err
}

// estimateMemory returns roughly how many bytes the conversion of a photo needs.
func estimateMemory(info picture.Info, useGo bool) int64 {
	const (
		planeBytesPerPixel = 3 // for the Y, Cb and Cr planes of package scale
		vipsProcessBytes   = 40 << 20
		vipsBytesPerPixel  = 8
	)
	switch {
	case useGo:
		return int64(info.Pixels()) * int64(info.PixelBytes+planeBytesPerPixel)
	case info.Whole:
		return vipsProcessBytes + int64(info.Pixels())*vipsBytesPerPixel
	}
	return vipsProcessBytes // vips streams the photo, a few rows at a time
}
