package loki

import (
	"net/url"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestLabelsAgreeWithLoki checks which labels a query sees on pushed lines, by counting the lines
// that match. A count of "" means that no line matches. Loki 3.7.8 with its default limits returns
// the same counts.
func TestLabelsAgreeWithLoki(t *testing.T) {
	c := startServer(t)
	c.Post("/loki/api/v1/push", `{"streams":[
{"stream":{"job":"j","app":"shop"},"values":[
 ["1766003000000000000","{\"status\":500,\"user\":\"kim\"}",{"user":""}],
 ["1766003001000000000","level=error status=500"]]},
{"stream":{"env":"prod"},"values":[["1766003002000000000","plain text"]]}]}`).Want(204)
	for query, want := range map[string]string{
		`{service_name="shop"}`:                      "2",
		`{service_name="j"}`:                         "",
		`{service_name="unknown_service"}`:           "1",
		`{app="shop"} | detected_level="unknown"`:    "1",
		`{app="shop"} | json | status="500"`:         "1",
		`{app="shop"} | logfmt | status="500"`:       "1",
		`{app="shop"} | json | user="kim"`:           "1",
		`{app="shop"} | logfmt | msg=""`:             "2",
		`{env="prod"} | msg!=""`:                     "",
		`{app="shop"} | logfmt | service_name=~".+"`: "2",
	} {
		path := "/loki/api/v1/query?query=" + url.QueryEscape("sum(count_over_time("+query+" [1h]))")
		response := servetest.Decode[struct {
			Data struct{ Result []struct{ Value point } }
		}](c.Get(path).Want(200))
		got := ""
		for _, series := range response.Data.Result {
			got += series.Value.value
		}
		if got != want {
			t.Errorf("count_over_time of %s = %q, want %q", query, got, want)
		}
	}
}
