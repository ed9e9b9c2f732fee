// Package cli makes up countries, makes data sets of files and compares them, and asks where points lie, from a terminal or a script.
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

	"dongne/geo/build"
	"dongne/geo/convert"
	"dongne/geo/dataset"
	"dongne/geo/source"
	"dongne/internal/charset"
	"dongne/internal/terminal"
)

const usage = `Usage:

  geo generate                  writes a country that nobody lives in, as GeoJSON, a feature a line; -faults: with the faults of real data
  geo build FILE…               says what is wrong with boundaries and what was done about it; -out FILE: writes the data set
  geo narrow FILE…              divides neighbourhoods by what people do not walk across, and writes them as GeoJSON; -pictures FOLDER: how
  geo lookup LON,LAT…           says in which regions points lie, as geo knows them, or with -in a file; - is a point a line of the standard input
  geo diff OLD NEW              says what changed from one file to another

FILE is GeoJSON, TopoJSON, a shapefile (or a ZIP archive with one), CSV with geometries, or a data set, plain or gzip; - is the standard input.
Several files, or several in a ZIP archive, are levels of the same land, such as neighbourhoods and districts. GEO_URL is where geo runs (http://127.0.0.1:8083).
`

// Commands are those that have something to do with data sets or a running geo.
var Commands = terminal.Set{Service: "geo", Port: 8083, Usage: usage, Funcs: map[string]terminal.Func{
	"generate": generate, "build": buildFile, "narrow": narrow, "lookup": lookup, "diff": compare}}

// input is which files make a data set, and how they are to be read.
type input struct {
	names     []string // more than one are levels of the same land
	validFrom string   // empty: today
	source.Options
}

// in adds the flag that names a file, and flags.
func (in *input) in(set *flag.FlagSet) {
	set.Func("in", "`file` of boundaries", func(name string) error {
		in.names = append(in.names, name)
		return nil
	})
	in.flags(set)
}

// flags adds those that say how it is to be read.
func (in *input) flags(set *flag.FlagSet) {
	set.StringVar(&in.ID, "id", "", "the `property` that is a region's id; without it, guessed")
	set.StringVar(&in.Name, "name", "", "the `property` that is its name")
	set.StringVar(&in.CRS, "crs", "", "the `system` of coordinates that are no degrees, such as EPSG:5186; without it, what the file says")
	set.Func("encoding", charset.FlagUsage+"; overrides the .cpg of a shapefile", in.setEncoding)
	set.StringVar(&in.Layers, "layers", "", "`layers`, the finest first: neighbourhood,district for a file each, or with the properties that have their ids and names, "+
		"such as neighbourhood=adm_cd:adm_nm,district=sgg")
}

// setEncoding also accepts an encoding that is known but not supported. Reading then fails with the
// command that converts that kind of file, which is not iconv for a shapefile.
func (in *input) setEncoding(name string) error {
	in.Encoding = charset.Label(name)
	if in.Encoding.IsDeclared() {
		return nil
	}
	return in.Encoding.Set(name)
}

const barEvery = 100 * time.Millisecond

// open makes the data set of files, and shows how far it is.
func open(ctx context.Context, c *terminal.Command, in input) (*dataset.Dataset, error) {
	if len(in.names) == 0 {
		return nil, errors.New("which file? - is the standard input")
	}
	var files []convert.File
	bytes := int64(0)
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
		files, bytes = append(files, f), bytes+size
	}
	began, shown := c.Now(), time.Time{}
	defer c.Clear()
	return build.Files(ctx, files, bytes, in.Options, cmp.Or(in.validFrom, began.Format(time.DateOnly)), func(stage string, share float64) {
		if now := c.Now(); c.Progress && now.Sub(shown) >= barEvery {
			shown = now
			c.Clear()
			fmt.Fprint(c.Stderr, terminal.Share(max(share, 0.001), now.Sub(began), stage, true))
		}
	})
}

// openFile opens one, of so many bytes or 0 if that is not known.
func openFile(c *terminal.Command, name string, encoding charset.Encoding) (f convert.File, bytes int64, err error) {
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
	if about, err := opened.Stat(); err == nil {
		bytes = about.Size()
	}
	return convert.File{ReadCloser: opened, Name: filepath.Base(name)}, bytes, nil
}
