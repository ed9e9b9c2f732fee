// Package convert converts shapefiles, and CSV files with a WKT geometry column, to GeoJSON with
// one feature per line. It does not transform coordinates.
//
// [Shapefile] and [Table] each convert one file and return a [File]. [Archive] does so for each
// file in a ZIP archive.
package convert

import (
	"archive/zip"
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"dongne/full/geo/source"
	"dongne/full/internal/charset"
)

// A File is an input file that is ready to be parsed. If the original file names its coordinate
// system, CRS holds it in a form that source.ParseCRS accepts.
type File struct {
	io.ReadCloser
	Name string // the file's name, if it has one
	CRS  string

	IsUTF8 bool // the text is already decoded
}

// Shapefile opens the shapefile with the given name, such as borders.shp. It also reads the sibling
// files, which have the same base name. The .dbf file has the properties, the .prj file has the
// coordinate system, and the .cpg file has the encoding. An encoding that the caller declares
// overrides the .cpg file.
func Shapefile(files fs.FS, name string, declared charset.Encoding) (File, error) {
	shapes, err := files.Open(name)
	if err != nil {
		return File{}, err
	}
	base := strings.TrimSuffix(name, path.Ext(name))
	table, err := openSibling(files, base, ".dbf")
	if err != nil {
		shapes.Close()
		return File{}, fmt.Errorf("%s: cannot open the .dbf, which has the region names: %w", name, err)
	}
	crs, crsErr := readSibling(files, base, ".prj")
	cpg, cpgErr := readSibling(files, base, ".cpg")
	if err := errors.Join(crsErr, cpgErr); err != nil {
		shapes.Close()
		table.Close()
		return File{}, err
	}
	features := pipe(func(to io.Writer) error {
		defer shapes.Close()
		defer table.Close()
		return writeShapes(to, bufio.NewReaderSize(shapes, 1<<16), table, declared, cpg)
	})
	return File{ReadCloser: features, Name: path.Base(name), CRS: crs, IsUTF8: true}, nil
}

// openSibling opens the file with the same base name and another extension, ignoring case.
func openSibling(files fs.FS, base, extension string) (fs.File, error) {
	entries, err := fs.ReadDir(files, path.Dir(base))
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.EqualFold(e.Name(), path.Base(base)+extension) {
			return files.Open(path.Join(path.Dir(base), e.Name()))
		}
	}
	return nil, fmt.Errorf("%s: %w", path.Base(base)+extension, fs.ErrNotExist)
}

const maxSiblingBytes = 64 << 10 // the limit for a .prj or .cpg file

// readSibling returns the text of a small sibling file, or "" if it does not exist.
func readSibling(files fs.FS, base, extension string) (string, error) {
	f, err := openSibling(files, base, extension)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxSiblingBytes))
	return strings.TrimSpace(string(text)), err
}

// MaxFiles is the maximum number of border files in one dataset.
const MaxFiles = 8

// Archive calls visit for every border file in a ZIP archive. It converts shapefiles to GeoJSON,
// and passes other files on unchanged. It first copies the archive to a temporary file, because a
// ZIP archive has its list of files at the end and cannot be read as a stream.
func Archive(from io.Reader, declared charset.Encoding, visit func(File) error) error {
	temp, err := os.CreateTemp("", "geo-*.zip")
	if err != nil {
		return err
	}
	defer temp.Close()
	os.Remove(temp.Name()) // the space is freed when the file is closed
	size, err := io.Copy(temp, from)
	if err != nil {
		return err
	}
	files, err := zip.NewReader(temp, size)
	if err != nil {
		return fmt.Errorf("read the ZIP archive: %w", err)
	}
	decodeNames(files, declared)
	names := borderFiles(files)
	switch {
	case len(names) == 0:
		return noBordersError(files)
	case len(names) > MaxFiles:
		return fmt.Errorf("the ZIP archive has %d border files, but the limit is %d: %.1000s",
			len(names), MaxFiles, strings.Join(names, ", "))
	}
	for _, name := range names {
		f, err := openBorderFile(files, name, declared)
		if err != nil {
			return err
		}
		if err := errors.Join(visit(f), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// noBordersError returns the error for a ZIP archive without a supported file.
func noBordersError(files *zip.Reader) error {
	for _, f := range files.File {
		switch strings.ToLower(path.Ext(f.Name)) {
		case ".kml":
			return source.UnsupportedFormat("KMZ (KML in a ZIP archive)")
		case ".gpkg":
			return fmt.Errorf("extract %.200q from the ZIP archive: %w",
				f.Name, source.UnsupportedFormat("a GeoPackage"))
		}
	}
	return errors.New("the ZIP archive has no shapefile, GeoJSON or CSV")
}

// borderFiles returns the names of the archive's shapefiles. If there are none, it returns the
// names of the JSON files. If there are no JSON files either, it returns the names of the CSV
// files.
func borderFiles(files *zip.Reader) (names []string) {
	for _, extensions := range [][]string{{".shp"}, {".geojson", ".json", ".topojson"}, {".csv"}} {
		for _, f := range files.File {
			hidden := strings.HasPrefix(path.Base(f.Name), ".") ||
				strings.HasPrefix(f.Name, "__MACOSX/") // macOS metadata
			if slices.Contains(extensions, strings.ToLower(path.Ext(f.Name))) && !hidden {
				names = append(names, f.Name)
			}
		}
		if names != nil {
			break
		}
	}
	return names
}

func openBorderFile(files fs.FS, name string, declared charset.Encoding) (File, error) {
	if strings.EqualFold(path.Ext(name), ".shp") {
		return Shapefile(files, name, declared)
	}
	f, err := files.Open(name)
	return File{ReadCloser: f, Name: path.Base(name)}, err
}

// A pipeReader reads a goroutine's output. Close waits until the goroutine has finished, so that
// the files that the goroutine reads are closed too.
type pipeReader struct {
	*io.PipeReader
	done chan struct{}
}

// Close implements io.Closer.
func (p pipeReader) Close() error {
	err := p.PipeReader.Close()
	<-p.done
	return err
}

// pipe runs write in a goroutine, and returns a reader for its output. If write fails, the reader
// returns that error.
func pipe(write func(to io.Writer) error) io.ReadCloser {
	from, to := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		buffered := bufio.NewWriterSize(to, 1<<16)
		err := write(buffered)
		if err == nil {
			err = buffered.Flush()
		}
		to.CloseWithError(err)
	}()
	return pipeReader{from, done}
}
