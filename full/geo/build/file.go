package build

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"dongne/full/geo/convert"
	"dongne/full/geo/dataset"
	"dongne/full/geo/source"
	"dongne/full/internal/charset"
)

// readingShare is the fraction of the progress bar that reading the files takes.
const readingShare = 0.25

// ErrAlreadyBuilt means that the input is already a built dataset, but the caller passed options
// that apply only to border files.
var ErrAlreadyBuilt = errors.New("build: the file is already a built dataset; " +
	"omit the options id, name, layers and crs")

// File builds a dataset from one file, which may be gzip-compressed. The file's size is needed only
// to report progress, and is 0 if unknown. If the file is already a built dataset, File returns it
// unchanged.
func File(
	ctx context.Context, file io.Reader, size int64, o source.Options, validFrom string, progress Progress,
) (*dataset.Dataset, error) {
	return Files(ctx, []convert.File{{ReadCloser: io.NopCloser(file)}}, size, o, validFrom, progress)
}

// Files is like File, but accepts several files that are levels of the same territory, such as
// neighborhoods and districts. The size argument is the total size of the files.
func Files(
	ctx context.Context, files []convert.File, size int64, o source.Options, validFrom string,
	progress Progress,
) (*dataset.Dataset, error) {
	if len(files) > convert.MaxFiles {
		return nil, fmt.Errorf("build: got %d files; the limit is %d", len(files), convert.MaxFiles)
	}
	layers, err := o.Levels()
	if err != nil {
		return nil, err
	}
	r := &inputReader{ctx: ctx, Options: o, layers: layers, size: size, progress: progress}
	for _, f := range files {
		if err := r.readFile(f); err != nil && len(files) > 1 {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		} else if err != nil {
			return nil, err
		}
	}
	if r.prebuilt != nil && len(files) > 1 {
		return nil, errors.New("build: a built dataset cannot be combined with other files")
	}
	if r.prebuilt != nil {
		return r.prebuilt, nil
	}
	var report source.Report
	data, err := r.combine(&report)
	if err != nil {
		return nil, err
	}
	return Build(ctx, data, &report, validFrom, func(stage string, share float64) {
		progress(stage, readingShare+(1-readingShare)*share)
	})
}

// An inputReader reads the input files of a dataset.
type inputReader struct {
	ctx context.Context
	source.Options
	layers          []source.Level // parsed from Options
	bytesRead, size int64
	progress        Progress
	prebuilt        *dataset.Dataset // set if the input is a built dataset
	files           []scannedFile
}

// A scannedFile holds the features of one file.
type scannedFile struct {
	name string
	sets []*source.Set // one per TopoJSON object
}

// readFile detects the format of a file, and reads it.
func (r *inputReader) readFile(f convert.File) error {
	text := bufio.NewReaderSize(&progressReader{r, f}, 1<<16)
	if head, _ := text.Peek(2); string(head) == "\x1f\x8b" { // gzip's magic number
		z, err := gzip.NewReader(text)
		if err != nil {
			return fmt.Errorf("build: decompress: %w", err)
		}
		text = bufio.NewReaderSize(z, 1<<16)
	}
	head, _ := text.Peek(len(dataset.Magic))
	switch {
	case string(head) == dataset.Magic:
		// The encoding is the only option that is allowed with a built dataset.
		if r.Options != (source.Options{Encoding: r.Encoding}) {
			return ErrAlreadyBuilt
		}
		data, err := io.ReadAll(text)
		if err == nil {
			r.prebuilt, err = dataset.Decode(data)
		}
		return err
	case strings.HasPrefix(string(head), zipMagic):
		return convert.Archive(text, r.Encoding, func(f convert.File) error {
			if err := r.readFeatures(bufio.NewReaderSize(f, 1<<16), f); err != nil {
				return fmt.Errorf("%s: %w", f.Name, err)
			}
			return nil
		})
	case strings.HasPrefix(string(head), shapeMagic):
		return errors.New("build: a .shp file has no region names; " +
			"put the .shp, .dbf and .prj files in one ZIP archive")
	}
	return r.readFeatures(text, f)
}

// readFeatures reads GeoJSON, TopoJSON or CSV.
func (r *inputReader) readFeatures(text *bufio.Reader, f convert.File) error {
	head, _ := text.Peek(512)
	// Check the format before decoding the text, because decoding would fail on a binary file with
	// a less helpful error.
	if err := source.CheckFormat(head); err != nil {
		return fmt.Errorf("build: %w", err)
	}
	if !f.IsUTF8 {
		text = bufio.NewReaderSize(charset.NewDecoder(text, r.Encoding), 1<<16)
	}
	sample, err := text.Peek(text.Size())
	if err != nil && err != io.EOF {
		return fmt.Errorf("build: %w", err)
	}
	if convert.HasWKT(sample) {
		table, err := convert.Table(text)
		if err != nil {
			return fmt.Errorf("build: %w", err)
		}
		defer table.Close()
		f.CRS, text = table.CRS, bufio.NewReader(table)
	}
	if len(r.files) == convert.MaxFiles {
		return fmt.Errorf("build: the input has more than %d files", convert.MaxFiles)
	}
	o := r.Options
	o.CRS = cmp.Or(o.CRS, f.CRS)
	if !allSpecifyProperties(r.layers) {
		o.Layers = ""
	}
	var earlier []*source.Set
	if len(r.files) > 0 {
		earlier = r.files[0].sets
	}
	sets, err := source.Scan(text, o, earlier)
	r.files = append(r.files, scannedFile{f.Name, sets})
	return err
}

// progressShare returns the completed fraction of the entire build.
func (r *inputReader) progressShare() float64 {
	if r.size == 0 {
		return 0
	}
	return readingShare * min(float64(r.bytesRead)/float64(r.size), 1)
}

// combine merges all files that were read into one source.Data.
func (r *inputReader) combine(report *source.Report) (*source.Data, error) {
	if len(r.files) > 1 || len(r.files[0].sets) > 1 {
		r.progress("join", readingShare)
	}
	if len(r.files) == 1 {
		return joinObjects(r.files[0].sets, r.Options, r.layers, report)
	}
	var sets []*source.Set
	for _, f := range r.files {
		for _, s := range f.sets[1:] {
			report.Add(s.SkippedFinding(f.sets[0]))
		}
		f.sets[0].Name = f.name
		sets = append(sets, f.sets[0])
	}
	return joinFiles(sets, r.Options, r.layers, report)
}

const (
	zipMagic   = "PK\x03\x04"
	shapeMagic = "\x00\x00\x27\x0a"
)

// A progressReader reports the progress of reading, and fails when the context is canceled.
type progressReader struct {
	*inputReader
	from io.Reader
}

// Read implements io.Reader.
func (c *progressReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.from.Read(p)
	c.bytesRead += int64(n)
	c.progress("read", c.progressShare())
	return n, err
}
