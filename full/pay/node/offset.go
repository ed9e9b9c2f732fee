package node

import (
	"dongne/full/pay/ledger"
)

// defaultUTCOffset gives a new account the UTC offset of this process, unless the request sets one.
// It leaves other kinds of requests unchanged.
func (n *Node) defaultUTCOffset(req *ledger.Request) {
	open, ok := req.Action.(*ledger.OpenAccount)
	if !ok || open.Set&ledger.SetOffset != 0 {
		return
	}
	_, offsetSeconds := n.config.Now().Zone()
	if offsetSeconds == 0 {
		return
	}
	withOffset := *open // the caller owns the original
	withOffset.Settings.Offset = int16(offsetSeconds / 60)
	req.Action = &withOffset
}
