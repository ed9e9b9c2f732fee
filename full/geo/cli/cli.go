// Package cli implements geo's subcommands, which generate sample data, build and compare datasets,
// split neighborhoods into blocks, and look up points. [Commands] lists them.
package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/geo/build"
	"dongne/full/geo/convert"
	"dongne/full/geo/dataset"
	"dongne/full/geo/source"
	"dongne/full/internal/charset"
	"dongne/full/internal/terminal"
)

const usage = `Usage:

  geo generate          write a synthetic country as GeoJSON, one feature per line
  geo build FILE…       check and repair borders, print a report, and with -out write the dataset
  geo narrow FILE…      split neighborhoods into blocks along barriers, and write them as GeoJSON
  geo lookup LON,LAT…   print the regions that contain each point; - reads one point per line
  geo diff OLD NEW      print the changes between two files

FILE is GeoJSON, TopoJSON, a shapefile, a ZIP archive, CSV with a WKT column, or a built dataset.
It may be gzip-compressed, and - is standard input. Several files, or the files of a ZIP archive,
are read as levels of the same territory, such as neighborhoods and districts.

lookup queries the service at GEO_URL (default http://127.0.0.1:8083), unless -in names a file.
`

// Commands are geo's subcommands.
var Commands = terminal.Set{
	Service: "geo",
	Port:    8083,
	Usage:   usage,
	Funcs: map[string]terminal.Func{
		"generate": generate,
		"build":    buildFile,
		"narrow":   writeBlocks,
		"lookup":   lookup,
		"diff":     compareFiles,
	},
}

// An input specifies the files of a dataset, and how to read them.
type input struct {
	names     []string // several files are levels of the same territory
	validFrom string   // empty means today
	source.Options
}

// addFlags defines the flag -in, and the flags that control how files are read.
func (in *input) addFlags(set *flag.FlagSet) {
	const help = "read borders from this `file`; repeat the flag for several levels"
	set.Func("in", help, func(name string) error {
		in.names = append(in.names, name)
		return nil
	})
	in.addFormatFlags(set)
}

// addFormatFlags defines the flags that control how files are read.
func (in *input) addFormatFlags(set *flag.FlagSet) {
	set.StringVar(&in.ID, "id", "", "`property` that holds a region's ID; if unset, it is guessed")
	set.StringVar(&in.Name, "name", "", "`property` that holds a region's name; if unset, it is guessed")
	set.StringVar(&in.CRS, "crs", "",
		"coordinate reference `system` of the input, such as EPSG:5186; if unset, it is read from the file")
	set.Func("encoding", charset.FlagUsage+"; overrides the .cpg of a shapefile", in.setEncoding)
	set.StringVar(&in.Layers, "layers", "",
		"`layers` from finest to coarsest: one name per file, such as neighbourhood,district, "+
			"or with their ID and name properties, such as neighbourhood=adm_cd:adm_nm,district=sgg")
}

// setEncoding handles the flag -encoding. It also accepts the name of an encoding that geo
// recognizes but cannot decode. The error is then delayed until the file is read and its format is
// known, so that the message can suggest the right conversion command: ogr2ogr for a shapefile, and
// iconv for other files.
func (in *input) setEncoding(name string) error {
	in.Encoding = charset.Label(name)
	if in.Encoding.IsDeclared() {
		return nil
	}
	return in.Encoding.Set(name)
}

const progressInterval = 100 * time.Millisecond

// buildInput builds a dataset from the input files, and shows a progress bar.
func buildInput(ctx context.Context, c *terminal.Command, in input) (*dataset.Dataset, error) {
	if len(in.names) == 0 {
		return nil, errors.New("no input file; name a file, or use - for standard input")
	}
	var files []convert.File
	totalBytes := int64(0)
	defer func() {
		for _, f := range files {
			f.Close()
		}
	}()
	for _, name := range in.names {
		f, size, err := openFile(c, name, in.Encoding)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
		totalBytes += size
	}
	start, lastShown := c.Now(), time.Time{}
	defer c.ClearProgress()
	showProgress := func(stage string, share float64) {
		if now := c.Now(); c.ShowProgress && now.Sub(lastShown) >= progressInterval {
			lastShown = now
			c.ClearProgress()
			fmt.Fprint(c.Stderr, terminal.FormatProgress(max(share, 0.001), now.Sub(start), stage, true))
		}
	}
	validFrom := cmp.Or(in.validFrom, start.Format(time.DateOnly))
	d, err := build.Files(ctx, files, totalBytes, in.Options, validFrom, showProgress)
	return d, charset.Explain(err, charset.FlagOption)
}

// openFile opens an input file, or standard input for "-". The returned size is 0 if it is unknown.
func openFile(
	c *terminal.Command, name string, encoding charset.Encoding,
) (f convert.File, size int64, err error) {
	if name == "-" {
		return convert.File{ReadCloser: io.NopCloser(c.Stdin)}, 0, nil
	}
	if strings.EqualFold(filepath.Ext(name), ".shp") {
		f, err = convert.Shapefile(os.DirFS(filepath.Dir(name)), filepath.Base(name), encoding)
		return f, 0, err
	}
	opened, err := os.Open(name)
	if err != nil {
		return f, 0, err
	}
	if info, err := opened.Stat(); err == nil {
		size = info.Size()
	}
	return convert.File{ReadCloser: opened, Name: filepath.Base(name)}, size, nil
}
