package pglog

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/pgwire"
)

const (
	rowsPerInsert = 500
	rowsPerClear  = 200

	// selectBounds is one statement, so it sees all logs at one instant. $1 is the list of their
	// names, separated by spaces, which a name cannot contain.
	selectBounds = `SELECT coalesce((SELECT floor FROM dongne_floors WHERE log = name), 1),
			coalesce((SELECT max(slot) FROM dongne_slots WHERE log = name), 0)
		FROM unnest(string_to_array($1, ' ')) WITH ORDINALITY AS logs (name, place) ORDER BY place`
	countSlots = `SELECT count(*) FROM dongne_slots WHERE log = $1 AND slot BETWEEN $2 AND $3`
	startFloor = `INSERT INTO dongne_floors (log, floor) VALUES ($1, $2)
		ON CONFLICT (log) DO UPDATE SET floor = excluded.floor`
	deleteNewest = `DELETE FROM dongne_slots WHERE log = $1
		AND slot > (SELECT max(slot) FROM dongne_slots WHERE log = $1) - $2`
	deleteFloor = `DELETE FROM dongne_floors WHERE log = $1`
)

// Bounds returns the bounds that several logs had at one instant during the call.
func (d *Database) Bounds(ctx context.Context, names []string) ([]sharedlog.Bounds, error) {
	for _, name := range names {
		if _, err := d.Log(name); err != nil {
			return nil, err
		}
	}
	results, err := d.run(ctx, pgwire.SQL(selectBounds, strings.Join(names, " ")))
	if lacksTables(err) {
		return slices.Repeat([]sharedlog.Bounds{{First: 1}}, len(names)), nil
	}
	if err != nil {
		return nil, fmt.Errorf("pglog: find the ends of the logs: %w", err)
	}
	if len(results[0]) != len(names) {
		return nil, fmt.Errorf("pglog: invalid response: %d rows for %d logs", len(results[0]), len(names))
	}
	var bounds []sharedlog.Bounds
	for _, row := range results[0] {
		first := uint64(row.Int(0))
		bounds = append(bounds, sharedlog.Bounds{First: first, Last: max(first-1, uint64(row.Int(1)))})
	}
	return bounds, nil
}

// CountMissing returns how many slots in the range [first, last] a log lacks.
func (d *Database) CountMissing(ctx context.Context, name string, first, last uint64) (uint64, error) {
	results, err := d.run(ctx, pgwire.SQL(countSlots, name, int64(first), int64(last)))
	if lacksTables(err) {
		return last + 1 - first, nil
	}
	if err != nil {
		return 0, fmt.Errorf("pglog: count the slots of %s: %w", name, err)
	}
	return last + 1 - first - uint64(results[0].First().Int(0)), nil
}

// Append adds slots, in one transaction, to a log that has the given bounds and that no process uses.
// An empty log starts at bounds.First. A slot that already exists keeps its content.
func (d *Database) Append(ctx context.Context, name string, bounds sharedlog.Bounds, slots [][]byte) error {
	if len(slots) == 0 {
		return nil
	}
	var statements []pgwire.Statement
	if bounds.Empty() {
		statements = append(statements, pgwire.SQL(startFloor, name, int64(bounds.First)))
	}
	slot := int64(bounds.Last)
	for chunk := range slices.Chunk(slots, rowsPerInsert) {
		var rows []string
		args := []any{name}
		for _, data := range chunk {
			slot++
			hash := sharedlog.Sum(data)
			rows = append(rows, fmt.Sprintf("($1, $%d, $%d, $%d)", len(args)+1, len(args)+2, len(args)+3))
			args = append(args, slot, hash[:], data)
		}
		insert := "INSERT INTO dongne_slots (log, slot, hash, data) VALUES " + strings.Join(rows, ", ") +
			" ON CONFLICT (log, slot) DO NOTHING"
		statements = append(statements, pgwire.SQL(insert, args...))
	}
	if _, err := d.runCreatingTables(ctx, statements...); err != nil {
		return fmt.Errorf("pglog: append slot %d to %s: %w", bounds.Last+1, name, err)
	}
	return nil
}

// Clear deletes the slots and the floor of a log that no process uses. It deletes the newest slots
// first, so that an interruption leaves no gap.
func (d *Database) Clear(ctx context.Context, name string) error {
	for {
		results, err := d.runCreatingTables(ctx,
			pgwire.SQL(deleteNewest, name, int64(rowsPerClear)), pgwire.SQL(selectNextSlot, name, int64(0)))
		if err != nil {
			return fmt.Errorf("pglog: clear %s: %w", name, err)
		}
		// If the log is empty, selectNextSlot returns NULL, which Int converts to 0.
		if results[1].First().Int(0) == 0 {
			break
		}
	}
	if _, err := d.runCreatingTables(ctx, pgwire.SQL(deleteFloor, name)); err != nil {
		return fmt.Errorf("pglog: clear %s: %w", name, err)
	}
	return nil
}
