package journal

import "errors"

// Crash closes the DB without a snapshot, as if its process had been killed.
func (db *DB[S, C, R]) Crash() {
	db.journal.Update(func() { db.journal.machine.stop(errors.New("crashed")) })
	db.Close()
}
