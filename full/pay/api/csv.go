package api

import (
	"encoding/csv"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

const (
	maxCSVEntries = 100_000
	csvTimeLayout = "2006-01-02 15:04:05"
	byteOrderMark = "\uFEFF" // Excel needs it to recognize UTF-8
)

var csvHeader = []string{
	"time", "entry", "transfer", "kind", "amount", "balance", "currency", "counterparty", "memo",
	"reference",
}

// writeCSVStatement responds with all entries in the query's time range as CSV (RFC 4180). It adds
// a row for the opening balance and a row for the closing balance. Times use the account's UTC
// offset. It fails if the range has more than maxCSVEntries entries.
func writeCSVStatement(
	w http.ResponseWriter, r *http.Request, view node.View, id string, query node.StatementQuery,
	forSpreadsheet bool,
) error {
	query.Limit = maxPageSize
	account, page, next, _, err := view.Statement(r.Context(), id, query)
	if err != nil {
		return err
	}
	// Take the balances and the number of entries from the first page. Later pages might report
	// other values, because new entries can arrive during the download.
	totals := page.Range
	if totals.Entries > maxCSVEntries {
		return serve.Invalid("from", "this range has %d entries, but a CSV statement is limited "+
			"to %d; choose a shorter range", totals.Entries, maxCSVEntries)
	}
	format := csvFormat{
		currency:       account.Currency,
		zone:           accountZone(&account),
		forSpreadsheet: forSpreadsheet,
	}
	firstRow := format.balanceRow("opening", totals.Opening, query.From)
	lastRow := format.balanceRow("closing", totals.Closing, query.To)
	if query.NewestFirst {
		firstRow, lastRow = lastRow, firstRow
	}

	filename := strings.ReplaceAll(account.ID, ":", "-") + ".csv"
	disposition := mime.FormatMediaType("attachment", map[string]string{"filename": filename})
	w.Header().Set("Content-Type", "text/csv; charset=utf-8; header=present")
	w.Header().Set("Content-Disposition", disposition)
	w.Header().Set("Cache-Control", "no-store")

	// Write errors are checked once, at the end.
	w.Write([]byte(byteOrderMark))
	out := csv.NewWriter(w)
	out.UseCRLF = true
	out.Write(csvHeader)
	out.Write(firstRow)
	remaining := totals.Entries
	for {
		entries := page.Items[:min(remaining, len(page.Items))]
		for _, entry := range entries {
			out.Write(format.entryRow(&entry))
		}
		remaining -= len(entries)
		if remaining == 0 {
			break
		}
		query.Cursor = next
		_, page, next, _, err = view.Statement(r.Context(), id, query)
		if err != nil {
			return err
		}
	}
	out.Write(lastRow)
	out.Flush()
	return out.Error()
}

// accountZone returns a time zone with the account's UTC offset, or UTC if it has none.
func accountZone(account *ledger.Account) *time.Location {
	t, err := time.Parse("-07:00", account.UTCOffset)
	if err != nil {
		return time.UTC
	}
	return t.Location()
}

// csvFormat formats the rows of one account's statement.
type csvFormat struct {
	currency       string
	zone           *time.Location
	forSpreadsheet bool // if false, amounts are in minor units and text is not a formula
}

func (f csvFormat) amount(minorUnits string) string {
	if f.forSpreadsheet {
		return spreadsheetAmount(minorUnits, f.currency)
	}
	return minorUnits
}

func (f csvFormat) text(text string) string {
	if f.forSpreadsheet {
		return spreadsheetText(text)
	}
	return escapeFormula(text)
}

// balanceRow returns the cells for an opening or closing balance, in the order of csvHeader. Only
// the time, kind, balance and currency cells are filled. The time cell is empty if at is the zero
// time.
func (f csvFormat) balanceRow(kind, balance string, at time.Time) []string {
	timeCell := ""
	if !at.IsZero() {
		timeCell = at.In(f.zone).Format(csvTimeLayout)
	}
	return []string{timeCell, "", "", kind, "", f.amount(balance), f.currency, "", "", ""}
}

// entryRow returns the cells for an entry, in the order of csvHeader.
func (f csvFormat) entryRow(entry *ledger.Entry) []string {
	at, _ := time.Parse(time.RFC3339Nano, entry.Time)
	counterparty := entry.Recipient
	if len(entry.Counterparties) > 0 {
		counterparty = strings.Join(entry.Counterparties, " ")
	}
	return []string{
		at.In(f.zone).Format(csvTimeLayout),
		strconv.FormatUint(uint64(entry.Entry), 10),
		entry.Transfer,
		entry.TransferKind,
		f.amount(entry.Amount),
		f.amount(entry.Balance),
		f.currency,
		f.text(counterparty),
		f.text(entry.Memo),
		f.text(entry.Reference),
	}
}

// escapeFormula prefixes text with an apostrophe if a spreadsheet would otherwise evaluate it as a
// formula. See owasp.org/www-community/attacks/CSV_Injection.
func escapeFormula(text string) string {
	// Check whether the text starts with one of these characters.
	if strings.IndexAny(text, "=+-@＝＋－＠\t\r") == 0 {
		return "'" + text
	}
	return text
}
