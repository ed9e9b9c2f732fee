package node

import (
	"fmt"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
)

// When a read times out, the reads of the following slots that were sent with it are probably lost
// too. They are sent again without waiting for timeouts of their own.
func TestLostReadAheadIsRepeated(t *testing.T) {
	s := newSlots("seq-kv", new(IDs))
	s.start(0, sharedlog.Op{Kind: sharedlog.OpGet, Slot: 1}, 10) // all ten reads are lost
	s.takeResult(time.Second)
	s.start(time.Second, sharedlog.Op{Kind: sharedlog.OpGet, Slot: 1}, 1)
	s.result = &slotResult{data: []byte("slot 1")}
	s.takeResult(time.Second)

	s.send = nil
	s.start(time.Second, sharedlog.Op{Kind: sharedlog.OpGet, Slot: 2}, 9)
	if len(s.send) != 9 {
		t.Errorf("sent %d reads for slots 2 to 10, want 9", len(s.send))
	}
}

// On lin-kv, the replica takes an empty slot as proof that it is up to date. A read that was sent
// before the operation started does not prove that.
func TestEarlierReadIsInconclusive(t *testing.T) {
	s := newSlots("lin-kv", new(IDs))
	get := sharedlog.Op{Kind: sharedlog.OpGet, Slot: 1}
	s.start(0, get, 1)
	s.takeResult(time.Second) // the read times out, so its reply arrives during a later operation
	// Each round starts an operation and replies to the oldest unanswered read. In the first two
	// rounds, that read belongs to an earlier operation.
	for _, wantInconclusive := range []bool{true, true, false} {
		s.start(time.Second, get, 1)
		id := s.send[0].Body.(Body)["msg_id"]
		s.send = s.send[1:]
		reply, _ := ParseRequest("lin-kv", fmt.Appendf(nil, `{"type":"error","code":20,"in_reply_to":%d}`, id))
		s.receive(reply)
		result := s.takeResult(time.Second)
		if result == nil || result.inconclusive != wantInconclusive {
			t.Errorf("after the reply to request %d: takeResult() = %+v, want inconclusive: %v",
				id, result, wantInconclusive)
		}
	}
}
