package explain

import (
	"strings"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

func TestBank(t *testing.T) {
	suspect := func(payer, payee int64) check.Suspect {
		return check.Suspect{Request: "transfer 1", Mistake: check.Mistake{Payer: payer, Payee: payee}}
	}
	for _, c := range []struct {
		suspects []check.Suspect
		want     ID
		fact     string
	}{
		{nil, BankWrongRead, "No single request"},
		{[]check.Suspect{suspect(2, 2)}, BankAppliedTwice, "transfer 1 was applied twice"},
		{[]check.Suspect{suspect(2, 2)}, BankAppliedTwice, "several wrong ones can have the same effect"},
		{[]check.Suspect{suspect(0, 0)}, BankMissing, "transfer 1 was lost"},
		{[]check.Suspect{suspect(1, 1)}, BankRejected, "although it was rejected"},
		{[]check.Suspect{suspect(1, 0)}, BankOneLeg, "only the payer's"},
		{[]check.Suspect{suspect(0, 1)}, BankOneLeg, "only the payee's"},
		{[]check.Suspect{suspect(2, 2), suspect(0, 0)}, BankWrongRead, "Any one of 2 requests"},
	} {
		results := check.Results{WrongRead: &check.WrongRead{Suspects: c.suspects}}
		got := Causes(&history.Run{Workload: "bank"}, results)
		if len(got) != 1 || got[0].ID != c.want || !strings.Contains(got[0].Text, c.fact) {
			t.Errorf("Causes(%v) = %+v, want %s with %q", c.suspects, got, c.want, c.fact)
		}
	}
}
