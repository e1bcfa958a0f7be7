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

// loadDoc restores the timer or the poll from a document of the snapshot.
func (t *membership) loadDoc(d bridge.Doc) {
	switch d.Key {
	case docTimer:
		t.timer = readTimer(d)
		t.timer.scheduleEnd(t)
	case docPoll:
		t.poll = readPoll(d)
		t.poll.scheduleEnd(t)
	}
}

// onDocChanged notifies the client of a change of the timer or the poll.
func (t *membership) onDocChanged(_ context.Context, e bridge.DocChanged) error {
	switch e.Doc.Key {
	case docTimer:
		return t.timerChanged(readTimer(e.Doc))
	case docPoll:
		return t.pollChanged(readPoll(e.Doc))
	}
	return nil
}

// putDoc stores a room document if its current version is the given one.
func (t *membership) putDoc(ctx context.Context, key string, v any, version uint64) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return t.session.Do(ctx, bridge.PutDoc{Key: key, Value: data, IfVersion: version})
}

// retry calls do to change a document. If another participant has changed the document first, it retries up to
// left times.
func (t *membership) retry(ctx context.Context, namespace string, left int, do func(context.Context) error) error {
	err := do(ctx)
	if bridge.CodeOf(err) != bridge.Exists || left == 0 {
		return err
	}
	t.s.c.After(retryTime, func(ctx context.Context) error {
		if t.s.membership != t {
			return nil
		}
		return t.s.reportError(namespace, t.retry(ctx, namespace, left-1, do))
	})
	return nil
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
