package bridge

import (
	"context"
	"slices"
)

// StopCamera mutes the camera video of a participant in the sender's room, which may be a breakout group, and sends it
// MuteAsked.Stopped. Only that participant can unmute the video, so the command refuses a client that has no way to do
// so. It requires MutingOthers.
type StopCamera struct{ Target ParticipantID }

func (c StopCamera) apply(r *room, m *member) error {
	if err := m.checkPermission(MutingOthers); err != nil {
		return err
	}
	t, err := r.members.find(c.Target)
	if err != nil {
		return err
	}
	isCamera := func(p *publication) bool { return p.owner == t && p.hasCameraVideo() }
	switch {
	case m.actsOnlyLocally(t):
		return ErrUnproven("mute a participant on another server")
	case !slices.ContainsFunc(r.pubOrder, isCamera):
		return Errorf(NotFound, "there is no such stream").WithReason("refusal.noStream")
	case t.Shows.Has(NoUnmuteSignal) && !t.Shows.Has(CameraByChat):
		return Errorf(NotSupported, "this participant could not turn the camera on again").WithReason("refusal.cameraStaysOff")
	}
	r.recordMute(t, Camera, Video)
	r.muteOnce(t, Mute{Track: Video}, m.actorID())
	r.sendTo(t, MuteAsked{By: m.actorIDFor(t), Track: Video, Stopped: true})
	return nil
}

func (p *Publication) hasCameraVideo() bool { return p.Source == Camera && p.Video != Absent }

// resumeCamera runs the chat command /camera.
func (st *sessionState) resumeCamera(ctx context.Context, line commandLine) (Notice, error) {
	if normalizeKeyword(line.args) != "on" {
		return NewNotice("command.camera.usage"), nil
	}
	for _, p := range st.published() {
		if !p.hasCameraVideo() {
			continue
		}
		if err := st.link.Do(ctx, SetTrack{ID: p.ID, Track: Video}); err != nil {
			return NewNotice("command.camera.refused", "reason", err), nil
		}
	}
	st.updateDevices(func(d *deviceRecord) { d.remove(cameraDevice) })
	st.reportDevices(ctx)
	return NewNotice("command.camera.on"), nil
}
