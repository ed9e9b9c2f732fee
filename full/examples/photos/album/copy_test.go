package album

import (
	"math/rand/v2"
	"testing"

	"dongne/full/internal/sharedlog/journal/journaltest"
	"dongne/full/internal/testsize"
)

func TestCopyHasEveryField(t *testing.T) {
	journaltest.CheckFields(t, (*state).copyForSnapshot, "photo.Users", "photo.Hidden")
}

func TestChangesDoNotAffectACopy(t *testing.T) {
	random := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	for range 20 {
		s := &state{Photos: map[string]photo{}}
		journaltest.CheckChanges(t, s, (*state).copyForSnapshot, func() {
			id := ID{byte(random.IntN(3))}.String()
			user := []string{"minji", "junho", "sora"}[random.IntN(3)]
			changes := []change{
				{Photo: id, By: user},
				{Photo: id, By: user, Delete: random.IntN(2) == 0},
				{Hide: id, By: user, Show: random.IntN(2) == 0},
			}
			s.apply(changes[random.IntN(len(changes))]) // many changes are rejected
		})
	}
}
