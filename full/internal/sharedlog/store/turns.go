package store

import "context"

// turnObject is the name of the only object under <prefix>/<log>/turns.
const turnObject = "request"

// SaveTurnRequest implements live.TurnStore.
func (l *sharedLog) SaveTurnRequest(ctx context.Context, data []byte) error {
	return l.turns.Put(ctx, turnObject, data)
}

// LoadTurnRequest implements live.TurnStore.
func (l *sharedLog) LoadTurnRequest(ctx context.Context) ([]byte, error) {
	return l.turns.Get(ctx, turnObject)
}
