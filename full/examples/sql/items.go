package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/jackc/pgx/v5"

	"dongne/full/internal/serve"
)

// itemColumns lists the columns that scanItem reads. With *, this release would fail as soon as the
// next one added a column.
const itemColumns = "id, owner, text, created_at, updated_at"

func scanItem(row pgx.Row) (item, error) {
	var i item
	err := row.Scan(&i.ID, &i.By, &i.Text, &i.CreatedAt, &i.UpdatedAt)
	i.CreatedAt = i.CreatedAt.UTC()
	i.UpdatedAt = i.UpdatedAt.UTC()
	return i, err
}

// list returns up to limit items whose IDs are less than before, newest first.
func (db *database) list(ctx context.Context, before uint64, limit int) (items []item, err error) {
	err = db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx,
			`SELECT `+itemColumns+` FROM items WHERE id < $1 ORDER BY id DESC LIMIT $2`, before, limit)
		if err != nil {
			return err
		}
		items, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (item, error) {
			return scanItem(row)
		})
		return err
	})
	return items, err
}

// get returns an item, or a 404 problem.
func (db *database) get(ctx context.Context, id uint64) (i item, err error) {
	err = db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		i, err = selectItem(ctx, tx, id)
		return err
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return item{}, itemUnknown(id)
	}
	return i, err
}

// create adds an item, unless the idempotency key has already created one. The key may be empty.
func (db *database) create(
	ctx context.Context, i item, key string, digest []byte,
) (created item, replayed bool, err error) {
	err = db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if err := lockUser(ctx, tx, i.By); err != nil {
			return err
		}
		if key == "" {
			created, err = insertItem(ctx, tx, i)
			return err
		}
		created, replayed, err = replay(ctx, tx, i.By, key, digest)
		if err != nil || replayed {
			return err
		}
		created, err = insertItem(ctx, tx, i)
		if err != nil {
			return err
		}
		return rememberKey(ctx, tx, created, key, digest)
	})
	return created, replayed, err
}

// update replaces the item that has the ID of i, if i.By owns it.
func (db *database) update(ctx context.Context, i item) (updated item, err error) {
	err = db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if err := lockOwnedItem(ctx, tx, i.ID, i.By); err != nil {
			return err
		}
		updated, err = scanItem(tx.QueryRow(ctx, `
			UPDATE items SET text = $2, updated_at = statement_timestamp()
			WHERE id = $1 RETURNING `+itemColumns, i.ID, i.Text))
		return err
	})
	return updated, err
}

// delete removes an item, if the user owns it.
func (db *database) delete(ctx context.Context, id uint64, user string) error {
	return db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		err := lockOwnedItem(ctx, tx, id, user)
		if errors.Is(err, pgx.ErrNoRows) { // a 404 acknowledges a retry
			return cmp.Or(awaitStandby(ctx, tx), err)
		}
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `DELETE FROM items WHERE id = $1`, id)
		return err
	})
}

// lockUser makes other transactions that lock the same user wait until tx ends, in all processes.
//
// Without the lock, two requests could both count 999 items and both insert one, even if each did
// that in a single statement. The lock needs a statement of its own, because a statement sees only
// the rows that were committed before it started.
func lockUser(ctx context.Context, tx pgx.Tx, user string) error {
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, user)
	return err
}

// lockOwnedItem locks an item until tx ends. It fails if there is none, or if another user owns it.
func lockOwnedItem(ctx context.Context, tx pgx.Tx, id uint64, user string) error {
	var owner string
	err := tx.QueryRow(ctx, `SELECT owner FROM items WHERE id = $1 FOR UPDATE`, id).Scan(&owner)
	if errors.Is(err, pgx.ErrNoRows) {
		return itemUnknown(id)
	}
	if err != nil {
		return err
	}
	if owner != user {
		return serve.Problem(http.StatusForbidden, "not-owner", "item %d belongs to another user", id)
	}
	return nil
}

func selectItem(ctx context.Context, tx pgx.Tx, id uint64) (item, error) {
	return scanItem(tx.QueryRow(ctx, `SELECT `+itemColumns+` FROM items WHERE id = $1`, id))
}

// insertItem adds an item, unless its owner has too many. The caller must have locked the owner.
func insertItem(ctx context.Context, tx pgx.Tx, i item) (item, error) {
	var owned int
	err := tx.QueryRow(ctx, `SELECT count(*) FROM items WHERE owner = $1`, i.By).Scan(&owned)
	if err != nil {
		return item{}, err
	}
	if owned >= maxItemsPerUser {
		return item{}, serve.Problem(http.StatusConflict, "too-many-items",
			"you already have %d items; delete some first", maxItemsPerUser)
	}
	return scanItem(tx.QueryRow(ctx,
		`INSERT INTO items (owner, text) VALUES ($1, $2) RETURNING `+itemColumns, i.By, i.Text))
}

// replay returns the item that an idempotency key created, as it is now, or false for a new key.
func replay(ctx context.Context, tx pgx.Tx, user, key string, digest []byte) (item, bool, error) {
	var id uint64
	var firstDigest []byte
	// FOR UPDATE fails on a standby, which cannot acknowledge a write.
	err := tx.QueryRow(ctx,
		`SELECT item_id, digest FROM idempotency_keys WHERE owner = $1 AND key = $2 FOR UPDATE`,
		user, key).Scan(&id, &firstDigest)
	if errors.Is(err, pgx.ErrNoRows) {
		return item{}, false, nil
	}
	if err != nil {
		return item{}, false, err
	}
	if !bytes.Equal(digest, firstDigest) {
		return item{}, false, serve.Problem(http.StatusUnprocessableEntity, "idempotency-key-reused",
			"this Idempotency-Key was already used for a different request; send a new key")
	}
	i, err := selectItem(ctx, tx, id)
	if errors.Is(err, pgx.ErrNoRows) {
		err = serve.Problem(http.StatusGone, "item-deleted",
			"this Idempotency-Key created item %d, which has since been deleted", id)
	} else if err != nil {
		return item{}, false, err
	}
	return i, true, cmp.Or(awaitStandby(ctx, tx), err)
}

// rememberKey records the key that created i. If the owner then has too many, it forgets the oldest.
func rememberKey(ctx context.Context, tx pgx.Tx, i item, key string, digest []byte) error {
	_, err := tx.Exec(ctx,
		`INSERT INTO idempotency_keys (owner, key, digest, item_id) VALUES ($1, $2, $3, $4)`,
		i.By, key, digest, i.ID)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		DELETE FROM idempotency_keys WHERE owner = $1 AND item_id <= (
			SELECT item_id FROM idempotency_keys WHERE owner = $1
			ORDER BY item_id DESC OFFSET $2 LIMIT 1)`, i.By, maxKeysPerUser)
	return err
}

// expireKeys deletes the keys that are older than keyLifetime. It works in batches, so that a
// backlog cannot exceed the timeout. SKIP LOCKED lets all processes run it at the same time.
func (db *database) expireKeys(ctx context.Context) error {
	const batchRows = 1000
	for {
		var deleted int64
		err := db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
			result, err := tx.Exec(ctx, `
				DELETE FROM idempotency_keys WHERE (owner, key) IN (
					SELECT owner, key FROM idempotency_keys WHERE created_at < now() - $1::interval
					ORDER BY created_at LIMIT $2 FOR UPDATE SKIP LOCKED)`, keyLifetime, batchRows)
			deleted = result.RowsAffected()
			return err
		})
		if err != nil || deleted < batchRows {
			return err
		}
	}
}

func itemUnknown(id uint64) error {
	return serve.Problem(http.StatusNotFound, "item-unknown", "item %d does not exist", id).
		Because(pgx.ErrNoRows)
}
