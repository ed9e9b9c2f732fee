//go:build system

package small

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestSearchMatchesFullService(t *testing.T) {
	compare(t, startSmall(t, "search"), startFull(t, "search"), func(c servetest.Client) {
		c = c.As("admin").With("Content-Type", "application/json")
		for i, body := range []string{
			`{"region":"mapo","title":"삼천리 자전거","price":120000}`,
			`{"region":"jung","title":"어린이 헬멧","body":"전기자전거를 탈 때\n썼어요","price":0}`,
			`{"region":"guro","title":"동화\u110e\u1162\u11a8"}`,
			`{"region":"guro","title":"Galaxy USB-C cable","id":"3"}`,
			`{"region":"dobong","title":"ㄱ자 선반 120*60","body":"27\" 모니터"}`,
		} {
			c.Put(fmt.Sprint("/documents/", i), body).Want(200)
			c.Get(fmt.Sprint("/documents/", i)).Want(200)
		}
		for _, q := range []string{
			"자전거", "책", "\u110e\u1162\u11a8", "ＧＡＬＡＸＹ, cable", "usb-c", "cable (galaxy)",
			"자전거(삼천리)", "ㄱ자 선반", "120*60", `27"`, "gala",
		} {
			c.As("kim").Get("/search?q=" + url.QueryEscape(q)).WantText(`"document"`)
		}
		for _, query := range []string{
			"region=mapo", "region=jung,nowhere,jung", "region=mapo&q=cable", "q=piano", "q=%ff",
			"limit=1&q=" + url.QueryEscape("자전거"), "limit=0", "limit=101", "other=1", "q=a&q=b",
			"q=" + strings.Repeat("a+", 33),
		} {
			c.Get("/search?" + query)
		}

		for _, body := range []string{
			`{`, `{"title":1}`, `{"other":1}`, `{"title":"a"}`, `{"region":"r","title":" "}`,
			`{"region":"r","title":"a\n"}`, `{"region":"r","title":"a","price":-1}`,
			`{"region":"r","title":"a","id":"other"}`,
		} {
			c.Put("/documents/bad", body).Want(400)
		}

		c.Put("/documents/3", `{"region":"mapo","title":"piano"}`).Want(200)
		c.Delete("/documents/0").Want(204)
		c.Delete("/documents/0").Want(204)
		c.Get("/documents/0").Want(404)
		c.Get("/search?q=cable")
		c.Get("/search?region=mapo").WantText("piano")
		c.Put("/documents/1", `{"region":"jung","title":"helmet"}`).Want(200)
		c.Get("/search?sort=newest&region=jung,guro").Want(200)
		c.Get("/search?sort=newest&region=mapo,guro").Want(200)
		c.Get("/search?sort=oldest").Want(400)

		const paged = "/search?sort=newest&region=mapo,guro,jung&limit=2"
		next := servetest.Decode[struct{ Next string }](c.Get(paged).Want(200)).Next
		c.Get(paged + "&cursor=" + url.QueryEscape(next)).WantText(`"id":"2"`)
		c.Get("/search?q=piano&cursor="+url.QueryEscape(next)).WantProblem(400, "cursor-invalid")
		c.Get("/search?cursor=x").WantProblem(400, "cursor-invalid")
	}, "score", "next")
}
