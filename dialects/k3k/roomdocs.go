package k3k

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// Keys of the room documents of this dialect. Package notice reads them, too.
const (
	docTimer = notice.TimerDoc
	docPoll  = notice.PollDoc
)

// Number of retries after a conflicting change of a document, and the pause before each.
const (
	attempts  = 20
	retryTime = 20 * time.Millisecond
)

// loadDoc restores the state in a document of the snapshot.
func (ms *membership) loadDoc(d bridge.Doc) {
	switch d.Key {
	case docAsksEachTime:
		ms.consent.asksEachTime = len(d.Value) > 0
	case docForceMute:
		ms.ruleInDoc = readForceMute(d)
	case docTimer:
		ms.timer = readTimer(d)
		ms.timer.scheduleEnd(ms)
	case docPoll:
		ms.poll = readPoll(d)
		ms.poll.scheduleEnd(ms)
	}
}

// onDocChanged notifies the client of a changed document.
func (ms *membership) onDocChanged(ctx context.Context, e bridge.DocChanged) error {
	switch e.Doc.Key {
	case docAsksEachTime:
		ms.loadDoc(e.Doc)
	case docForceMute:
		return ms.onForceMuteChanged(ctx, e)
	case docTimer:
		return ms.timerChanged(readTimer(e.Doc))
	case docPoll:
		return ms.pollChanged(readPoll(e.Doc))
	}
	return nil
}

// putDoc stores a room document if its current version is the given one.
func (ms *membership) putDoc(ctx context.Context, key string, v any, version uint64) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return ms.session.Do(ctx, bridge.PutDoc{Key: key, Value: data, IfVersion: version})
}

// retry calls do to change a document. If another participant has changed the document first, it retries up to
// left times.
func (ms *membership) retry(ctx context.Context, namespace string, left int, do func(context.Context) error) error {
	err := do(ctx)
	if bridge.CodeOf(err) != bridge.Exists || left == 0 {
		return err
	}
	ms.handler.conn.After(retryTime, func(ctx context.Context) error {
		if ms.handler.membership != ms {
			return nil
		}
		return ms.handler.reportError(namespace, ms.retry(ctx, namespace, left-1, do))
	})
	return nil
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
