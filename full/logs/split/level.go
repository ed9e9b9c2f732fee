package split

import (
	"context"
	"strings"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// levelField is the column with each line's level (line.Level), or "" if the line has none. The
// column belongs to no shape. Its name is not valid in JSON, so no real field can have the same
// name. A query for the field "level" also reads this column. Splits of version 1 lack the column,
// and addLevelColumn supplies it.
var levelField = field{"\xfe", quoted}

const (
	levelColumn = 0       // the level column's number, except in a version 1 split
	levelPath   = "level" // the field name under which queries see the level column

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

// matchLevels returns the candidate lines that match a leaf from query.Level. If older rules
// detected the block's levels, the level column cannot rule out any line, and matchLevels returns
// all candidates.
func (view *BlockView) matchLevels(
	ctx context.Context, leaf *query.Leaf, candidates lineSet,
) (matched lineSet, err error) {
	if !view.hasCurrentLevels() {
		return candidates, nil
	}
	if err := view.load(ctx, []int{levelColumn}); err != nil {
		return matched, err
	}
	view.content.columns[levelColumn].match(leaf, false /* ignoreFilter */, &candidates, &matched)
	return matched, nil
}

// levelName normalizes a value of the field "level" to the name that the level column would have
// for it. Both the value and the result are JSON, so a level is in quotes. An empty JSON string
// counts as a missing value, and the result for it has zero length.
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
