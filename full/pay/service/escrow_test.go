package service

import (
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestEscrowPermissions checks that the payer can capture an escrow only in full and only for its
// payee. The payee can void the escrow, or refund it after the capture. Neither user needs a scope.
func TestEscrowPermissions(t *testing.T) {
	for _, shards := range []string{"1", "2", "5"} {
		p := startWithAuth(t, "SHARDS", shards)
		ana, bo, eve, bank := p.as("ana"), p.as("bo"), p.as("eve"), p.as("bank", "pay:write")
		p.fund(ana, "ana", 1000)
		p.fund(bo, "bo", 0)
		p.fund(eve, "eve", 0)
		buy := func() string {
			body := transferBody("ana", "bo", 100, "escrow", true, "memo", "자전거", "reference", "item-7")
			escrow := ana.transfer(body)
			if escrow.Kind != "hold" || escrow.Status != "held" || !escrow.Escrow {
				t.Errorf("the new escrow is %+v, want a held hold with escrow set", escrow)
			}
			return "/transfers/" + escrow.ID
		}
		escrowPath := buy()
		bo.Post(escrowPath+"/capture", object{}).WantProblem(403, "forbidden")
		eve.Post(escrowPath+"/capture", object{}).WantProblem(404, "transfer-unknown")
		ana.Post(escrowPath+"/void", object{}).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", legsBody("eve", 100)).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", object{"amount": won(1), "final": true}).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", object{"amount": won(99)}).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", legsBody("bo", 1)).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", object{"memo": "받았어요"}).Want(201)
		bank.wantPostedHeldAvailable("ana", "900 0 900", "bo", "100 0 100")

		ana.Post(escrowPath+"/refund", object{}).WantProblem(403, "forbidden")
		refund := servetest.Decode[transferJSON](
			bo.Post(escrowPath+"/refund", object{"amount": won(40), "memo": "흠집", "reference": "r-1"}).Want(201))
		if refund.Memo != "흠집" || refund.Reference != "r-1" {
			t.Errorf("the refund is %+v, want the request's memo and reference", refund)
		}
		bank.wantPostedHeldAvailable("ana", "940 0 940", "bo", "60 0 60")

		bo.Post(buy()+"/void", object{}).Want(201)
		bank.wantPostedHeldAvailable("ana", "940 0 940")
		escrowPath = buy() // An operator settles a dispute.
		bank.Post(escrowPath+"/capture", object{"amount": won(30), "final": true}).Want(201)
		bank.wantPostedHeldAvailable("ana", "910 0 910", "bo", "90 0 90")

		// After an operator's partial capture, the payer can capture the remainder, but only in
		// full.
		escrowPath = buy()
		bank.Post(escrowPath+"/capture", object{"amount": won(30)}).Want(201)
		ana.Post(escrowPath+"/capture", object{"amount": won(30)}).WantProblem(403, "forbidden")
		ana.Post(escrowPath+"/capture", object{"amount": won(70)}).Want(201)
		bank.wantPostedHeldAvailable("ana", "810 0 810", "bo", "190 0 190")
	}
}
