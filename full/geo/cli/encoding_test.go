package cli

import (
	"strings"
	"testing"
)

func TestTextEncodings(t *testing.T) {
	for _, file := range []string{
		"code,name,WKT\n1,NAME,\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n",
		`{"type":"Feature",` + "\n" + `"properties":{"code":1,"name":"NAME"},` +
			`"geometry":{"type":"Polygon","coordinates":[[[1,1],[2,1],[2,2],[1,2],[1,1]]]}}`,
	} {
		// The prefix is written before the file's text, and the name replaces NAME. The output must
		// contain want.
		for _, test := range []struct{ prefix, name, flags, want string }{
			{"", "\xbb\xf5\xba\xfb\xb5\xbf", "", `"-encoding cp949"`},
			{"", "\xbb\xf5\xba\xfb\xb5\xbf", "-encoding cp949", "\t새빛동\t"},
			{"\ufeff", "Köln", "-encoding cp949", "\tKöln\t"},
			{"", "ZÃ¼rich", "", "\tZÃ¼rich\t"},
			{"", "K\xf6ln", "", "line 2: the text at"},
			{"", "K\xf6ln", "-encoding latin1", "\tKöln\t"},
			{"", "\xb1\xb1\xbe\xa9", "-encoding gbk", "iconv -f GBK -t UTF-8"},
			{"SQLite format 3\x00", "\xff", "", "a GeoPackage"},
		} {
			text := test.prefix + strings.Replace(file, "NAME", test.name, 1)
			_, stdout, stderr := run(t, "", text, "lookup -in - "+test.flags+" 1.5,1.5")
			if !strings.Contains(stdout+stderr, test.want) {
				t.Errorf("lookup in %q with flags %q printed %s%s; want %s",
					text, test.flags, stdout, stderr, test.want)
			}
		}
	}
}
