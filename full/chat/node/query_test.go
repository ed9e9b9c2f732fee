package node

import "testing"

func TestQueryMatchesNumbersAndSymbols(t *testing.T) {
	for _, test := range []struct {
		query, message string
		want           bool
	}{
		{"45000", "it is ₩45,000.", true},
		{"45000", "45,000원에 팔아요", true},
		{"45,000", "45000원", true},
		{"45,000", "45,000", true},
		{"1200000 bike", "bike for 1,200,000", true},
		{"45000 car", "bike for 45,000", false},
		{"45000", "145,000", false},
		{"01012345678", "call 010-1234-5678", true},
		{"010-1234-5678", "call 01012345678", true},
		{"０１０１２３４５６７８", "010-1234-5678", true},
		{"5678", "010-1234-5678", true},
		{"34", "in 3-4 days", false},
		{"123", "sizes 1,2,3", false},
		{"C++", "a c++ book", true},
		{"C++", "C++를 배워요", true},
		{"C++", "C++17", true},
		{"C++", "a chair", false},
		{"C++", "vitamin C", false},
		{"C++ book", "a C# book", false},
		{"c#", "a C# book", true},
		{"c", "a chair", true},
		{"bike+helmet", "a helmet for a bike", true},
	} {
		q, err := parseQuery(test.query)
		if err != nil {
			t.Fatalf("parseQuery(%q): %v", test.query, err)
		}
		if got := q.matches(test.message); got != test.want {
			t.Errorf("query %q matches %q = %v, want %v", test.query, test.message, got, test.want)
		}
	}
}
