package main

/*
#cgo LDFLAGS: -ldl
#include <stdlib.h>
#include "sqlite.h"
*/
import "C"

import (
	"fmt"
	"path/filepath"
	"strings"
	"unsafe"
)

// sqlite runs FTS5 in this process, with SQLite's C library and prepared statements. One cgo call
// returns all rows of a query. Commits are synced.
type sqlite struct {
	// db is the connection, and the other three pointers are prepared statements.
	db, insert, rank, count unsafe.Pointer
	match                   []byte         // a reused buffer for the query text
	rows                    *C.struct_rows // the rows of the last query
}

const sqliteTable = `pragma journal_mode = wal;
pragma synchronous = full;
pragma cache_size = -200000;
pragma secure_delete = off;
create virtual table titles using fts5(title, tokenize = "unicode61 remove_diacritics 0");`

// sqliteVersion loads the library and returns its version, or "" if it is not installed.
func sqliteVersion() string {
	if C.lite_load() != 0 {
		return ""
	}
	return C.GoString(C.lite_version())
}

func openSQLite(dir string) (_ engine, err error) {
	if sqliteVersion() == "" {
		return nil, fmt.Errorf("cannot load libsqlite3.so.0; run apt-get install sqlite3")
	}
	s := &sqlite{rows: (*C.struct_rows)(C.calloc(1, C.sizeof_struct_rows))}
	name := C.CString(filepath.Join(dir, "titles.db"))
	defer C.free(unsafe.Pointer(name))
	if code := C.lite_open(name, &s.db); code != 0 {
		return nil, fmt.Errorf("sqlite3_open: code %d", code)
	}
	if err := s.exec(sqliteTable); err != nil {
		return nil, err
	}
	const rankFormat = "select rowid, rank, title from titles where titles match ? order by rank limit %d"
	statements := map[string]*unsafe.Pointer{
		"insert into titles(rowid, title) values (?, ?)":              &s.insert,
		fmt.Sprintf(rankFormat, topK):                                 &s.rank,
		"select count(*), 0.0, null from titles where titles match ?": &s.count,
	}
	for sql, statement := range statements {
		*statement, err = s.prepare(sql)
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *sqlite) prepare(sql string) (statement unsafe.Pointer, err error) {
	text := C.CString(sql)
	defer C.free(unsafe.Pointer(text))
	if code := C.lite_prepare(s.db, text, &statement); code != 0 {
		return nil, s.lastError(sql, code)
	}
	return statement, nil
}

func (s *sqlite) finalize(statement unsafe.Pointer) { C.lite_finalize(statement) }

func (s *sqlite) lastError(operation string, code C.int) error {
	return fmt.Errorf("%s: code %d: %s", operation, code, C.GoString(C.lite_errmsg(s.db)))
}

func (s *sqlite) exec(sql string) error {
	text := C.CString(sql)
	defer C.free(unsafe.Pointer(text))
	if code := C.lite_exec(s.db, text); code != 0 {
		return s.lastError(sql, code)
	}
	return nil
}

func (s *sqlite) addTitles(first int, titles []string) error {
	if err := s.exec("begin"); err != nil {
		return err
	}
	ends := make([]C.int, len(titles))
	var texts []byte
	for i, title := range titles {
		texts = append(texts, title...)
		ends[i] = C.int(len(texts))
	}
	code := C.lite_add(s.insert, C.int64_t(first), (*C.char)(unsafe.Pointer(unsafe.SliceData(texts))),
		unsafe.SliceData(ends), C.int(len(ends)))
	if code != 0 {
		return s.lastError("insert", code)
	}
	return s.exec("commit")
}

// optimize merges the index into one segment.
func (s *sqlite) optimize() error {
	return s.exec("insert into titles(titles) values ('optimize'); pragma wal_checkpoint(truncate)")
}

func (s *sqlite) runQuery(statement unsafe.Pointer, q searchQuery) (int, error) {
	separator := `" AND "`
	if q.MatchAny {
		separator = `" OR "`
	}
	return s.runMatch(statement, `"`+strings.Join(q.Words, separator)+`"`)
}

// runMatch runs a statement with a query in FTS5's syntax. It stores the rows in s.rows and returns
// their number.
func (s *sqlite) runMatch(statement unsafe.Pointer, match string) (int, error) {
	s.match = append(s.match[:0], match...)
	rows := C.lite_query(statement, (*C.char)(unsafe.Pointer(&s.match[0])), C.int(len(s.match)), s.rows)
	if rows < 0 {
		return 0, s.lastError(string(s.match), -rows)
	}
	return int(rows), nil
}

func (s *sqlite) topHits(q searchQuery, hits []hit) ([]hit, error) {
	rows, err := s.runQuery(s.rank, q)
	start := C.int(0)
	for i := range rows {
		end := s.rows.ends[i]
		hits = append(hits, hit{
			Number: int(s.rows.ids[i]),
			Score:  -float64(s.rows.scores[i]), // FTS5's rank is the negated score
			Title:  C.GoStringN(&s.rows.texts[start], end-start),
		})
		start = end
	}
	return hits, err
}

func (s *sqlite) countMatches(q searchQuery) (int, error) {
	_, err := s.runQuery(s.count, q)
	// The count is in the first column of the result, which runMatch stores as the row's ID.
	return int(s.rows.ids[0]), err
}

func (s *sqlite) close() error {
	for _, statement := range []unsafe.Pointer{s.insert, s.rank, s.count} {
		C.lite_finalize(statement)
	}
	C.free(unsafe.Pointer(s.rows))
	if code := C.lite_close(s.db); code != 0 {
		return fmt.Errorf("sqlite3_close: code %d", code)
	}
	return nil
}
