package check

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dongne/full/maelstrom/workload"
)

// These are the limits and the dimensions, in pixels, of the drawing of a log. The drawing shows
// the anomalous offsets, their neighbors, and the operations that reported them.
const (
	maxDrawnLogs      = 8
	maxDrawnAnomalies = 6  // anomalous offsets per log
	contextOffsets    = 2  // neighbors on each side of an anomalous offset
	maxDrawnRows      = 24 // one row per operation
	tableLeft         = 190
	columnWidth       = 64
	rowHeight         = 20
	tableTop          = 26
	maxCellChars      = 8
	maxFileNameBytes  = 100
)

// attachLogDrawings draws each log that has one of these anomalies:
//   - A message is at several offsets.
//   - Several messages are at one offset.
//   - No poll returned an acknowledged message.
//
// Like upstream, it puts the files in the directory "orders".
func (k *kafkaRun) attachLogDrawings(j *judge) {
	drawn := 0
	for _, log := range k.sortedLogs() {
		anomalous := k.anomalousOffsets(log)
		name := url.PathEscape(log.key) // the key may come from a node's reply, so escape it
		if len(anomalous) == 0 || drawn == maxDrawnLogs || len(name) > maxFileNameBytes {
			continue
		}
		drawn++
		j.attach("orders/"+name+".svg",
			fmt.Sprintf("Offsets of key %s, as reported by sends and polls", log.key),
			k.drawLog(log, anomalous))
	}
}

// anomalousOffsets returns the indexes in log.offsets of the offsets with a conflicting, duplicated
// or lost message.
func (k *kafkaRun) anomalousOffsets(log *kafkaLog) (anomalous []int) {
	for i, offset := range log.offsets {
		entries := log.byOffset[offset]
		duplicatedOrLost := func(entry kafkaEntry) bool {
			return len(entry.entries) > 1 || entry.firstPoll < 0 && k.isAcked(entry.kafkaMessage)
		}
		if len(entries) > 1 || slices.ContainsFunc(entries, duplicatedOrLost) {
			anomalous = append(anomalous, i)
		}
	}
	return anomalous
}

// drawLog returns an SVG table with a column for each offset, and a row for each operation that
// reported or skipped an anomalous offset.
func (k *kafkaRun) drawLog(log *kafkaLog, anomalous []int) []byte {
	anomalous = anomalous[:min(len(anomalous), maxDrawnAnomalies)]
	columns := map[int64]int{} // offset → column
	var offsets []int64
	for _, index := range anomalous {
		for i := max(0, index-contextOffsets); i <= min(index+contextOffsets, len(log.offsets)-1); i++ {
			if _, known := columns[log.offsets[i]]; !known {
				columns[log.offsets[i]] = len(offsets)
				offsets = append(offsets, log.offsets[i])
			}
		}
	}
	rows := k.observations(log, anomalous)
	table := svgTable{}
	for column, offset := range offsets {
		i, _ := slices.BinarySearch(log.offsets, offset)
		// Row -1 is the header.
		table.cell(column, -1, fmt.Sprint(offset), "head", slices.Contains(anomalous, i))
	}
	table.text(4, -1, "offset", "head")
	for n, row := range rows {
		table.text(4, n, fmt.Sprintf("%s %s's %s", k.at(row.done), k.node(row.done), k.Ops[row.done].F), "")
		for _, entry := range row.entries {
			if column, ok := columns[entry.offset]; ok {
				isAnomalous := len(log.byOffset[entry.offset]) > 1 || len(entry.entries) > 1 ||
					entry.firstPoll < 0
				table.cell(column, n, truncate(entry.value), "", isAnomalous)
			}
		}
	}
	return table.svg(tableLeft+columnWidth*len(offsets), tableTop+rowHeight*(len(rows)+1))
}

// An observation holds the entries of a log that one operation reported. done is the index of its
// completion.
type observation struct {
	done    int
	entries []kafkaEntry
}

// observations returns the sends of the messages at anomalous offsets, followed by the polls that
// returned or skipped one of those offsets.
func (k *kafkaRun) observations(log *kafkaLog, anomalous []int) (rows []observation) {
	for _, i := range anomalous {
		for _, entry := range log.byOffset[log.offsets[i]] {
			listed := slices.ContainsFunc(rows, func(r observation) bool { return r.done == entry.sendDone })
			if k.isAcked(entry.kafkaMessage) && !listed {
				// addSend has already parsed this value, so there is no error.
				_, stored, _ := workload.ReadSend(k.Ops[entry.sendDone].Value, true)
				sent := kafkaEntry{entry.kafkaMessage, stored.Offset, entry.sendDone}
				rows = append(rows, observation{entry.sendDone, []kafkaEntry{sent}})
			}
		}
	}
	slices.SortFunc(rows, func(a, b observation) int { return a.done - b.done })
	for _, poll := range k.polls {
		for _, batch := range poll.batches {
			if batch.log != log || len(batch.messages) == 0 || len(rows) >= maxDrawnRows {
				continue
			}
			first, last := batch.messages[0].index, batch.messages[len(batch.messages)-1].index
			// Include the offset just before the batch, which the poll may have skipped.
			inBatch := func(i int) bool { return min(first, last)-1 <= i && i <= max(first, last) }
			if slices.ContainsFunc(anomalous, inBatch) {
				rows = append(rows, observation{poll.done, batch.messages})
			}
		}
	}
	return rows[:min(len(rows), maxDrawnRows)]
}

// An svgTable builds a table as an SVG image. Row -1 is the header.
type svgTable struct{ bytes.Buffer }

func (t *svgTable) text(x, row int, text, class string) {
	fmt.Fprintf(t, `<text class="%s" x="%d" y="%d">`, class, x, tableTop+rowHeight*row+14)
	strings.NewReplacer("&", "&amp;", "<", "&lt;").WriteString(t, text)
	t.WriteString("</text>\n")
}

func (t *svgTable) cell(column, row int, text, class string, highlight bool) {
	x := tableLeft + columnWidth*column
	if highlight {
		fmt.Fprintf(t, `<rect x="%d" y="%d" width="%d" height="%d"/>`+"\n", x-4,
			tableTop+rowHeight*row+1, columnWidth-6, rowHeight-2)
	}
	if len([]rune(text)) > maxCellChars {
		text = string([]rune(text)[:maxCellChars-1]) + "…"
	}
	t.text(x, row, text, class)
}

func (t *svgTable) svg(width, height int) []byte {
	return fmt.Appendf(nil,
		`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">
<style>text{font:12px ui-monospace,monospace;fill:#333}.head{font-weight:700}rect{fill:#FFD9D6}.paper{fill:#fff}</style>
<rect class="paper" width="100%%" height="100%%"/>
%s</svg>
`, width, height, t.Bytes())
}
