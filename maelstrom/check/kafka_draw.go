package check

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dongne/maelstrom/workload"
)

// The limits and dimensions of the drawing of a log. It shows the anomalous offsets, their
// neighbors, and the operations that reported them.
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

// attachLogDrawings draws each log that has a message at several offsets, several messages at one
// offset, or an acknowledged message that no poll returned. Like upstream, it puts the files in
// orders/.
func (k *kafkaRun) attachLogDrawings(j *judge) {
	drawn := 0
	for _, log := range k.sortedLogs() {
		anomalous := k.anomalousOffsets(log)
		name := url.PathEscape(log.key) // the key may come from a node's reply
		if len(anomalous) == 0 || drawn == maxDrawnLogs || len(name) > maxFileNameBytes {
			continue
		}
		drawn++
		j.attach("orders/"+name+".svg",
			fmt.Sprintf("Offsets of key %s, as reported by sends and polls", log.key), k.drawLog(log, anomalous))
	}
}

// anomalousOffsets returns the indexes in log.offsets of the offsets with a conflicting, duplicated
// or lost message.
func (k *kafkaRun) anomalousOffsets(log *kafkaLog) (anomalous []int) {
	for i, offset := range log.offsets {
		entries := log.byOffset[offset]
		duplicatedOrLost := func(p kafkaEntry) bool { return len(p.entries) > 1 || p.firstPoll < 0 && k.isAcked(p.kafkaMessage) }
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
	d := svgTable{}
	for column, offset := range offsets {
		i, _ := slices.BinarySearch(log.offsets, offset)
		d.cell(column, -1, fmt.Sprint(offset), "head", slices.Contains(anomalous, i))
	}
	d.text(4, -1, "offset", "head")
	for n, row := range rows {
		d.text(4, n, fmt.Sprintf("%s %s's %s", k.at(row.done), k.node(row.done), k.Ops[row.done].F), "")
		for _, p := range row.entries {
			if column, ok := columns[p.offset]; ok {
				d.cell(column, n, truncate(p.value), "", len(log.byOffset[p.offset]) > 1 || len(p.entries) > 1 || p.firstPoll < 0)
			}
		}
	}
	return d.svg(tableLeft+columnWidth*len(offsets), tableTop+rowHeight*(len(rows)+1))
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
		for _, p := range log.byOffset[log.offsets[i]] {
			if k.isAcked(p.kafkaMessage) && !slices.ContainsFunc(rows, func(r observation) bool { return r.done == p.sendDone }) {
				_, stored, _ := workload.ReadSend(k.Ops[p.sendDone].Value, true) // addSend has validated it
				rows = append(rows, observation{p.sendDone, []kafkaEntry{{p.kafkaMessage, stored.Offset, p.sendDone}}})
			}
		}
	}
	slices.SortFunc(rows, func(a, b observation) int { return a.done - b.done })
	for _, p := range k.polls {
		for _, s := range p.batches {
			if s.log != log || len(s.messages) == 0 || len(rows) >= maxDrawnRows {
				continue
			}
			first, last := s.messages[0].index, s.messages[len(s.messages)-1].index
			if slices.ContainsFunc(anomalous, func(i int) bool { return min(first, last)-1 <= i && i <= max(first, last) }) {
				rows = append(rows, observation{p.done, s.messages})
			}
		}
	}
	return rows[:min(len(rows), maxDrawnRows)]
}

// An svgTable builds a table as an SVG image. Row -1 is the header.
type svgTable struct{ bytes.Buffer }

func (d *svgTable) text(x, row int, text, class string) {
	fmt.Fprintf(d, `<text class="%s" x="%d" y="%d">`, class, x, tableTop+rowHeight*row+14)
	strings.NewReplacer("&", "&amp;", "<", "&lt;").WriteString(d, text)
	d.WriteString("</text>\n")
}

func (d *svgTable) cell(column, row int, text, class string, highlight bool) {
	x := tableLeft + columnWidth*column
	if highlight {
		fmt.Fprintf(d, `<rect x="%d" y="%d" width="%d" height="%d"/>`+"\n", x-4, tableTop+rowHeight*row+1, columnWidth-6, rowHeight-2)
	}
	if len([]rune(text)) > maxCellChars {
		text = string([]rune(text)[:maxCellChars-1]) + "…"
	}
	d.text(x, row, text, class)
}

func (d *svgTable) svg(width, height int) []byte {
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">
<style>text{font:12px ui-monospace,monospace;fill:#333}.head{font-weight:700}rect{fill:#FFD9D6}.paper{fill:#fff}</style>
<rect class="paper" width="100%%" height="100%%"/>
%s</svg>
`, width, height, d.Bytes())
}
