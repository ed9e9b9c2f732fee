package split

import (
	"context"
	"strings"

	"dongne/logs/line"
	"dongne/logs/query"
)

// levelField is the column with each line's level (line.Level), or "" if the line has none. It
// belongs to no shape, and its name is not valid in JSON. A query for the field level also reads
// it. Splits of the first version lack it; see addLevelColumn.
var levelField = field{"\xfe", quoted}

const (
	levelColumn = 0       // the level column's number, unless it is derived
	levelPath   = "level" // the field name under which queries see it

	// currentLevels is set in the letters of a level column that was filled by the current rules of
	// line.Level. Earlier versions ignore the bit. If the rules change, use the next higher bit.
	currentLevels = 1 << 27
)

// hasCurrentLevels reports whether the level column agrees with line.Level.
func (view *BlockView) hasCurrentLevels() bool {
	columns := view.Block.columns
	return view.source == nil || len(columns) > 0 && columns[levelColumn].letters&currentLevels != 0
}

// matchLevels returns the candidates that match a term from query.Level.
func (view *BlockView) matchLevels(
	ctx context.Context, leaf *query.Leaf, candidates lineSet,
) (matched lineSet, err error) {
	if !view.hasCurrentLevels() {
		return candidates, nil
	}
	if err := view.load(ctx, []int{levelColumn}); err != nil {
		return matched, err
	}
	view.content.columns[levelColumn].match(leaf, &candidates, &matched)
	return matched, nil
}

// levelName normalizes a value of the field level, like the level column. The value and the result
// are JSON, except that the result for an empty string is "".
func levelName(text string) string {
	if level := line.ParseLevel(strings.Trim(text, `"`)); level != "" {
		return `"` + level + `"`
	}
	if text == `""` {
		return ""
	}
	return text
}

// levelCounts returns the number of lines with each level, or nil if the footer lacks any of them.
func (view *BlockView) levelCounts() []valueCount {
	columns := view.columnsOf(levelPath)
	c := &view.Block.columns[columns[0]]
	counts := make([]valueCount, 0, len(c.counts))
	for _, value := range c.counts {
		value.text = levelName(value.text)
		if value.text == "" && len(columns) > 1 {
			return nil // a field may hold a value that is not a known level
		}
		counts = append(counts, value)
	}
	return counts
}
