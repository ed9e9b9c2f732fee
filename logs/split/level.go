package split

import (
	"context"
	"strings"

	"dongne/logs/line"
	"dongne/logs/query"
)

// levelField is the column with each line's level (line.Level), or "" if the line has none. It
// belongs to no shape. Its name is not valid in JSON, so no real field can have the same name. A
// query for the field "level" also reads this column. Splits of version 1 lack it; see
// addLevelColumn.
var levelField = field{"\xfe", quoted}

const (
	levelColumn = 0       // the level column's number, unless it is derived
	levelPath   = "level" // the field name under which queries see it

	// currentLevels is a flag in Column.letters, above the bits for the 26 letters. It marks a
	// level column that was filled by the current rules of line.Level. Earlier versions ignore the
	// bit. If the rules change, use the next higher bit.
	currentLevels = 1 << 27
)

// hasCurrentLevels reports whether the level column agrees with line.Level.
func (view *BlockView) hasCurrentLevels() bool {
	columns := view.Block.columns
	return view.source == nil || len(columns) > 0 && columns[levelColumn].letters&currentLevels != 0
}

// matchLevels returns the candidate lines that match a leaf that query.Level created. If the
// block's levels were detected by older rules, it cannot rule out any line and returns all
// candidates.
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

// levelName normalizes a value of the field "level" to the name that the level column would have
// for it. The value and the result are JSON. The exception is an empty JSON string, for which the
// result is "", as for a missing value.
func levelName(text string) string {
	if level := line.ParseLevel(strings.Trim(text, `"`)); level != "" {
		return `"` + level + `"`
	}
	if text == `""` {
		return ""
	}
	return text
}

// levelCounts returns the number of lines with each level, from the footer. The result is empty if
// the lines must be read to count them.
func (view *BlockView) levelCounts() []valueCount {
	columns := view.columnsOf(levelPath)
	c := &view.Block.columns[columns[0]]
	counts := make([]valueCount, 0, len(c.counts))
	for _, value := range c.counts {
		value.text = levelName(value.text)
		if value.text == "" && len(columns) > 1 {
			return nil // the lines without a known level may have another value in their level field
		}
		counts = append(counts, value)
	}
	return counts
}
