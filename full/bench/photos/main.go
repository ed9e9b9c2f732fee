// Photos measures the CPU time that the photos example needs for one photo of a market listing. The
// work consists of an upload and two resizes. The uploaded photo has 2,048 × 1,536 pixels, which is
// the size that the market's web page sends. It is resized to the widths 320 and 1200, which the
// page displays. The benchmark compares the example with the npm package sharp, which does the same
// conversions with the same JPEG settings.
//
// The benchmark processes one photo at a time and measures the CPU time, including all threads and
// child processes. The systems take turns within one run.
//
// To run it, install Debian's libvips-tools and use "go run ./photos" in the bench directory. It
// stops when -budget runs out, and lists the measurements that it had no time for. The exit code is
// nonzero if anything fails.
package main

import (
	"bytes"
	"context"
	"embed"
	"flag"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

//go:embed node
var nodeFiles embed.FS

// options are the flags.
type options struct {
	report.Options
	width, height int // of the photo
}

// quick holds options that are small enough for a test.
var quick = options{Options: report.Options{Seconds: 0.05, Rounds: 1}, width: 400, height: 300}

const (
	dongneVips = "dongne, with vips"
	dongneGo   = "dongne, with only Go"
	sharp      = "sharp"

	uploadQuality = 90 // the JPEG quality that examples/photos/photos.js uses
)

func main() {
	proc.RunIfWorker(task.measure)
	o := options{width: 2048, height: 1536}
	// By default, each measurement takes 3 seconds.
	o.Register(3)
	flag.Parse()
	report.Main("photos", o.Options, o.run)
}

func (o options) run(ctx context.Context, r *report.Report) error {
	r.Step("generating a photo of %d × %d pixels", o.width, o.height)
	photo := filepath.Join(r.Dir, "photo.jpg")
	if err := os.WriteFile(photo, makePhoto(o.width, o.height), 0o600); err != nil {
		return err
	}
	r.Step("installing sharp")
	rows := report.Rows(dongneVips, dongneGo, sharp)
	if err := proc.InstallNodePackages(ctx, nodeFiles, r.Dir); err != nil {
		rows[2].SkipReason = "skipped: " + err.Error()
	}
	measure := func(ctx context.Context, i int, dir string) (report.Figures, error) {
		t := task{System: rows[i].Name, Photo: photo, DataDir: dir, Duration: o.Duration()}
		return proc.RunInWorker[report.Figures](ctx, t)
	}
	results := r.Compare(ctx, o.Rounds, rows, measure)
	results.Table("CPU time per photo, in ms", report.Integer(uploadStep), report.Integer(largeResizeStep),
		report.Integer(smallResizeStep), report.Integer(total))
	r.Goal("CPU time with vips ÷ sharp", "≤", results.Ratio(dongneVips, sharp, total), 1)
	return r.Finish()
}

// makePhoto returns a JPEG that resembles a photo, with soft light, sensor noise and lines of text.
func makePhoto(width, height int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	m := image.NewRGBA(image.Rect(0, 0, width, height))
	for y := range height {
		for x := range width {
			light := 120 + 80*math.Sin(float64(x)/300)*math.Cos(float64(y)/200)
			// A pattern that resembles lines of text.
			if y/40%8 == 3 && x/12%5 != 0 && (x/12*7+y/8*3)%4 == 0 {
				light /= 4
			}
			offset := m.PixOffset(x, y)
			noise := random.NormFloat64() * 4
			for i := range 3 { // red, green and blue
				m.Pix[offset+i] = uint8(min(255, max(0, light+float64(i*15)+noise)))
			}
			m.Pix[offset+3] = 255 // opaque
		}
	}
	var b bytes.Buffer
	if err := jpeg.Encode(&b, m, &jpeg.Options{Quality: uploadQuality}); err != nil {
		panic(err) // writing to memory cannot fail
	}
	return b.Bytes()
}
