package cli

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"

	"dongne/full/geo/build"
	"dongne/full/geo/diff"
	"dongne/full/geo/region"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

const changesShown = 10 // the number of changes to print for each kind

// compareFiles prints the changes between two files. Like diff(1), it exits with 1 if there are
// any.
func compareFiles(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags, in := flag.NewFlagSet("diff", flag.ContinueOnError), input{}
	in.addFormatFlags(flags)
	asJSON := flags.Bool("json", !c.Interactive,
		"print the full result as JSON, including the areas that moved between regions; "+
			"the default if standard output is not a terminal")
	names, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if len(names) != 2 {
		return terminal.ExitFailed, errors.New("diff requires two files: geo diff OLD NEW")
	}
	var coverages [2]*region.Coverage
	for i, name := range names {
		in.names = []string{name}
		d, err := buildInput(ctx, c, in)
		// A built dataset accepts no format options. Assume that they are meant for the other file,
		// and read this one again without them.
		if errors.Is(err, build.ErrAlreadyBuilt) && name != "-" {
			d, err = buildInput(ctx, c, input{names: []string{name}})
		}
		if err != nil {
			return terminal.ExitFailed, fmt.Errorf("%s: %w", name, err)
		}
		coverages[i] = d.Coverage
	}
	d := diff.Compare(coverages[0], coverages[1])
	code := terminal.ExitOK
	for i := range d.Layers {
		if changes := groupChanges(&d.Layers[i]); len(changes) > 0 {
			code = terminal.ExitIncomplete
		}
	}
	if *asJSON {
		out := json.NewEncoder(c.Stdout)
		out.SetEscapeHTML(false)
		return code, out.Encode(d)
	}
	for i := range d.Layers {
		printLayerDiff(c, &d.Layers[i])
	}
	return code, nil
}

// A changeGroup lists the regions that have one kind of change.
type changeGroup struct {
	kind    string
	regions []string
}

// groupChanges returns the non-empty groups of changes in a layer.
func groupChanges(l *diff.Layer) (groups []changeGroup) {
	add := func(kind string, regions []string) {
		if len(regions) > 0 {
			groups = append(groups, changeGroup{kind, regions})
		}
	}
	places := func(list []diff.Place) (regions []string) {
		for _, p := range list {
			regions = append(regions, p.ID+" "+p.Name)
		}
		return regions
	}
	changes := func(list []diff.Change) (regions []string) {
		for _, r := range list {
			regions = append(regions, fmt.Sprintf("%s %s: from %s to %s", r.ID, r.Name, r.From, r.To))
		}
		return regions
	}
	var reshaped []string
	for _, r := range l.Reshaped {
		reshaped = append(reshaped,
			fmt.Sprintf("%s %s: from %.3f to %.3f km²", r.ID, r.Name, r.Before/1e6, r.After/1e6))
	}
	add("added", places(l.Added))
	add("removed", places(l.Removed))
	add("renamed", changes(l.Renamed))
	add("recoded", changes(l.Recoded))
	add("moved", changes(l.Moved))
	add("reshaped", reshaped)
	return groups
}

// printLayerDiff prints the number of changes of each kind, with a few examples.
func printLayerDiff(c *terminal.Command, l *diff.Layer) {
	fmt.Fprintf(c.Stdout, "%s: %.2f %% of the land was reassigned\n", l.Name, 100*l.Changed)
	for _, change := range groupChanges(l) {
		fmt.Fprintf(c.Stdout, "%8s %s\n", units.Grouped(len(change.regions)), change.kind)
		for i, text := range change.regions {
			if i == changesShown {
				fmt.Fprintln(c.Stdout, "           …")
				break
			}
			fmt.Fprintln(c.Stdout, "           "+terminal.EscapeControls(text, ""))
		}
	}
}
