package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// forEachBackend runs a test on a directory and, with -tags system, on S3.
func forEachBackend(t *testing.T, test func(t *testing.T, b Bucket)) {
	for name, open := range backends {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

func newDirectoryBucket(t *testing.T) Bucket { return mustOpen(t, "dir", t.TempDir(), nil) }

func mustOpen(t *testing.T, spec, dir string, getenv func(string) string) Bucket {
	t.Helper()
	b, err := Open(spec, dir, getenv)
	must(t, err)
	return b
}

func put(t *testing.T, b Bucket, name, data string, when When) string {
	t.Helper()
	tag, err := b.Put(t.Context(), name, []byte(data), when)
	if err != nil {
		t.Fatalf("Put(%s, %q, %+v): %v", name, data, when, err)
	}
	return tag
}

func TestGet(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b Bucket) {
		if _, _, err := b.Get(t.Context(), "a/b", 0, -1); !errors.Is(err, ErrAbsent) {
			t.Errorf("Get of a missing object = %v, want ErrAbsent", err)
		}
		tag := put(t, b, "a/b", "0123456789", When{})
		for _, c := range []struct {
			offset, length int64
			want           string
			wantErr        error
		}{
			{0, -1, "0123456789", nil},
			{7, -1, "789", nil},
			{2, 3, "234", nil},
			{0, 10, "0123456789", nil},
			{-4, 0, "6789", nil},
			{-11, 5, "0123456789", nil},
			{5, 0, "", nil},
			{0, 11, "", ErrShort},
			{10, -1, "", ErrShort},
			{11, 1, "", ErrShort},
			{9, 2, "", ErrShort},
		} {
			data, gotTag, err := b.Get(t.Context(), "a/b", c.offset, c.length)
			if string(data) != c.want || !errors.Is(err, c.wantErr) || len(data) > 0 && gotTag != tag {
				t.Errorf("Get(%d, %d) = %q, %s, %v, want %q, %s, %v",
					c.offset, c.length, data, gotTag, err, c.want, tag, c.wantErr)
			}
		}
		put(t, b, "empty", "", When{})
		for _, offset := range []int64{0, -5} {
			if data, _, err := b.Get(t.Context(), "empty", offset, -1); len(data) > 0 || err != nil {
				t.Errorf("Get(%d, -1) of an empty object = %q, %v; want no data and no error",
					offset, data, err)
			}
		}
	})
}

func TestPutChecksPreconditions(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b Bucket) {
		wantRejected := func(when When) {
			t.Helper()
			if _, err := b.Put(t.Context(), "a", []byte("no"), when); !errors.Is(err, ErrPrecondition) {
				t.Errorf("Put on condition %+v = %v, want ErrPrecondition", when, err)
			}
		}
		wantRejected(When{Tag: `"0"`})
		first := put(t, b, "a", "1", When{Absent: true})
		wantRejected(When{Absent: true})
		second := put(t, b, "a", "2", When{Tag: first})
		wantRejected(When{Tag: first})
		put(t, b, "a", "3", When{Tag: second})
		if data, _, err := b.Get(t.Context(), "a", 0, -1); string(data) != "3" || err != nil {
			t.Errorf("Get = %q, %v, want 3", data, err)
		}
	})
}

func TestListAndDelete(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b Bucket) {
		var want []string
		for i := range 12 {
			want = append(want, fmt.Sprintf("splits/%02d", i))
			put(t, b, want[i], "x", When{})
		}
		// This name starts with "splits", but not with the prefix "splits/".
		put(t, b, "splits-not", "xy", When{})
		names := func(prefix string) (all []string) {
			list, err := b.List(t.Context(), prefix)
			must(t, err)
			for _, o := range list {
				wantOneByte := o.Name != "splits-not"
				if wantOneByte && o.Bytes != 1 || o.Modified.IsZero() {
					t.Errorf("List returned %+v, want 1 byte and a modification time", o)
				}
				all = append(all, o.Name)
			}
			return all
		}
		if diff := cmp.Diff(want, names("splits/")); diff != "" {
			t.Errorf("List mismatch (-want +got):\n%s", diff)
		}
		// The second Delete is of a missing object, and must succeed too.
		for range 2 {
			if err := b.Delete(t.Context(), want[3]); err != nil {
				t.Errorf("Delete: %v", err)
			}
		}
		want = append([]string{"splits-not"}, slices.Delete(want, 3, 4)...)
		if diff := cmp.Diff(want, names("")); diff != "" {
			t.Errorf("List after Delete mismatch (-want +got):\n%s", diff)
		}
		if all := names("none/"); all != nil {
			t.Errorf("List of an unused prefix = %q, want nil", all)
		}
	})
}

// increment adds 1 to the number that an object contains, and does so n times. It uses conditional
// writes, and retries when it loses a race.
func increment(ctx context.Context, b Bucket, name string, n int) error {
	for done := 0; done < n; {
		data, tag, err := b.Get(ctx, name, 0, -1)
		if err != nil {
			return err
		}
		var number int
		fmt.Sscan(string(data), &number)
		_, err = b.Put(ctx, name, fmt.Appendf(nil, "%d", number+1), When{Tag: tag})
		switch {
		case err == nil:
			done++
		case !errors.Is(err, ErrPrecondition):
			return err
		}
	}
	return nil
}

func TestConcurrentConditionalPutsLoseNoUpdate(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b Bucket) {
		const racers, incrementsEach = 4, 10
		put(t, b, "number", "0", When{})
		var group sync.WaitGroup
		for range racers {
			group.Go(func() {
				if err := increment(t.Context(), b, "number", incrementsEach); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		data, _, _ := b.Get(t.Context(), "number", 0, -1)
		if string(data) != fmt.Sprint(racers*incrementsEach) {
			t.Errorf("counter after all increments = %s, want %d", data, racers*incrementsEach)
		}
	})
}

func TestInvalidNamesAreRejected(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b Bucket) {
		for _, name := range []string{
			"", ".", "..", "../a", "a/../../b", "/a", "a/", "a//b", ".lock", ".new/a", "a/.b",
			"a b", "a\x00", `a\b`, "é", strings.Repeat("a", maxNameBytes+1),
		} {
			_, _, getErr := b.Get(t.Context(), name, 0, -1)
			_, putErr := b.Put(t.Context(), name, nil, When{})
			deleteErr := b.Delete(t.Context(), name)
			if getErr == nil || putErr == nil || deleteErr == nil {
				t.Errorf("name %q: Get, Put, Delete = %v, %v, %v; want three errors",
					name, getErr, putErr, deleteErr)
			}
		}
		if all, err := b.List(t.Context(), "../"); all != nil || err != nil {
			t.Errorf("List of ../ = %v, %v, want nothing", all, err)
		}
	})
}

func TestOpenRejectsInvalidSpecs(t *testing.T) {
	allVariablesSet := func(string) string { return "http://127.0.0.1:1" }
	for _, c := range []struct {
		spec, wantInError string
		getenv            func(string) string
	}{
		{"s3://logs", "AWS_SECRET_ACCESS_KEY", func(string) string { return "" }},
		// The password "hidden" must not appear in the error.
		{"s3://user:hidden@logs", "credentials", allVariablesSet},
		{"s3://", "want", allVariablesSet},
		{"gs://logs", "want", allVariablesSet},
		{"s3://logs?endpoint=localhost:9000", "endpoint=", allVariablesSet},
		{"s3://logs?region=a&pathstyle=true", "pathstyle=true: unknown parameter", allVariablesSet},
		{"s3://logs?path_style=maybe", "path_style=maybe", allVariablesSet},
		{"s3://logs?timeout=0s", "a positive duration", allVariablesSet},
		{"s3://logs/a b", "prefix", allVariablesSet},
	} {
		_, err := Open(c.spec, "", c.getenv)
		if err == nil || !strings.Contains(err.Error(), c.wantInError) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("Open(%q) = %v, want an error with %q and without the password",
				c.spec, err, c.wantInError)
		}
	}
}

func TestSpecDeterminesBucketURL(t *testing.T) {
	for spec, want := range map[string]string{
		"s3://logs": "https://logs.s3.us-east-1.amazonaws.com/",
		"s3://logs?region=eu-west-1&path_style=true":    "https://s3.eu-west-1.amazonaws.com/logs/",
		"s3://logs.example.com":                         "https://s3.us-east-1.amazonaws.com/logs.example.com/",
		"s3://logs/a?endpoint=http://h:1":               "http://h:1/logs/",
		"s3://logs?endpoint=https://h&path_style=false": "https://logs.h/",
	} {
		b := mustOpen(t, spec, "", func(name string) string {
			return map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}[name]
		})
		if got := b.(*s3).root; got != want {
			t.Errorf("Open(%s) uses the URL %s, want %s", spec, got, want)
		}
	}
}

var must = testcheck.NoError
