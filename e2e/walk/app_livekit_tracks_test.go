package walk

import (
	"fmt"
	"slices"

	"github.com/livekit/protocol/livekit"
)

type liveKitTrack struct {
	device   device
	cid, sid string // sid is empty until the server has responded
	ended    bool
}

var liveKitSources = [...]livekit.TrackSource{livekit.TrackSource_MICROPHONE, livekit.TrackSource_CAMERA, livekit.TrackSource_SCREEN_SHARE}

// publish sends the devices of a new session, in the state that they had in the previous one.
func (l *liveKitApp) publish(permission *livekit.ParticipantPermission) {
	if l.publishing || !permission.GetCanPublish() {
		return
	}
	l.publishing = true
	l.addTrack(microphone)
	l.addTrack(camera)
	allowed := permission.CanPublishSources
	l.sends[screen] = l.sends[screen] && (len(allowed) == 0 || slices.Contains(allowed, liveKitSources[screen]))
	if l.sends[screen] {
		l.addTrack(screen)
	}
}

func (l *liveKitApp) addTrack(d device) {
	request := &livekit.AddTrackRequest{Cid: fmt.Sprint(d, "-", len(l.tracks)), Source: liveKitSources[d], Muted: !l.sends[d]}
	if d != microphone {
		request.Type = livekit.TrackType_VIDEO
	}
	l.tracks = append(l.tracks, &liveKitTrack{device: d, cid: request.Cid})
	l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: request}})
}

// findTrack returns a track that has not ended, or nil.
func (l *liveKitApp) findTrack(match func(*liveKitTrack) bool) *liveKitTrack {
	for _, t := range l.tracks {
		if !t.ended && match(t) {
			return t
		}
	}
	return nil
}

func (l *liveKitApp) onPublished(m *livekit.TrackPublishedResponse) {
	if t := l.findTrack(func(t *liveKitTrack) bool { return t.cid == m.Cid }); t != nil {
		t.sid = m.Track.Sid
		l.sendOffer()
	}
}

func (l *liveKitApp) onUnpublished(sid string) {
	if t := l.findTrack(func(t *liveKitTrack) bool { return t.sid == sid }); t != nil {
		l.unpublish(t)
	}
}

func (l *liveKitApp) unpublish(t *liveKitTrack) {
	t.ended, l.sends[t.device] = true, false
	l.sendOffer()
}

func (l *liveKitApp) onMuted(m *livekit.MuteTrackRequest) {
	if t := l.findTrack(func(t *liveKitTrack) bool { return t.sid == m.Sid }); t != nil && l.sends[t.device] == m.Muted {
		l.sends[t.device] = !m.Muted
		l.sendMute(t)
	}
}

// reconcileMutes repeats the client's state of each track for which the server reports another, as the SDK does.
func (l *liveKitApp) reconcileMutes(reported []*livekit.TrackInfo) {
	for _, info := range reported {
		if t := l.findTrack(func(t *liveKitTrack) bool { return t.sid == info.Sid }); t != nil && l.sends[t.device] == info.Muted {
			l.sendMute(t)
		}
	}
}

func (l *liveKitApp) sendMute(t *liveKitTrack) {
	l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: t.sid, Muted: !l.sends[t.device]}}})
}

func (l *liveKitApp) hasButton(device) bool { return l.publishing }

func (l *liveKitApp) press(d device) {
	l.sends[d] = !l.sends[d]
	t := l.findTrack(func(t *liveKitTrack) bool { return t.device == d })
	switch {
	case t == nil:
		l.addTrack(d)
	case !l.sends[d] && (d == screen || t.sid == ""):
		l.unpublish(t)
	default:
		l.sendMute(t)
	}
}

func (l *liveKitApp) sendOffer() {
	if !l.publishing {
		return
	}
	sdp := sdpHeader + l.up.describeSection("application", "0", "sendrecv", "actpass", "")
	for i, t := range l.tracks {
		kind, direction := "video", "sendonly"
		if t.device == microphone {
			kind = "audio"
		}
		if t.ended || t.sid == "" {
			direction = "inactive"
		}
		sdp += l.up.describeSection(kind, fmt.Sprint(i+1), direction, "actpass", t.cid)
	}
	l.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Type: "offer", Sdp: sdp}}})
}
