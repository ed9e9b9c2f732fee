package node_test

import (
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/node"
)

func TestSynonymsSurviveRestart(t *testing.T) {
	t.Parallel()
	config := node.Config{Dir: t.TempDir()}
	n := open(t, config)
	write(t, n, listing("phone", "r0", "아이폰 충전기"), listing("chair", "r1", "의자"))
	testcheck.NoError(t, n.SetSynonyms(t.Context(), [][]string{{"아이폰", "사과폰"}}))
	testcheck.NoError(t, n.Close())

	n = open(t, config)
	defer n.Close()
	wantFound(t, n, node.Search{Q: "사과폰", Match: text.Parts, Limit: 2}, []string{"phone"})
}
