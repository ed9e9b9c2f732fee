// Wrappers for the few functions of SQLite's C library that the benchmark calls. The installed
// library is loaded at run time, so that the benchmark also builds without it. The declarations
// follow https://www.sqlite.org/c3ref/funclist.html.
#include <dlfcn.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { lite_ok = 0, lite_row = 100, lite_done = 101 };

static struct {
	int (*open)(const char *, void **);
	int (*close)(void *);
	int (*exec)(void *, const char *, void *, void *, char **);
	int (*prepare)(void *, const char *, int, void **, const char **);
	int (*bind_text)(void *, int, const char *, int, void (*)(void *));
	int (*bind_int64)(void *, int, int64_t);
	int (*step)(void *);
	int (*reset)(void *);
	int (*clear_bindings)(void *);
	int (*finalize)(void *);
	int64_t (*column_int64)(void *, int);
	double (*column_double)(void *, int);
	const void *(*column_blob)(void *, int);
	int (*column_bytes)(void *, int);
	const char *(*errmsg)(void *);
	const char *(*version)(void);
} lite;

// lite_load loads the library and returns 0, or -1 if it is not installed.
static int lite_load(void) {
	void *lib = dlopen("libsqlite3.so.0", RTLD_NOW);
	if (lib == NULL) return -1;
	struct { const char *name; void *into; } functions[] = {
		{"sqlite3_open", &lite.open}, {"sqlite3_close", &lite.close}, {"sqlite3_exec", &lite.exec},
		{"sqlite3_prepare_v2", &lite.prepare}, {"sqlite3_bind_text", &lite.bind_text}, {"sqlite3_bind_int64", &lite.bind_int64},
		{"sqlite3_step", &lite.step}, {"sqlite3_reset", &lite.reset}, {"sqlite3_clear_bindings", &lite.clear_bindings},
		{"sqlite3_finalize", &lite.finalize},
		{"sqlite3_column_int64", &lite.column_int64}, {"sqlite3_column_double", &lite.column_double},
		{"sqlite3_column_blob", &lite.column_blob}, {"sqlite3_column_bytes", &lite.column_bytes},
		{"sqlite3_errmsg", &lite.errmsg}, {"sqlite3_libversion", &lite.version},
	};
	for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
		void *function = dlsym(lib, functions[i].name);
		if (function == NULL) return -1;
		*(void **)functions[i].into = function;
	}
	return 0;
}

static int lite_open(const char *name, void **db) { return lite.open(name, db); }
static int lite_close(void *db) { return lite.close(db); }
static int lite_exec(void *db, const char *sql) { return lite.exec(db, sql, NULL, NULL, NULL); }
static int lite_prepare(void *db, const char *sql, void **statement) { return lite.prepare(db, sql, -1, statement, NULL); }
static void lite_finalize(void *statement) { lite.finalize(statement); }
static const char *lite_errmsg(void *db) { return lite.errmsg(db); }
static const char *lite_version(void) { return lite.version(); }

// lite_add inserts count texts, with row IDs that start at first. The texts are concatenated, and
// text i ends at offset ends[i]. It returns SQLite's result code.
static int lite_add(void *statement, int64_t first, const char *texts, const int *ends, int count) {
	for (int i = 0, start = 0; i < count; start = ends[i++]) {
		lite.bind_int64(statement, 1, first + i);
		lite.bind_text(statement, 2, texts + start, ends[i] - start, NULL);
		int code = lite.step(statement);
		lite.reset(statement);
		if (code != lite_done) return code;
	}
	lite.clear_bindings(statement);
	return lite_ok;
}

// rows holds up to 10 rows of a result. The texts are concatenated, and text i ends at ends[i].
struct rows {
	int64_t ids[10];
	double scores[10];
	int ends[10];
	char texts[10 * 1024];
};

// lite_query runs a query and stores its first rows. It returns their number, or the negated result
// code if the query fails.
static int lite_query(void *statement, const char *match, int length, struct rows *rows) {
	int count = 0, end = 0, code;
	lite.bind_text(statement, 1, match, length, NULL);
	while ((code = lite.step(statement)) == lite_row && count < 10) {
		rows->ids[count] = lite.column_int64(statement, 0);
		rows->scores[count] = lite.column_double(statement, 1);
		const void *text = lite.column_blob(statement, 2);
		int bytes = lite.column_bytes(statement, 2);
		if (bytes > (int)sizeof rows->texts - end) bytes = sizeof rows->texts - end;
		if (bytes > 0) memcpy(rows->texts + end, text, bytes);
		rows->ends[count++] = end += bytes;
	}
	lite.reset(statement);
	lite.clear_bindings(statement);
	return code == lite_done || code == lite_row ? count : -code;
}
