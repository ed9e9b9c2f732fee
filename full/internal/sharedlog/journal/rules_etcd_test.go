package journal_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

const ruleChanged = "a rule in the apply function has changed"

var errTooMany = errors.New("too many notes")

// limitedConfig returns the Config of a release that allows the given number of notes.
func limitedConfig(limit int) notesConfig {
	config := correctConfig()
	config.Apply = func(n *notes, at time.Time, e edit) (int, error) {
		if e.Add != nil && len(n.Items) >= limit {
			return 0, errTooMany
		}
		return n.apply(at, e)
	}
	return config
}

func TestChangedRuleAfterACrash(t *testing.T) { synctest.Test(t, testChangedRuleAfterACrash) }

func testChangedRuleAfterACrash(t *testing.T) {
	e := newFileEnv(t)
	db := open(t, e, limitedConfig(2))
	addNotes(t, db, "a", "b")
	openFails(t, e.copyAfterCrash(t), limitedConfig(1), "entry 3.0-", "was accepted", ruleChanged)
	wantNotes(t, open(t, e.copyAfterCrash(t), limitedConfig(3)), "1:a 2:b (2)")
	for _, text := range []string{"c", "d"} {
		_, err := db.Propose(t.Context(), edit{Add: &note{Text: text}})
		wantError(t, err, errTooMany.Error())
	}
	e = e.copyAfterCrash(t)
	message := openFails(t, e, limitedConfig(3), "entry 5.0-", "was rejected", "cleanly")

	// Without the previous release, one skip lets the new rule decide all later entries.
	forced := e.copyAfterCrash(t)
	db = open(t, forced.with("JOURNAL_SKIP", advisedSkipValue(t, message)), limitedConfig(3))
	wantNotes(t, db, "1:a 2:b 3:d (3)")
	wantNotes(t, open(t, forced.copyAfterCrash(t), limitedConfig(3)), "1:a 2:b 3:d (3)")
	openFails(t, forced.copyAfterCrash(t), limitedConfig(2), "entry 7.0-", ruleChanged)

	mustClose(t, open(t, e, limitedConfig(2)))
	wantNotes(t, open(t, e, limitedConfig(3)), "1:a 2:b (2)")
}

// A field that holds no values can be removed again, and a rule can still change after that.
func TestSnapshotsContinueAfterAFieldWasTried(t *testing.T) {
	withEtcd(t, testSnapshotsContinueAfterAFieldWasTried)
}

func testSnapshotsContinueAfterAFieldWasTried(t *testing.T, newProcessEnv func() env) {
	type tried struct {
		item1
		Stars int       `json:"stars"`
		Tags  []string  `json:"tags"`
		Due   time.Time `json:"due"`
	}
	without, strict := shelfConfig[item1](0, nil), shelfConfig[item1](0, nil)
	strict.Apply = func(*shelf[item1], time.Time, item1) (string, error) { return "", errTooMany }
	for _, e := range []env{newFileEnv(t), newProcessEnv()} {
		mustClose(t, open(t, e, without))
		experiment := open(t, e, shelfConfig[tried](0, nil))
		propose(t, experiment, tried{item1: item1{"a"}})
		mustClose(t, experiment)
		db := open(t, e, without)
		propose(t, db, item1{"b"})
		mustClose(t, db)
		open(t, e, strict) // fails if it replays anything
	}
}

func TestPointerToZeroSurvivesARollback(t *testing.T) {
	synctest.Test(t, testPointerToZeroSurvivesARollback)
}

func testPointerToZeroSurvivesARollback(t *testing.T) {
	type priced struct {
		item1
		Price *int `json:"price"`
	}
	e := newFileEnv(t)
	mustClose(t, open(t, e, shelfConfig[item1](0, nil)))
	newer := open(t, e, shelfConfig[priced](0, nil))
	propose(t, newer, priced{Price: new(0)})
	mustClose(t, newer)
	older := open(t, e, shelfConfig[item1](0, nil))
	propose(t, older, item1{"a"})
	mustClose(t, older)
	if !e.diskContains(t, `"price":0`) {
		t.Error("the price of 0 was lost")
	}
}
