package bridge

import (
	"context"
	"slices"
)

// Codec is the codec of a track. The zero value means that it is not known yet.
type Codec struct {
	Name   string // as in PeerOptions.Codecs, or "G722", "PCMU" or "PCMA"
	Stereo bool   // Opus with two channels
}

// CodecNames returns the names that a track's Codec may have, starting with the one that most clients decode.
func CodecNames(t Track) []string {
	if t == Video {
		return []string{"VP8", "H264", "VP9", "AV1"}
	}
	return []string{"opus", "G722", "PCMU", "PCMA"}
}

// Codec returns the codec of one track.
func (p Publication) Codec(t Track) Codec {
	if t == Video {
		return p.VideoCodec
	}
	return p.AudioCodec
}

// MIMEType returns the media type of a track, such as "video/H264". While the codec is not known, it returns the
// one that publishers are asked for by default.
func (p Publication) MIMEType(t Track) string {
	name := p.Codec(t).Name
	if name == "" {
		name = CodecNames(t)[0]
	}
	if t == Video {
		return "video/" + name
	}
	return "audio/" + name
}

func (p *Publication) setCodec(t Track, c Codec) {
	if t == Video {
		p.VideoCodec = c
	} else {
		p.AudioCodec = c
	}
}

// checkCodec validates the codec of a track.
func checkCodec(t Track, c Codec) error {
	if c != (Codec{}) && !slices.Contains(CodecNames(t), c.Name) {
		return Errorf(BadRequest, "unsupported codec %.20q", c.Name)
	}
	return nil
}

// inheritCodecs keeps the known codecs of the tracks that continue from old, which may be nil. An absent track has
// no codec.
func (p *Publication) inheritCodecs(old *publication) {
	for _, t := range tracks() {
		switch {
		case p.State(t) == Absent:
			p.setCodec(t, Codec{})
		case old != nil && old.Serial(t) == p.Serial(t) && old.Codec(t) != (Codec{}):
			p.setCodec(t, old.Codec(t))
		}
	}
}

// ReportCodec is the command with which a session sets the codec of one of its tracks to the one that the media
// engine receives.
type ReportCodec struct {
	ID    PublicationID
	Track Track
	Codec Codec
}

func (c ReportCodec) apply(r *room, m *member) error {
	p, err := r.findOwnTrack(m, c.ID, c.Track)
	if err != nil {
		return err
	}
	if err := checkCodec(c.Track, c.Codec); err != nil || p.Codec(c.Track) == c.Codec {
		return err
	}
	p.setCodec(c.Track, c.Codec)
	r.broadcast(PublicationChanged{Pub: p.Publication, By: m.actorID()})
	return nil
}

// PeerCodec is the engine's event for the codec of the packets that a client sends, or for the zero Codec when the
// track has ended. The session converts it to ReportCodec; dialects do not receive it.
type PeerCodec struct {
	Pub   PublicationID
	Track Track
	Codec Codec
}

func (e PeerCodec) key() string { return "c/" + string(e.Pub.uuid[:]) + string(rune(e.Track)) }

// Do sends a command to the room. If a Publish restores a device in TurnedOff, the events of that decision follow again.
func (s *Session) Do(ctx context.Context, c Command) error {
	if s.state == nil || c == nil {
		return s.Link.Do(ctx, c)
	}
	if err := s.checkStreamStart(c); err != nil {
		return err
	}
	return s.Repeat(ctx, c, 0)
}

// addCodecs returns pub with the codecs that the engine receives, which saves every participant a PublicationChanged. p may be nil.
func (p *ownPublication) addCodecs(pub Publication) Publication {
	for _, t := range tracks() {
		if p != nil && p.codecs[t] != (Codec{}) {
			pub.setCodec(t, p.codecs[t])
		}
	}
	return pub
}

// appendCodecReports appends the commands for the received codecs that the room does not have.
func (p *ownPublication) appendCodecReports(all []Command) []Command {
	for _, t := range tracks() {
		switch c := p.codecs[t]; {
		case c == Codec{}, c == p.pub.Codec(t), p.pub.State(t) == Absent:
			p.reported[t] = Codec{}
		case c != p.reported[t]:
			all = append(all, ReportCodec{ID: p.pub.ID, Track: t, Codec: c})
		}
	}
	return all
}

// rememberCodecs stores the codecs of a publication for SendOptions.
func (st *sessionState) rememberCodecs(pub Publication) {
	st.mu.Lock()
	defer st.mu.Unlock()
	known := st.known.Value(pub.ID)
	was, codecs := known.codecs, [2]Codec{pub.AudioCodec, pub.VideoCodec}
	for _, t := range tracks() {
		if was[t] != codecs[t] && was[t] != (Codec{}) {
			known.unplayable[t] = false // the new codec may need its own notice
		}
	}
	video := videoState{pub.Owner, pub.Source, pub.Video == Live, pub.Audio != Absent}
	backups := [2]string{pub.AudioBackup, pub.VideoBackup}
	st.known.Put(pub.ID, knownPublication{codecs, backups, video, pub.Audio == Live, known.unplayable})
}

// knownPublication is a session's state for a publication that it may subscribe to. The arrays are indexed by Track.
type knownPublication struct {
	codecs     [2]Codec
	backups    [2]string
	video      videoState
	audible    bool    // the audio track is Live
	unplayable [2]bool // the notice has been sent
}

// codecsOf returns the codecs of a publication, by Track.
func (st *sessionState) codecsOf(pub PublicationID) [2]Codec {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.known.Value(pub).codecs
}
