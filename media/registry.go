package media

import (
	"sync"
	"sync/atomic"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
)

// registry holds this node's publications, including those that have subscribers but no source yet.
type registry struct {
	maxSpeakers int // see Config.MaxSpeakers; never changes

	mu     sync.Mutex
	pubs   map[bridge.PublicationID]*publication
	voices map[bridge.RoomID]*roomVoices
}

// publication is a stream with its two tracks.
type publication struct {
	id     bridge.PublicationID
	tracks [2]*forward.Track // by bridge.Track

	talkedAt      atomic.Int64 // when its audio last had speech; 0: never
	talksAtOrigin atomic.Bool  // Availability.Talking of its feed

	// Guarded by the registry's mu.
	owner        bridge.ParticipantID // zero until a client publishes it
	users        int
	microphoneOf bridge.RoomID // see setMicrophone
}

func newPublication(id bridge.PublicationID) *publication {
	p := &publication{id: id, tracks: [2]*forward.Track{forward.NewTrack(), forward.NewTrack()}}
	if id.Encrypted() {
		p.tracks[bridge.Video].SetEncrypted()
	}
	return p
}

// tick measures the tracks, and records speech.
func (p *publication) tick(now int64) {
	for _, track := range p.tracks {
		track.Tick(now)
	}
	if s := p.tracks[bridge.Audio].Source(); s != nil && s.Wanted() {
		if in, ok := s.Upstream().(*receiver); ok && (in.talking() || !in.flow.client && p.talksAtOrigin.Load()) {
			p.talkedAt.Store(now)
		}
	}
}

// acquire returns a publication and increments its reference count. A publisher passes its ID as feeder; only the
// first publisher may feed the publication.
func (r *registry) acquire(id bridge.PublicationID, feeder bridge.ParticipantID) (*publication, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pubs[id]
	if p == nil {
		p = newPublication(id)
		if r.pubs == nil {
			r.pubs = map[bridge.PublicationID]*publication{}
		}
		r.pubs[id] = p
	}
	if !feeder.IsZero() {
		if !p.owner.IsZero() && p.owner != feeder {
			return nil, bridge.Errorf(bridge.Forbidden, "the stream belongs to another participant")
		}
		p.owner = feeder
	}
	p.users++
	return p, nil
}

func (r *registry) release(p *publication) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.users--; p.users == 0 {
		r.moveMicrophone(p, "")
		delete(r.pubs, p.id)
	}
}

// track returns a track of a publication, or nil if the publication is not in use.
func (r *registry) track(id bridge.PublicationID, t bridge.Track) *forward.Track {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.pubs[id]; p != nil && int(t) < len(p.tracks) {
		return p.tracks[t]
	}
	return nil
}

// all returns the publications.
func (r *registry) all() []*publication {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]*publication, 0, len(r.pubs))
	for _, p := range r.pubs {
		list = append(list, p)
	}
	return list
}

const (
	audio = webrtc.RTPCodecTypeAudio
	video = webrtc.RTPCodecTypeVideo
)

func trackOf(kind webrtc.RTPCodecType) bridge.Track {
	if kind == video {
		return bridge.Video
	}
	return bridge.Audio
}

// fed reports whether anything feeds the publication.
func (p *publication) fed() bool {
	return p.tracks[bridge.Audio].Source() != nil || p.tracks[bridge.Video].Source() != nil
}

func kindOf(t bridge.Track) webrtc.RTPCodecType {
	if t == bridge.Video {
		return video
	}
	return audio
}
