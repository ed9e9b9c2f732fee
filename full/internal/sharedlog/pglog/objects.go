package pglog

import (
	"context"
	"fmt"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/pgwire"
)

const (
	namesPerRead     = 1000
	objectsPerDelete = 64

	putObject = `INSERT INTO dongne_objects (prefix, name, data) VALUES ($1, $2, $3)
		ON CONFLICT (prefix, name) DO UPDATE SET data = excluded.data`
	selectObject = `SELECT data FROM dongne_objects WHERE prefix = $1 AND name = $2`
	selectNames  = `SELECT name FROM dongne_objects WHERE prefix = $1 AND name >= $2 AND name < $3
		ORDER BY name LIMIT $4`
	deleteObjects = `WITH names AS (` + selectNames + `), deleted AS (
			DELETE FROM dongne_objects WHERE prefix = $1 AND name = ANY (ARRAY(TABLE names)))
		SELECT count(*) FROM names`
)

// Objects are named values under a prefix. They implement snapshots.Objects.
type Objects struct {
	db     *Database
	prefix string
}

// Objects returns the objects under a prefix. It sends nothing.
func (d *Database) Objects(prefix string) Objects { return Objects{d, prefix} }

// Put stores an object durably. It replaces an object with the same name.
func (o Objects) Put(ctx context.Context, name string, data []byte) error {
	if len(data) > maxDataBytes {
		return fmt.Errorf("pglog: put object %s: %w: %d bytes", name, sharedlog.ErrTooLarge, len(data))
	}
	put := pgwire.SQL(putObject, o.prefix, []byte(name), data)
	if _, err := o.db.runCreatingTables(ctx, put); err != nil {
		return fmt.Errorf("pglog: put object %s: %w", name, err)
	}
	return nil
}

// Get returns an object, or an error that wraps sharedlog.ErrAbsent.
func (o Objects) Get(ctx context.Context, name string) ([]byte, error) {
	rows, err := o.query(ctx, selectObject, o.prefix, []byte(name))
	if err == nil && len(rows) == 0 {
		err = sharedlog.ErrAbsent
	}
	if err != nil {
		return nil, fmt.Errorf("pglog: get object %s: %w", name, err)
	}
	return rows[0].Bytes(0), nil
}

// Names returns the names in [from, to), sorted bytewise.
func (o Objects) Names(ctx context.Context, from, to string) ([]string, error) {
	var names []string
	// Appending a zero byte gives the smallest name after the last one.
	for next := from; ; next = names[len(names)-1] + "\x00" {
		rows, err := o.query(ctx, selectNames, o.prefix, []byte(next), []byte(to), int64(namesPerRead))
		if err != nil {
			return nil, fmt.Errorf("pglog: list objects from %s: %w", from, err)
		}
		for _, row := range rows {
			names = append(names, string(row.Bytes(0)))
		}
		if len(rows) < namesPerRead {
			return names, nil
		}
	}
}

// Delete deletes the objects that Names would return, a few in each transaction.
func (o Objects) Delete(ctx context.Context, from, to string) error {
	for {
		rows, err := o.query(ctx, deleteObjects, o.prefix, []byte(from), []byte(to), int64(objectsPerDelete))
		if err != nil {
			return fmt.Errorf("pglog: delete objects from %s: %w", from, err)
		}
		if rows.First().Int(0) < objectsPerDelete {
			return nil
		}
	}
}

// query runs one statement. If the tables do not exist yet, it returns no rows and no error.
func (o Objects) query(ctx context.Context, sql string, args ...any) (pgwire.Rows, error) {
	results, err := o.db.run(ctx, pgwire.SQL(sql, args...))
	if lacksTables(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return results[0], nil
}
