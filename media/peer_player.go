package media

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

const (
	// placeholderDelay is how long switched video must be missing before the placeholder starts. mediamtx waits 2 s
	// for a track's first packet.
	placeholderDelay = int64(500 * time.Millisecond)
	// maxSourcePause is how long a forwarded source may send nothing before the mix replaces it. DTX pauses for 400 ms.
	maxSourcePause = 600 * time.Millisecond
)

// placeholderState is the history of the switched video that its placeholder depends on.
type placeholderState struct {
	since    int64    // when video was last sent, or the line came up
	hadVideo bool     // video was sent after the last placeholder
	codecs   []string // of the last video or placeholder
}

// sendPlaceholder sends a black frame while the switched video has nothing to show. A change of speaker does not cause
// one. Some players keep the codec of the first packet, so the frame has that of the awaited or the previous video.
// The lock is held.
func (p *peer) sendPlaceholder(now int64) {
	s, state := p.sharing.shown, &p.sharing.placeholder
	l := s.needs[slices.IndexFunc(s.needs, func(n *lineRequest) bool { return n.kind == video })].line
	if l == nil || l.out == nil || !l.out.up {
		return
	}
	if _, sending := l.out.down.Current(); sending || state.since == 0 {
		*state = placeholderState{since: now, hadVideo: sending, codecs: s.codecNames(bridge.Video)}
	}
	if now-state.since < placeholderDelay || state.hadVideo && s != p.sharing.idle {
		return
	}
	for _, name := range slices.Concat(s.codecNames(bridge.Video), state.codecs, p.cfg.Preferred, bridge.CodecNames(bridge.Video)) {
		for _, i := range formatsNamed(name) {
			if f := &codec.Formats[i]; f.Kind == video && l.out.down.SendBlack(now, i, f.Codec) {
				state.hadVideo, state.codecs = false, []string{name}
				return
			}
		}
	}
}

// chooseAudioTrack applies bridge.PeerOptions.ForwardSingle. The lock is held.
func (p *peer) chooseAudioTrack(now int64) {
	l := p.sharing.audio.needs[0].line
	if !p.cfg.ForwardSingle || l == nil || l.out == nil || l.out.track == nil {
		return
	}
	track := p.singleSource()
	if track == nil || !isSendingOpus(track, now) || !l.out.down.HasFormat([]int{codec.Opus}) {
		track = p.sharing.audio.pub.tracks[bridge.Audio]
	}
	if track != l.out.track {
		l.out.attach(track, now)
	}
}

// singleSource returns the only audio track in the mix, or nil. A muted track counts, so that the first word after an
// unmute is heard. The lock is held.
func (p *peer) singleSource() (single *forward.Track) {
	for _, s := range p.sends {
		if _, heard := p.sharing.listener.heard[s.id]; heard && len(s.codecNames(bridge.Audio)) > 0 {
			if single != nil {
				return nil
			}
			single = s.pub.tracks[bridge.Audio]
		}
	}
	return single
}

func isSendingOpus(t *forward.Track, now int64) bool {
	s := t.Source()
	return s != nil && t.Open() && slices.ContainsFunc(s.Layers(), func(l *forward.Layer) bool {
		return l.Format == codec.Opus && l.Idle(now) < maxSourcePause
	})
}
