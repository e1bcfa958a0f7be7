package k3k

import (
	"context"

	"dragoman/bridge"
)

// loadDoc restores the state in a document of the snapshot.
func (ms *membership) loadDoc(d bridge.Doc) {
	if d.Key == docAsksEachTime {
		ms.consent.asksEachTime = len(d.Value) > 0
	}
}

func (ms *membership) onDocChanged(_ context.Context, e bridge.DocChanged) error {
	ms.loadDoc(e.Doc)
	return nil
}
