package dataset

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/wire"
)

// Encode returns the file that stores a dataset.
func Encode(d *Dataset) []byte {
	report, err := json.Marshal(d.Report)
	if err != nil {
		panic("dataset: cannot encode the report: " + err.Error())
	}
	layers := d.Coverage.Layers()
	about := wire.AppendString(nil, d.ValidFrom)
	about = binary.AppendUvarint(about, uint64(len(layers)))
	var marks []Mark
	var regions []byte
	for i, l := range layers {
		about = wire.AppendString(about, l.Name)
		about = binary.AppendUvarint(about, uint64(len(l.Regions)))
		for number, r := range l.Regions {
			marks = append(marks, d.Mark(i, int32(number)))
			regions = wire.AppendString(regions, r.ID)
			regions = wire.AppendString(regions, r.Name)
			regions = binary.AppendUvarint(regions, uint64(r.Parent+1))
			regions = wire.AppendString(regions, r.Properties)
		}
	}
	pictures := binary.AppendUvarint(nil, uint64(len(d.Pictures)))
	for _, p := range d.Pictures {
		pictures = wire.AppendString(pictures, p.Name)
		pictures = wire.AppendString(pictures, p.SVG)
	}
	return assembleFile([...][]byte{
		about, appendMarks(nil, marks), regions, appendArcs(nil, d.Coverage), report, pictures,
	})
}

func appendArcs(b []byte, c *region.Coverage) []byte {
	points := 0
	for i := range c.Arcs() {
		points += len(c.Arc(int32(i)).Points)
	}
	b = binary.AppendUvarint(b, uint64(points))
	b = binary.AppendUvarint(b, uint64(c.Arcs()))
	var last plane.Point
	for i := range c.Arcs() {
		a := c.Arc(int32(i))
		b = binary.AppendUvarint(b, uint64(a.Left+1))
		b = binary.AppendUvarint(b, uint64(a.Right+1))
		b = binary.AppendUvarint(b, uint64(len(a.Points)))
		for j, p := range a.Points {
			b = binary.AppendVarint(b, int64(p.X)-int64(last.X))
			b = binary.AppendVarint(b, int64(p.Y)-int64(last.Y))
			b = append(b, a.Zooms[j])
			last = p
		}
	}
	return b
}

// Inspect verifies all checksums of a file of the given size, and returns its summary. It returns
// ErrDamaged if the file is invalid.
func Inspect(file io.Reader, size int) (*Summary, error) {
	version, sections, err := readSections(file, size, 2) // keep only "about" and "marks"
	if err != nil {
		return nil, err
	}
	return summarize(version, sections[0], sections[1])
}

func summarize(version string, about, marks sectionReader) (*Summary, error) {
	s := &Summary{Version: version, ValidFrom: about.Text()}
	regions := 0
	for range about.Count(2) { // a layer needs at least 2 bytes
		l := Layer{Name: about.Text(), Regions: about.UvarintBelow(math.MaxInt32)}
		s.Layers = append(s.Layers, l)
		regions += l.Regions
	}
	if len(s.Layers) == 0 {
		about.Failf("no layers")
	}
	s.Marks = readMarks(marks, regions)
	if err := cmp.Or(about.finish(), marks.finish()); err != nil {
		return nil, err
	}
	return s, nil
}

// Decode parses a dataset file. If the file is invalid, it returns ErrDamaged with the position of
// the damage.
func Decode(file []byte) (*Dataset, error) {
	version, sections, err := readSections(bytes.NewReader(file), len(file), len(sectionNames))
	if err != nil {
		return nil, err
	}
	summary, err := summarize(version, sections[0], sections[1])
	if err != nil {
		return nil, err
	}
	d := &Dataset{Version: version, ValidFrom: summary.ValidFrom}
	regions, borders, report, pictures := sections[2], sections[3], sections[4], sections[5]
	layers := readLayers(regions, summary.Layers)
	arcs := readArcs(borders, summary.Layers[0].Regions)
	if err := json.Unmarshal(report.Next(report.Len()), &d.Report); err != nil {
		report.FailAt(0, "%w", err)
	}
	for range pictures.Count(2) { // a picture needs at least 2 bytes
		d.Pictures = append(d.Pictures, Picture{pictures.Text(), pictures.Text()})
	}
	if err := cmp.Or(regions.finish(), borders.finish(), report.finish(), pictures.finish()); err != nil {
		return nil, err
	}
	d.Coverage, err = region.New(arcs, layers)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return d, nil
}

func readLayers(r sectionReader, summaries []Layer) []region.Layer {
	const minRegionBytes = 4
	layers := make([]region.Layer, len(summaries))
	for i, l := range summaries {
		parents := 0
		if i+1 < len(summaries) {
			parents = summaries[i+1].Regions
		}
		if l.Regions > r.Len()/minRegionBytes {
			r.Failf("too short for %d regions of the layer %q", l.Regions, l.Name)
			break
		}
		layers[i] = region.Layer{Name: l.Name, Regions: make([]region.Region, l.Regions)}
		for n := range layers[i].Regions {
			layers[i].Regions[n] = region.Region{
				ID:         r.Text(),
				Name:       r.Text(),
				Parent:     int32(r.UvarintBelow(parents+1)) - 1,
				Properties: r.Text(),
			}
		}
	}
	return layers
}

func readArcs(r sectionReader, regions int) []region.Arc {
	const minArcBytes, minPointBytes = 3, 3
	total := r.Count(minPointBytes)
	points, zooms := make([]plane.Point, total), make([]uint8, total) // shared by all arcs
	arcs := make([]region.Arc, r.Count(minArcBytes))
	var x, y int64
	for i := range arcs {
		left, right := r.UvarintBelow(regions+1), r.UvarintBelow(regions+1) // index + 1, or 0 for no region
		n := r.UvarintBelow(len(points) + 1)                                // the number of points in this arc
		for j := range n {
			x, y, zooms[j] = x+r.Varint(), y+r.Varint(), r.Byte()
			if x != int64(int32(x)) || y != int64(int32(y)) {
				r.Failf("a point is out of range")
				break
			}
			points[j] = plane.Point{X: int32(x), Y: int32(y)}
		}
		if n < 2 {
			r.Failf("an arc has only %d points", n)
			return nil
		}
		arcs[i] = region.Arc{
			Points: points[:n:n],
			Zooms:  zooms[:n:n],
			Left:   int32(left) - 1,
			Right:  int32(right) - 1,
		}
		points, zooms = points[n:], zooms[n:]
	}
	if len(points) > 0 {
		r.Failf("%d points are missing", len(points))
	}
	return arcs
}
