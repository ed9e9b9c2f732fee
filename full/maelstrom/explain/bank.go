package explain

import (
	"fmt"

	"dongne/full/maelstrom/check"
)

const maxSuspects = 3 // that one cause describes

// explainBank names the first wrong read, and the requests that would explain it.
func explainBank(read *check.WrongRead) Cause {
	c := Cause{ID: BankWrongRead, Text: read.Text, Message: -1,
		Advice: "Compare the reads with the requests in the account's timeline (account.txt)."}
	switch n := len(read.Suspects); n {
	case 0:
		c.Text += " No single request was found that explains this."
		c.Advice += " If only one node is wrong, check that an error of the store makes it neither " +
			"skip entries nor apply one that was not stored. If all are wrong from the start, check " +
			"that \"open\" funds each account once."
	case 1:
		c.ID, _, c.Advice = describeMistake(read.Suspects[0].Mistake)
		c.Text += " One request would explain this, but several wrong ones can have the same effect."
	default:
		c.Text += fmt.Sprintf(" Any one of %d requests would explain this. The newest come first.", n)
	}
	for _, s := range read.Suspects[:min(len(read.Suspects), maxSuspects)] {
		_, clause, _ := describeMistake(s.Mistake)
		c.Text += fmt.Sprintf(" All balances fit if %s %s: %s.", s.Request, clause, s.History)
	}
	return c
}

func describeMistake(m check.Mistake) (id ID, clause, advice string) {
	const adviceAtomic = "Store both legs in one write, and apply both before any read."
	switch {
	case m.Payer > m.Payee:
		return BankOneLeg, "changed only the payer's account", adviceAtomic
	case m.Payer < m.Payee:
		return BankOneLeg, "changed only the payee's account", adviceAtomic
	case m.Payer == 0:
		return BankMissing, "was lost, or not yet visible", "Acknowledge a request only once its " +
			"write is known to have succeeded. Check that no write replaces it, and that a node " +
			"applies all earlier writes before it replies to a read."
	case m.Payer == 1:
		return BankRejected, "was applied although it was rejected", "Reject a request only if it " +
			"changed nothing; a write that timed out may have succeeded. Store each rejection, and " +
			"return it when the request is sent again."
	}
	return BankAppliedTwice, "was applied twice", "Store the request's ID with its effect, and look " +
		"it up before every attempt, including the node's own retries after a timeout or a conflict."
}
