package split

import (
	"strings"

	"dongne/logs/line"
)

// levelField is the column of the lines' levels (line.Level), "" for none, which is the first of a block and in no shape. Its name is no JSON text.
// The field level is about it, too. In splits of the first version it is derived: see addLevelColumn.
var levelField = field{"\xfe", quoted}

const (
	levelColumn = 0       // its place in a block that was made here
	levelPath   = "level" // the field that asks for it
)

// levelName returns a value of the field level as the column would have it, both as JSON; "" for "".
func levelName(text string) string {
	if level := line.LevelNamed(strings.Trim(text, `"`)); level != "" {
		return `"` + level + `"`
	}
	if text == `""` {
		return ""
	}
	return text
}

// levelCounts returns how many lines have each level, if that was counted for all of them when the block was written.
func (p *Piece) levelCounts() []valueCount {
	columns := p.columnsOf(levelPath)
	c := &p.Block.columns[columns[0]]
	counts := make([]valueCount, 0, len(c.counts))
	for _, value := range c.counts {
		if value.text = levelName(value.text); value.text == "" && len(columns) > 1 {
			return nil // another column may say what is no level
		}
		counts = append(counts, value)
	}
	return counts
}
