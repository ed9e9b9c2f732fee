package service

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

type hostileRequest struct {
	method, path string
	body         any
	want         string
}

// hostileRequests returns requests that are expensive or malformed. Each entry has a method, a
// path, a body, and text that the response must contain. That text is a problem code or a part of
// the correct result.
func hostileRequests() []hostileRequest {
	searchBody := func(text string) any { return map[string]any{"q": text, "count": true, "all": true} }
	terms := make([]string, 10_000)
	for i := range terms {
		terms[i] = fmt.Sprint("zz", i)
	}
	return []hostileRequest{
		{"POST", "/search", searchBody(strings.Join(terms, " ")), "query-invalid"},
		{"GET", "/search?q=" + strings.Join(terms, "+"), "", "uri-too-long"},
		{"POST", "/search", searchBody(strings.Join(terms[:32], " OR ")), `"total":32,`},
		{"POST", "/search", searchBody(strings.Repeat("ㅇ OR ", 31) + "ㅈ"), `"complete":true`},
		{"POST", "/search", searchBody("****"), "query-invalid"},
		{"POST", "/search", searchBody("zz*"), `"total":12000,`}, // matches the entire vocabulary
		{"POST", "/search", searchBody("zz* -zz1* -zz2* -zz3* -zz4*"), `"total":5556,`},
		{"GET", "/suggest?q=zz&limit=50", "", `"count":1}`},
		{"POST", "/search", searchBody(strings.Repeat("x", 1<<20)), "body-too-large"},
		{"POST", "/search", searchBody(strings.Repeat("(", 900) + "zz1" + strings.Repeat(")", 900)),
			"query-invalid"},
		{"POST", "/search", `{"filter":` + strings.Repeat("[", 1000) + strings.Repeat("]", 1000) + `}`,
			"json-depth"},
		{"GET", "/search?cursor=" + strings.Repeat("A", 400), "", "cursor-invalid"},
		{"GET", "/search?facet=fields.serial", "", "too-much"},
		{"GET", "/search?facet=fields.serial&region=near", "", `{"value":"0","count":1}`},
		{"POST", "/search", `{"q":"zz1 \udc00\ud800"}`, "json-encoding"},
		{"GET", "/search?q=%ED%A0%80", "", "query-invalid"},
		{"POST", "/search", searchBody(strings.Repeat("👨\u200d", 280)), `"total":0,`},
		{"POST", "/search", searchBody(strings.Repeat("e\u0301\u0302\u0303", 200)), `"total":0,`},
		// A repeated initial consonant without a vowel.
		{"POST", "/search", searchBody(strings.Repeat("\u1100", 600)), `"total":0,`},
		{"POST", "/search", searchBody("\u202ezz1\u202c"), `"total":1,`}, // right-to-left override
		{"GET", "/search?lon=NaN&lat=Inf&km=1e308", "", "query-invalid"},
		{"GET", "/search?min_position=zzzzzzzzzzzz", "", "position-invalid"},
	}
}

// TestHostileRequestsCauseNoServerError checks that each request is rejected or gets a correct
// result. TestSlowSearchesDoNotBlockFastOnes in package node shows that other searches continue
// meanwhile.
func TestHostileRequestsCauseNoServerError(t *testing.T) {
	n, c := start(t, t.TempDir(), nil)
	for region, from := range map[string]int{"near": 0, "far": 6000} {
		var lines strings.Builder
		for i := from; i < from+6000; i++ {
			const line = `{"id":"h%d","title":"zz%d","region":%q,"fields":{"serial":"%d"}}` + "\n"
			fmt.Fprintf(&lines, line, i, i, region, i)
		}
		c.Post("/documents:bulk", lines.String()).Want(200)
	}
	testcheck.NoError(t, n.Count(t.Context()))
	for _, h := range hostileRequests() {
		reply := c.Do(h.method, h.path, h.body).WantText(h.want)
		if !slices.Contains([]int{200, 400, 413, 414}, reply.Status) {
			t.Errorf("got %v, want status 200, 400, 413 or 414", reply)
		}
	}
}
