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

	"dongne/geo/convert"
	"dongne/geo/dataset"
	"dongne/geo/source"
	"dongne/internal/charset"
)

// reading is which part of the time goes into reading a file.
const reading = 0.25

// ErrFinished: there are options for a file that needs none.
var ErrFinished = errors.New("build: the file is already a built dataset; " +
	"omit the options id, name, layers and crs")

// File makes the data set of a file, of so many bytes or 0 if that is not known, which may be packed with gzip. A data set itself stays as it is.
func File(ctx context.Context, file io.Reader, bytes int64, o source.Options, validFrom string, progress Progress) (*dataset.Dataset, error) {
	return Files(ctx, []convert.File{{ReadCloser: io.NopCloser(file)}}, bytes, o, validFrom, progress)
}

// Files makes the data set of files that are levels of the same land, such as neighbourhoods and districts, or of one file.
func Files(ctx context.Context, files []convert.File, bytes int64, o source.Options, validFrom string, progress Progress) (*dataset.Dataset, error) {
	if len(files) > convert.MaxFiles {
		return nil, fmt.Errorf("build: got %d files; the limit is %d", len(files), convert.MaxFiles)
	}
	layers, err := o.Levels()
	if err != nil {
		return nil, err
	}
	r := &reader{ctx: ctx, Options: o, layers: layers, bytes: bytes, progress: progress}
	for _, f := range files {
		if err := r.file(f); err != nil && len(files) > 1 {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		} else if err != nil {
			return nil, err
		}
	}
	if r.finished != nil && len(files) > 1 {
		return nil, errors.New("build: a built dataset cannot be combined with other files")
	}
	if r.finished != nil {
		return r.finished, nil
	}
	var found source.Report
	data, err := r.join(&found)
	if err != nil {
		return nil, err
	}
	return Build(ctx, data, &found, validFrom, func(stage string, share float64) { progress(stage, reading+(1-reading)*share) })
}

// reader reads the files of a data set.
type reader struct {
	ctx context.Context
	source.Options
	layers      []source.Level // of Options
	read, bytes int64
	progress    Progress
	finished    *dataset.Dataset // one that is built already
	files       []scanned
}

// scanned is a file that is read.
type scanned struct {
	name string
	sets []*source.Set // more than one: the objects of a Topology
}

// file reads one, of whatever form it is.
func (r *reader) file(f convert.File) error {
	text := bufio.NewReaderSize(&counter{r, f}, 1<<16)
	if head, _ := text.Peek(2); string(head) == "\x1f\x8b" {
		z, err := gzip.NewReader(text)
		if err != nil {
			return fmt.Errorf("build: decompress: %w", err)
		}
		text = bufio.NewReaderSize(z, 1<<16)
	}
	head, _ := text.Peek(len(dataset.Magic))
	switch {
	case string(head) == dataset.Magic:
		if r.Options != (source.Options{Encoding: r.Encoding}) {
			return ErrFinished
		}
		data, err := io.ReadAll(text)
		if err == nil {
			r.finished, err = dataset.Decode(data)
		}
		return err
	case strings.HasPrefix(string(head), zipMagic):
		return convert.Archive(text, r.Encoding, func(f convert.File) error {
			if err := r.features(bufio.NewReaderSize(f, 1<<16), f); err != nil {
				return fmt.Errorf("%s: %w", f.Name, err)
			}
			return nil
		})
	case strings.HasPrefix(string(head), shapeMagic):
		return errors.New("build: a .shp file has no region names; " +
			"put the .shp, .dbf and .prj files in one ZIP archive")
	}
	return r.features(text, f)
}

// features reads GeoJSON, TopoJSON or a table.
func (r *reader) features(text *bufio.Reader, f convert.File) error {
	head, _ := text.Peek(512)
	if err := source.CheckFormat(head); err != nil { // before its bytes are taken for text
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
	if !byProperties(r.layers) {
		o.Layers = ""
	}
	var before []*source.Set
	if len(r.files) > 0 {
		before = r.files[0].sets
	}
	sets, err := source.Scan(text, o, before)
	r.files = append(r.files, scanned{f.Name, sets})
	return err
}

// share returns how much is read, of all that there is to do.
func (r *reader) share() float64 {
	if r.bytes == 0 {
		return 0
	}
	return reading * min(float64(r.read)/float64(r.bytes), 1)
}

// join makes one Data of what is read.
func (r *reader) join(found *source.Report) (*source.Data, error) {
	if len(r.files) > 1 || len(r.files[0].sets) > 1 {
		r.progress("join", reading)
	}
	if len(r.files) == 1 {
		return joinObjects(r.files[0].sets, r.Options, r.layers, found)
	}
	var all []*source.Set
	for _, f := range r.files {
		for _, s := range f.sets[1:] {
			found.Add(s.SkippedFinding(f.sets[0]))
		}
		f.sets[0].Name = f.name
		all = append(all, f.sets[0])
	}
	return joinFiles(all, r.Options, r.layers, found)
}

const (
	zipMagic   = "PK\x03\x04"
	shapeMagic = "\x00\x00\x27\x0a"
)

// counter reports the progress of reading, and fails when the context is canceled.
type counter struct {
	*reader
	from io.Reader
}

// Read implements io.Reader.
func (c *counter) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.from.Read(p)
	c.read += int64(n)
	c.progress("read", c.share())
	return n, err
}
