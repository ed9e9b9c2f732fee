package service

import (
	"fmt"
	"net/url"
	"sync"

	"dongne/full/internal/serve/servetest"
	"dongne/full/search/api"
)

func testWrites(s *subject) {
	s.check(searchCase{q: "의자", want: ""}, searchCase{want: ""})
	s.Get("/documents/a").WantProblem(404, "unknown")

	const complete = `{"id":"a","title":"원목 의자","body":"Ｌ자형 \"팔걸이\"","category":"가구","price":0,` +
		`"region":"r0","lon":127.03125,"lat":-37.5,"created_at":"2026-01-31T00:30:00.123Z",` +
		`"fields":{"a.b":"1","brand":"한샘"}}`
	s.Put("/documents/a", complete).Want(200)
	s.Get("/documents/a").Want(200).WantText(complete)
	s.load(titled("b", "의자"), titled("c", "책상"), titled("c", "선반"))
	s.search("원목", "").Want(200).WantText(`"document":` + complete)
	s.check([]searchCase{
		{q: "의자", want: "a b"},
		{q: "책상", want: ""}, // the last line with an ID wins
		{q: "선반", want: "c"},
		{params: "filter=fields.a.b:1", want: "a"},
	}...)

	// A write replaces the entire listing, even one in another region.
	s.load(located("a", "r9", "철제 서랍"))
	s.check([]searchCase{
		{q: "의자", want: "b"},
		{q: "서랍", params: "region=r9", want: "a"},
		{params: "region=r0", want: "b c"},
		{params: "filter=fields.brand:한샘", want: ""},
	}...)

	s.Delete("/documents/b").Want(204)
	s.Delete("/documents/b").Want(204)
	s.Get("/documents/b").WantProblem(404, "unknown")
	s.load(`{"delete":"c"}`, `{"delete":"missing"}`,
		titled("d", "거울"), `{"delete":"d"}`, `{"delete":"a"}`, titled("a", "액자"))
	s.check(searchCase{want: "a"}, searchCase{q: "액자", want: "a"}, searchCase{q: "선반", want: ""})

	// These IDs have a special meaning in a cluster's URLs or storage, but must work like any
	// other.
	for _, id := range []string{"_search", "a?b=c#d", "100% 한글+", "*", "regions", "synonyms"} {
		path := "/documents/" + url.PathEscape(id)
		s.Put(path, `{"title":"거울","region":"r0"}`).Want(200)
		if got := servetest.Decode[api.Document](s.Get(path).Want(200)); got.ID != id {
			s.t.Errorf("GET %s returns the listing %q", path, got.ID)
		}
		s.Delete(path).Want(204)
		s.Get(path).WantProblem(404, "unknown")
	}

	s.Post("/documents:bulk", "번호;상품명;지역\ne;소파;r0\nf;;r0\n", "Content-Type", "text/csv").
		Want(200).WantText(`"accepted":1,`, `"rejected_total":1`)
	s.Get("/documents/e").Want(200).WantText(`"title":"소파"`)
}

// testLateRegions sets the regions only after the first write. That order occurs when search gets
// the regions from geo on its first start. The test then replaces the regions.
func testLateRegions(s *subject) {
	s.load(located("a", "r0", "자전거"), located("b", "r1", "자전거"))
	s.Get("/regions").Want(200).WantText(`"items":[]`)

	s.Put("/regions", `{"items":[{"id":"r0","name":"역삼동","lon":127,"lat":37}]}`).Want(204)
	s.Get("/regions").Want(200).WantText(`"name":"역삼동"`)
	s.load(located("c", "r0", "자전거"))
	s.check([]searchCase{
		{q: "역삼동 자전거", want: "a c", places: []string{"역삼동"}},
		{params: "region=r0", want: "a c"},
	}...)
	s.Get("/documents/c").Want(200).WantText(`"lon":127,"lat":37`)

	s.Put("/regions", `{"items":[{"id":"r1","name":"역삼동","lon":128,"lat":36}]}`).Want(204)
	s.Put("/regions", `{"items":[{"id":"r1","lon":128,"lat":36,"users":-1}]}`).
		WantProblem(400, "regions-invalid")
	s.check([]searchCase{
		{q: "역삼동 자전거", want: "b", places: []string{"역삼동"}},
		{q: "자전거", want: "a b c"},
	}...)
}

// testConcurrentWrites writes each listing to several regions concurrently. Exactly one version must
// remain.
func testConcurrentWrites(s *subject) {
	const listings, writers = 15, 4
	var ids string
	for i := range listings {
		ids += fmt.Sprint(" ", i)
		var group sync.WaitGroup
		for writer := range writers {
			group.Go(func() {
				body := fmt.Sprintf(`{"title":"의자","region":"r%d"}`, writer)
				reply, err := s.Try("PUT", fmt.Sprint("/documents/", i), body)
				if err != nil || reply.Status != 200 {
					s.t.Errorf("concurrent PUT = %v, %v, want status 200", reply, err)
				}
			})
		}
		group.Wait()
	}
	s.load(titled("last", "책상")) // later searches see all earlier writes
	s.check(searchCase{q: "의자", want: ids})
	for _, item := range s.page("의자", "").Items {
		found := item.Document
		s.Get("/documents/" + found.ID).Want(200).WantText(`"region":"` + found.Region + `"`)
	}
}
