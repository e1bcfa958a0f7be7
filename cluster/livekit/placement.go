package livekit

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// A local publication has at most one audio and one video track. The roster places each LiveKit track in one, and writes
// the track's SID into its description. The views of all nodes read it there.

// placement maps the SIDs of a participant's tracks to their places.
type placement map[string]place

// place is the local identity of a LiveKit track.
type place struct {
	trackKey
	serial uint32 // see bridge.Publication.Serial
}

// replaceTime is how long a replaced track may still be listed beside its successor.
const replaceTime = 500 * time.Millisecond

// deferReplacements briefly hides a new track whose source already has one. The SDK adds a track before it removes the
// replaced one, so a new camera would otherwise stay in another publication than the microphone.
func (p *participantInfo) deferReplacements(was participantInfo, now time.Time) {
	taken := map[livekit.TrackSource]bool{}
	for _, info := range p.tracks {
		if _, placed := was.places[info.Sid]; placed {
			taken[info.Source] = true
		}
	}
	mayReplace := func(info *livekit.TrackInfo) bool {
		_, placed := was.places[info.Sid]
		return !placed && taken[info.Source] && isForwardable(info)
	}
	since := cmp.Or(was.deferred, now)
	if now.Sub(since) < replaceTime && slices.ContainsFunc(p.tracks, mayReplace) {
		p.deferred = since
		p.tracks = slices.DeleteFunc(p.tracks, mayReplace)
	}
}

// placeTracks sets p.places. A track stays where it was, so that it keeps its local identity.
func (p *participantInfo) placeTracks(server string, room bridge.RoomID, was placement) {
	p.places = placement{}
	var added, sourceless []*livekit.TrackInfo
	for _, info := range p.tracks {
		switch at, known := was[info.Sid]; {
		case !isForwardable(info):
		case known:
			p.places[info.Sid] = at
		case info.Source == livekit.TrackSource_UNKNOWN:
			sourceless = append(sourceless, info)
		default:
			added = append(added, info)
		}
	}
	for _, info := range append(added, sourceless...) { // so that the microphone is paired with the camera
		p.places[info.Sid] = place{trackKey: p.findPlace(server, room, info), serial: crc32.ChecksumIEEE([]byte(info.Sid))}
	}
}

// findPlace returns a free place in a publication of the track's source, or else in a new one.
func (p participantInfo) findPlace(server string, room bridge.RoomID, info *livekit.TrackInfo) trackKey {
	src, kind := sourceOf(info)
	candidates := []bridge.PublicationID{publicationID(server, room, p.identity, src)}
	var taken []trackKey
	for _, other := range p.tracks {
		at, placed := p.places[other.Sid]
		if of, _ := sourceOf(other); placed && of == src {
			candidates, taken = append(candidates, at.pub), append(taken, at.trackKey)
		}
	}
	for _, id := range candidates {
		if !slices.Contains(taken, trackKey{id, kind}) {
			return trackKey{id, kind}
		}
	}
	return trackKey{furtherPublicationID(server, room, p.identity, info.Sid), kind}
}

func isForwardable(info *livekit.TrackInfo) bool {
	return info != nil && info.Type != livekit.TrackType_DATA && info.Encryption == livekit.Encryption_NONE
}

// describeTrack returns the description of an imported track, which the LiveKit dialect shows to its clients.
//
//nolint:staticcheck // clients still read the deprecated fields
func describeTrack(info *livekit.TrackInfo) string {
	d := &livekit.TrackInfo{
		Sid: info.Sid, Type: info.Type, Name: info.Name, Source: info.Source, Stream: info.Stream, MimeType: info.MimeType,
		Width: info.Width, Height: info.Height, Stereo: info.Stereo, DisableDtx: info.DisableDtx, AudioFeatures: info.AudioFeatures,
	}
	for i, l := range layersOf(info) {
		d.Simulcast = true
		d.Layers = append(d.Layers, &livekit.VideoLayer{
			Quality: qualityOf(l.RID), Width: uint32(l.Width), Height: uint32(l.Height), Rid: l.RID, SpatialLayer: int32(i),
		})
	}
	d.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: d.MimeType, Layers: d.Layers}}
	raw, _ := proto.MarshalOptions{Deterministic: true}.Marshal(d) // the strings were validated by the decoder
	return string(raw)
}

// readDescription returns the description of a track of a LiveKit client or server, and nil for other tracks.
func readDescription(pub bridge.Publication, t bridge.Track) *livekit.TrackInfo {
	info := &livekit.TrackInfo{}
	if raw := pub.Description(t); raw == "" || proto.Unmarshal([]byte(raw), info) != nil {
		return nil
	}
	return info
}

// trackIndex finds the publications in which the roster has placed the tracks of a LiveKit room. It is not modified.
type trackIndex struct {
	bySID map[string]bridge.PublicationID
}

func (p *peering) indexTracks() *trackIndex {
	x := &trackIndex{bySID: map[string]bridge.PublicationID{}}
	for id, pub := range p.room.pubs {
		who := p.room.people[pub.Owner]
		for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
			if !p.imported(who) || pub.State(t) == bridge.Absent {
				continue
			}
			if info := readDescription(pub, t); info != nil {
				x.bySID[info.Sid] = id
			}
		}
	}
	return x
}
