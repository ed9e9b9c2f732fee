package node

import (
	"dongne/full/auth/realm"
	"dongne/full/internal/sharedlog/live"
)

// Without this interface, the log would block writes for the entire encoding of a snapshot.
var _ live.Copier = realm.Machine{}
