package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/geo/tile"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

const findingsShown = 3 // the number of findings to print for each kind

// buildFile builds a dataset and prints its report.
func buildFile(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags, in := flag.NewFlagSet("build", flag.ContinueOnError), input{}
	in.addFlags(flags)
	flags.StringVar(&in.validFrom, "valid-from", "",
		"first `date` on which the dataset is valid, such as 2026-01-31; if unset, today")
	out := flags.String("out", "", "write the dataset to this `file`; if unset, only print the report")
	previous := flags.String("previous", "",
		"keep the IDs that unchanged regions have in this `dataset`, as an upload does")
	rest, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if _, err := time.Parse(time.DateOnly, in.validFrom); err != nil && in.validFrom != "" {
		return terminal.ExitFailed, fmt.Errorf("-valid-from %s: want a date such as 2026-01-31", in.validFrom)
	}
	in.names = append(in.names, rest...)
	start := c.Now()
	d, err := buildInput(ctx, c, in)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if *previous != "" {
		d, err = keepIDs(d, *previous, in.Options)
		if err != nil {
			return terminal.ExitFailed, fmt.Errorf("-previous %s: %w", *previous, err)
		}
	}
	// If the input was already a built dataset, it has its own start date, which -valid-from
	// overrides.
	d.ValidFrom = cmp.Or(in.validFrom, d.ValidFrom)
	var layers []string
	for _, l := range d.Coverage.Layers() {
		layers = append(layers, l.Name+" "+units.Grouped(len(l.Regions)))
	}
	fmt.Fprintf(c.Stderr, "%s; built in %v\n",
		strings.Join(layers, ", "), c.Now().Sub(start).Round(10*time.Millisecond))
	code := printReport(c, &d.Report)
	if *out == "" {
		return code, nil
	}
	data := dataset.Encode(d)
	if err := os.WriteFile(*out, data, 0o644); err != nil {
		return terminal.ExitFailed, err
	}
	fmt.Fprintf(c.Stderr, "%s: version %s, %.1f MB\n",
		*out, dataset.VersionOf(data), float64(len(data))/1e6)
	return code, nil
}

// keepIDs returns d with the IDs that its regions have in the dataset at path.
func keepIDs(d *dataset.Dataset, path string, o source.Options) (*dataset.Dataset, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(data, []byte(dataset.Magic)) {
		return nil, errors.New("the file is not a built dataset; " +
			"use the output of geo build -out, or a file from DATA_DIR/versions")
	}
	previous, err := dataset.Decode(data)
	if err != nil {
		return nil, err
	}
	return build.KeepIDs(d, previous, o)
}

// printReport prints a build report. For each kind of finding, it prints the count and a few
// examples. It then prints the repaired area. It returns terminal.ExitIncomplete if a feature was
// dropped.
func printReport(c *terminal.Command, r *source.Report) (code int) {
	for _, kind := range r.Kinds() {
		fmt.Fprintf(c.Stderr, "%8s  %s\n", units.Grouped(r.Counts[kind]), kind)
		shown := 0
		for _, f := range r.Findings {
			if f.Refused {
				code = terminal.ExitIncomplete
			}
			if f.Kind != kind || shown == findingsShown {
				continue
			}
			shown++
			where, text := f.Feature, f.Text()
			if f.Lon != 0 || f.Lat != 0 { // 0,0 means that the finding has no location
				where += fmt.Sprintf(" at %v,%v", f.Lon, f.Lat)
			}
			if where != "" {
				text = strings.TrimSpace(where) + ": " + text
			}
			fmt.Fprintln(c.Stderr, "          "+c.Paint(terminal.Faint, terminal.EscapeControls(text, "")))
		}
	}
	if r.Repaired.Area > 0 {
		fmt.Fprintln(c.Stderr, terminal.EscapeControls(r.Repaired.String(), ""))
	}
	return code
}

// writeBlocks writes a dataset's blocks as GeoJSON, and optionally a picture of each stage.
func writeBlocks(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags, in := flag.NewFlagSet("narrow", flag.ContinueOnError), input{}
	in.addFlags(flags)
	out := flags.String("out", "", "write the blocks to this `file`; if unset, to standard output")
	pictures := flags.String("pictures", "", "write an SVG picture of each stage to this `directory`")
	rest, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	in.names = append(in.names, rest...)
	d, err := buildInput(ctx, c, in)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if len(d.Pictures) == 0 {
		return terminal.ExitFailed, errors.New(
			"the input has no buildings (points without names), which are required to create blocks")
	}
	if *pictures != "" {
		for _, p := range d.Pictures {
			path := filepath.Join(*pictures, p.Name+".svg")
			if err := os.WriteFile(path, []byte(p.SVG), 0o644); err != nil {
				return terminal.ExitFailed, err
			}
		}
	}
	if *out == "" || *out == "-" {
		return terminal.ExitOK, writeFeatures(bufio.NewWriter(c.Stdout), d.Coverage)
	}
	file, err := os.Create(*out)
	if err != nil {
		return terminal.ExitFailed, err
	}
	return terminal.ExitOK, errors.Join(writeFeatures(bufio.NewWriter(file), d.Coverage), file.Close())
}

// writeFeatures writes the regions of the finest layer, one feature per line.
func writeFeatures(w *bufio.Writer, c *region.Coverage) error {
	for number, r := range c.Layers()[0].Regions {
		fields := map[string]string{"id": r.ID, "name": r.Name}
		for i, parent := 1, r.Parent; parent != region.None; i++ {
			l := c.Layers()[i]
			fields[l.Name] = l.Regions[parent].ID
			parent = l.Regions[parent].Parent
		}
		properties, err := json.Marshal(fields)
		if err != nil {
			return err
		}
		geometry := tile.GeoJSON(nil, c, 0, int32(number), region.MaxZoom)
		fmt.Fprintf(w, `{"type":"Feature","properties":%s,"geometry":%s}`+"\n", properties, geometry)
	}
	return w.Flush()
}
