package asn

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects"
)

// showRecordingNotice shows a notice as the name of a fake party, which stays for as long as the recording runs.
func (t *membership) showRecordingNotice(ctx context.Context, n dialects.RecordingNotice) error {
	if n.Topic == dialects.RecordingOmits {
		return t.showNotice(ctx, truncate(n.Label, bridge.MaxName))
	}
	if old := t.recordingMarker; old != nil {
		t.recordingMarker = nil
		if err := t.onLeft(ctx, bridge.Left{P: *old}); err != nil {
			return err
		}
	}
	if n.Topic == dialects.RecordingStopped {
		return nil
	}
	t.recordingMarker = new(dialects.RestartAnnouncer(n.Label))
	return t.onJoined(ctx, bridge.Joined{P: *t.recordingMarker})
}
