package media

import (
	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/level"
)

// roomVoices selects the loudest of a room's microphones on this node: those of clients, relays and inlets.
type roomVoices struct {
	selector    *level.Selector
	microphones int
}

// setMicrophone makes a publication's audio compete with the other microphones of a room. An empty room exempts
// it. End-to-end encrypted audio is always exempt, because its receivers would fail to decrypt the inserted silence.
func (r *registry) setMicrophone(p *publication, room bridge.RoomID) {
	if p.id.Encrypted() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moveMicrophone(p, room)
}

// moveMicrophone is setMicrophone with the lock held.
func (r *registry) moveMicrophone(p *publication, room bridge.RoomID) {
	if r.maxSpeakers == 0 || p.microphoneOf == room {
		return
	}
	if was := r.voices[p.microphoneOf]; was != nil {
		if was.microphones--; was.microphones == 0 {
			delete(r.voices, p.microphoneOf)
		}
		was.selector.SetVoices(was.microphones)
	}
	if p.microphoneOf = room; room == "" {
		p.tracks[bridge.Audio].SetVoice(nil)
		return
	}
	if r.voices == nil {
		r.voices = map[bridge.RoomID]*roomVoices{}
	}
	if r.voices[room] == nil {
		r.voices[room] = &roomVoices{selector: level.NewSelector(r.maxSpeakers)}
	}
	r.voices[room].microphones++
	r.voices[room].selector.SetVoices(r.voices[room].microphones)
	p.tracks[bridge.Audio].SetVoice(r.voices[room].selector.NewVoice())
}

// microphoneOf returns the room in which a publication's audio competes, or "" if it is exempt.
func (r *registry) microphoneOf(id bridge.PublicationID) bridge.RoomID {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.pubs[id]; p != nil {
		return p.microphoneOf
	}
	return ""
}

// isContested reports whether a publication is a microphone in a room that has more of them than slots.
func (r *registry) isContested(p *publication) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	room := r.voices[p.microphoneOf]
	return room != nil && room.microphones > r.maxSpeakers
}

// SetSelective sets whether the audio on an outgoing SSRC is sent only while it is among the loudest voices of its
// room, or the video only as stills. By default all of it is sent.
func (r *Relay) SetSelective(ssrc uint32, on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.sending[ssrc]; s != nil {
		s.stills = on && s.kind == video
		s.exempt = !on
		if !r.budget.controls(s) {
			s.sendAsRequested(r.engine.now())
		}
		s.down.SetSelective(on && s.kind == audio)
		s.track.Update(r.engine.now())
	}
}

// silences maps the names of audio formats to their encoding of silence. The zero value is that of Opus.
var silences = map[string]forward.Silence{"G722": forward.G722Silence, "PCMU": forward.PCMUSilence, "PCMA": forward.PCMASilence}
