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
	r.storeCameraHold(t, true) // a stalled session cannot report it
	r.sendTo(t, MuteAsked{By: m.actorIDFor(t), Track: Video, Stopped: true})
	return nil
}

// ReportCamera is the command by which a session sets Stay.CameraHeld in the main room. It requires no permission.
type ReportCamera struct{ Held bool }

func (c ReportCamera) apply(r *room, m *member) error {
	r.storeCameraHold(m, c.Held)
	return nil
}

func (r *room) storeCameraHold(m *member, held bool) {
	stay := &m.attendance.Stay
	if stay.CameraHeld != held && m.Shows.Has(CameraByChat|NoUnmuteSignal) {
		stay.CameraHeld = held
		r.changes.markSoon()
	}
}

func (p *Publication) hasCameraVideo() bool { return p.Source == Camera && p.Video != Absent }

// holdCamera keeps the camera of a client with CameraByChat muted, although its dialect publishes it as live.
func (st *sessionState) holdCamera() {
	if !st.route.self.Shows.Has(CameraByChat | NoUnmuteSignal) {
		return
	}
	st.cameraHeld.Store(true)
	st.mu.Lock()
	defer st.mu.Unlock()
	st.call.unsent = append(st.call.unsent, ReportCamera{Held: true})
}

// mustMuteCamera reports whether a stream's video is live in spite of holdCamera.
func (st *sessionState) mustMuteCamera(p *Publication) bool {
	return p.Source == Camera && p.Video == Live && st.cameraHeld.Load()
}

// appendCameraMute repeats the mute if the dialect has published the stream between StopCamera and its event.
func (st *sessionState) appendCameraMute(all []Command, p *Publication) []Command {
	if st.mustMuteCamera(p) {
		return append(all, SetTrack{ID: p.ID, Track: Video, Muted: true})
	}
	return all
}

// resumeCamera runs the chat command /camera.
func (st *sessionState) resumeCamera(ctx context.Context, line commandLine) (Notice, error) {
	if normalizeKeyword(line.args) != "on" {
		return NewNotice("command.camera.usage"), nil
	}
	wasHeld := st.cameraHeld.Swap(false)
	for _, p := range st.published() {
		if !p.hasCameraVideo() {
			continue
		}
		if err := st.link.Do(ctx, SetTrack{ID: p.ID, Track: Video}); err != nil {
			st.cameraHeld.Store(wasHeld)
			return NewNotice("command.camera.refused", "reason", err), nil
		}
	}
	st.updateDevices(func(d *deviceState) { d.remove(DeviceOf(Camera, Video)) })
	_ = st.link.Do(ctx, ReportCamera{}) // after a failure, a reconnection turns the camera off again
	return NewNotice("command.camera.on"), nil
}
