package main

import (
	"encoding/xml"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

type svgElement struct {
	XMLName xml.Name
	Class   string `xml:"class,attr"`
	Path    string `xml:"d,attr"`
	X       int    `xml:"x,attr"`
	Y       int    `xml:"y,attr"`
	Text    string `xml:",chardata"`
}

type svgImage struct {
	Width    int          `xml:"width,attr"`
	Height   int          `xml:"height,attr"`
	Elements []svgElement `xml:",any"`
}

// parseSVG checks that an image is XML with only the expected elements, and that all text is in view.
func parseSVG(t *testing.T, data []byte) (image svgImage) {
	t.Helper()
	if err := xml.Unmarshal(data, &image); err != nil {
		t.Fatalf("%v in\n%s", err, data)
	}
	for _, e := range image.Elements {
		if !slices.Contains([]string{"style", "line", "path", "text"}, e.XMLName.Local) {
			t.Errorf("the image has the element %+v", e)
		}
		isOutside := e.X < 0 || e.X+textWidth(e.Text) > image.Width || e.Y > image.Height
		if e.XMLName.Local == "text" && isOutside {
			t.Errorf("%+v is outside of %d×%d", e, image.Width, image.Height)
		}
	}
	return image
}

func (image svgImage) find(name, class string) (found []svgElement) {
	for _, e := range image.Elements {
		if e.XMLName.Local == name && e.Class == class {
			found = append(found, e)
		}
	}
	return found
}

// describe returns the lanes that each path of a class starts and ends nearest to.
func (image svgImage) describe(class string) string {
	nearest := func(x int) string {
		distance := func(e svgElement) int {
			d := e.X + textWidth(e.Text)/2 - x
			return d * d
		}
		lanes := image.find("text", "name")
		return slices.MinFunc(lanes, func(a, b svgElement) int { return distance(a) - distance(b) }).Text
	}
	var paths []string
	for _, e := range image.find("path", class) {
		var from, y, to int
		if n, _ := fmt.Sscanf(e.Path, "M%d %d H%d", &from, &y, &to); n == 3 {
			paths = append(paths, nearest(from)+">"+nearest(to))
		} else {
			paths = append(paths, nearest(from))
		}
	}
	return strings.Join(paths, " ")
}

func TestDiagramMarks(t *testing.T) {
	image := parseSVG(t, drawDiagram("", []string{"n0", "n1", "n2"}, excerpt{
		1:  `0.10s c7 -> n0 add {}`,
		2:  `0.20s FAULT: [n0 n2] cannot reach the other nodes`,
		3:  `0.30s n0 -> n1 LOST gossip {}`,
		4:  `0.40s FAULT: n2 is killed and restarted`,
		5:  `0.50s FAULT: the partition has ended`,
		6:  `0.60s n1 -> seq-kv read "x" {} => STALE read_ok {}`,
		7:  `0.70s n2 -> lin-kv cas "x" {} => LOST cas_ok {}`,
		8:  `0.80s FAULT: n1 cannot reach the stores`,
		9:  `0.90s n1 -> lin-kv LOST read "x" {}`,
		10: `1.00s n0 -> c7 error {}`,
	}, 10))
	for class, want := range map[string]string{
		"client": "c7>n0",
		"node":   "n1>seq-kv n2>lin-kv",
		"LOST":   "n0>n1 lin-kv>n2 n1>lin-kv",
		"STALE":  "seq-kv>n1",
		"error":  "n0>c7",
		"fault":  "n2",
		"cut":    "n0 n2 n0 n2 n0 n2 n1 n1", // one for each row
	} {
		if got := image.describe(class); got != want {
			t.Errorf("the paths of the class %s are at %q, want %q", class, got, want)
		}
	}
	if got, want := image.failingLabel(), "n0 → c7 error {}"; got != want {
		t.Errorf("the highlighted message is %q, want %q", got, want)
	}
}

// failingLabel returns the label of the message that is highlighted.
func (image svgImage) failingLabel() string {
	for _, highlight := range image.find("path", "failing") {
		var x, y int
		fmt.Sscanf(highlight.Path, "M%d %d", &x, &y)
		for _, e := range image.Elements {
			if strings.Contains(e.Text, " → ") && max(e.Y-y, y-e.Y) < rowHeight/2 {
				return e.Text
			}
		}
	}
	return ""
}

func TestDiagramHighlightsTheFailingMessage(t *testing.T) {
	for want, node := range map[string]fakeNode{
		" echo_ok {": func(*harness, message) object { return object{"echo": "wrong"} },
		" echo {": func(h *harness, m message) object { // Its own request is later in the log.
			callFrom(h, m.Dest, "lin-kv", object{"type": "read"}, 1)
			h.sleep(forever)
			return nil
		},
	} {
		_, path, _ := strings.Cut(runVerdict(t, "-w echo", node), "\nDiagram: ")
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := parseSVG(t, data).failingLabel(); !strings.Contains(got, want) {
			t.Errorf("the highlighted message is %q, want %q", got, want)
		}
	}
}

func TestDiagramKeepsTextAsText(t *testing.T) {
	const markup = `"><script>alert(1)</script>&amp;]]>`
	title := markup + "\x00\xff\uffff" + strings.Repeat("x", 300)
	image := parseSVG(t, drawDiagram(title, []string{"n0"}, excerpt{1: "0.10s n0 -> n0 " + markup}, 0))
	if got := image.find("text", "node"); len(got) != 1 || got[0].Text != "n0 → n0 "+markup {
		t.Errorf("the labels are %+v, want one with %s", got, markup)
	}
}

func TestDiagramWithManyLanes(t *testing.T) {
	var nodes []string
	lines := excerpt{}
	for i := range 25 {
		nodes = append(nodes, fmt.Sprint("n", i))
		lines[i+1] = fmt.Sprintf("0.10s n%d -> c%[1]d read_ok %s", i, strings.Repeat("9", 200))
	}
	names := parseSVG(t, drawDiagram("", nodes, lines, 0)).find("text", "name")
	if want := 2 * (25 + 25 + 2); len(names) != want {
		t.Fatalf("the lanes have %d names, want %d in two rows", len(names), want)
	}
	for i, name := range names[1:] {
		if left := names[i]; left.Y == name.Y && left.X+textWidth(left.Text) >= name.X {
			t.Errorf("%+v touches %+v", left, name)
		}
	}
}
