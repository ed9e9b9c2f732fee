package node_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/text"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

func TestSeparatorsBetweenDigits(t *testing.T) {
	t.Parallel()
	cases := []struct{ q, found, missed string }{
		{"1.2", "1.2리터|１．２|1,2 l|1~2인용 1.2", "1~2인용|1-2|1 2개|1, 2|11.2|1.25"},
		{"３～４", "3~4인용|3-4|3 ~ 4|3–4|3〜4|3/4세대|3.4|3 4", "34"},
		{"5-6", "5-6|5~6인용|5 6|5.6|5/6", "56"},
		{"7+7", "7+7행사|7 + 7", "7.7리터"},
		{"아이폰11/64", "아이폰11/64|아이폰11 64기가|아이폰11, 64", "아이폰11 128"},
		{"16:9", "16:9|16/9", "169"},
		{"42,44", "42/44", "4244"},
		{"9,000", "9,000원|9.000|9 000|9\u202f000|9'000", "19,000"},
		{"usb-3.0", "USB 3.0", "usb 3-0"},
		{"i5-750", "코어i5 750", "i5 7500"},
		{"010-1234-5678", "010.1234.5678|010 1234 5678", "010-1234-56789"},
		{"26.12.31", "26-12-31|26. 12. 31.|26/12/31까지", "26.12.30"},
		{"2026.05", "2026-05", "2026-06"},
	}
	n := startNode(t, node.Config{Shards: 1})
	for _, c := range cases {
		var listings []segment.Document
		for title := range strings.SplitSeq(c.found+"|"+c.missed, "|") {
			listings = append(listings, listing(title, "r0", title))
		}
		s := node.Search{Q: c.q, Match: text.Parts, Limit: 100}
		s.MinPosition = write(t, n, listings...).Position
		wantFound(t, n, s, strings.Split(c.found, "|"))
	}
}

// TestJoinedPhrasesEqualScan compares searches in a large catalog with regular expressions. It does
// not wait for the word counts.
func TestJoinedPhrasesEqualScan(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 0))
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	number := func() string {
		word := string('가' + rng.Int32N(2000))
		return fmt.Sprint(pick("", "", "x", "sl-m", word), rng.IntN(15),
			pick(".", ",", "~", "-", "+", " "), rng.IntN(15), pick("", "kg", "인치", word))
	}
	var all []segment.Document
	for i := range 20_000 {
		d := listing(fmt.Sprint(i), fmt.Sprint("r", i%40), pick("맥북 ", "밥솥 ", "세제 ")+number())
		d.Body = pick("", number()+" "+number())
		all = append(all, d)
	}
	n := startNode(t, node.Config{Shards: 4})
	writeCounted(t, n, all...)
	fresh := listing("fresh", "r0", "맥북 에어13.3센티미터")
	all = append(all, fresh)
	position := write(t, n, fresh).Position

	for _, c := range []struct{ q, expression string }{
		{"13.3", `\b13[.,]3\b`},
		{"1~2", `\b1[-.,~+ ]2\b`},
		{"1-2", `\b1[-.,~+ ]2\b`},
		{"1+1", `\b1\+1\b`},
		{"2.5kg", `\b2[.,]5kg`},
		{"2.1*", `\b2[.,]1`},
		{"sl-m1*", `sl-m1`},
	} {
		naive := regexp.MustCompile(c.expression)
		var with, without []string
		for _, d := range all {
			if naive.MatchString(d.Title + "\n" + d.Body) {
				with = append(with, d.ID)
			} else if strings.HasPrefix(d.Title, "맥북") {
				without = append(without, d.ID)
			}
		}
		s := node.Search{Q: c.q, Match: text.Parts, Limit: 1000, MinPosition: position}
		wantFound(t, n, s, with)
		s.Q = "맥북 -" + c.q
		wantFound(t, n, s, without)
	}
}
