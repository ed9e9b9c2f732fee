package service

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// searchTexts follows all pages of a search, and returns the texts joined by "; ".
func (a userClient) searchTexts(words string, limit int) string {
	a.T.Helper()
	var texts []string
	for next, more := "", true; more; more = next != "" {
		query := url.Values{"q": {words}, "limit": {fmt.Sprint(limit)}}
		if next != "" {
			query.Set("cursor", next)
		}
		page := list[messageJSON](a, "/messages?"+query.Encode())
		for _, m := range page.Items {
			texts = append(texts, m.Text)
		}
		next = page.Next
	}
	return strings.Join(texts, "; ")
}

// A search covers the current text of the messages in all of the user's rooms. It omits deleted
// messages and those of blocked users.
func TestSearch(t *testing.T) { onEachLog(t, testSearch) }

func testSearch(t *testing.T, c *cluster) {
	c.start("n1")
	minji, junho, eve := c.as("minji", "n1"), c.as("junho", "n1"), c.as("eve", "n1")
	direct, group := minji.createRoom("direct", "junho"), minji.createRoom("group", "junho", "eve")
	minji.post(direct, "자전거를 팔아요")
	junho.post(group, "전기자전거 있어요?")
	junho.edit(junho.post(direct, "a bike"), "an old Bicycle")
	junho.deleteMessage(junho.post(direct, "자전거 gone"))
	junho.Put("/blocks/eve", nil).Want(204)
	eve.post(group, "자전거 spam")

	for _, test := range []struct {
		client userClient
		words  string
		want   string
	}{
		{minji, "자전거", "자전거 spam; 전기자전거 있어요?; 자전거를 팔아요"},
		{junho, "자전거", "전기자전거 있어요?; 자전거를 팔아요"}, // junho has blocked eve
		{eve, "자전거", "자전거 spam; 전기자전거 있어요?"},   // eve is not in the direct room
		{minji, "자전거는 팔", "자전거를 팔아요"},          // a word with a particle, and a prefix
		{minji, "ㅈㅈㄱ 있", "전기자전거 있어요?"},         // initial consonants
		{minji, "BICY", "an old Bicycle"},
		{minji, "bike", ""},    // the text from before the edit
		{minji, "old new", ""}, // all words must match
	} {
		for _, limit := range []int{1, 200} {
			if got := test.client.searchTexts(test.words, limit); got != test.want {
				t.Errorf("searching for %q with limit=%d found %q, want %q", test.words, limit, got, test.want)
			}
		}
	}
	for _, bad := range []string{"", "q=", "q=%20!", "q=%ff", "q=a&cursor=b", "q=" + strings.Repeat("a", 257)} {
		minji.Get("/messages?"+bad).WantProblem(400, "query-invalid")
	}
}
