// Package lkview reduces the signalling of a LiveKit connection to the facts that an application sees.
//
// Two correct LiveKit servers never send the same frames: they batch participant updates, negotiate a different
// number of times and add fields of their own. The recorder and the replay both pass the decoded frames through a
// View, and compare its messages instead:
//
//	{"participant":{…}}   the state of one participant, whenever it has changed
//	{"room":{…}}          the state of the room, whenever it has changed
//	{"trackName":{…}}     the name of a track, once
//	{"refreshToken":true} the first refreshed token
//
// Other messages keep their name and their relevant fields, with explicit default values. SDP, ICE candidates,
// pings, active speakers, connection quality and layer selection are left out.
package lkview

import (
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"dragoman/bridge/sdpscan"
)

// A View is the state of one connection. It is not safe for concurrent use.
type View struct {
	Params
	// Self is the sid of the client's own participant; empty before the join.
	Self string
	// Left is true once the client or the server has sent leave.
	Left bool

	states    map[string]any               // the last message about each subject
	tracks    map[string]*track            // by sid
	streams   map[string]map[string]string // SDP type → sid of a track that the server sends → its MediaStream ID
	published map[string]string            // cid of a track that the client sends → "audio" or "video"
}

// track is a track of any participant.
type track struct {
	owner        string // participant sid
	video, muted bool
	disabled     bool // the client has paused its subscription
	flows        bool // the last result of Flows that Started has seen
}

// New returns the view of a connection that was opened with a query. A join_request in it must be JSON.
func New(query url.Values) *View {
	return &View{
		Params: paramsOf(query), states: map[string]any{}, tracks: map[string]*track{},
		streams: map[string]map[string]string{}, published: map[string]string{},
	}
}

// Receive applies a server's message and returns the messages that describe the change.
func (v *View) Receive(msg any) []any {
	name, body := Split(msg)
	if v.Left {
		return nil
	}
	switch name {
	case "join":
		return v.join(body)
	case "update":
		return v.update(list(body, "participants"))
	case "roomUpdate":
		return v.changed("room", "room", room(field(body, "room")))
	case "offer", "answer":
		v.streams[name] = sentStreams(Text(body, "sdp"))
		return nil
	case "refreshToken":
		return v.changed(name, name, true)
	case "subscriptionPermissionUpdate":
		return v.subscriptionPermission(body)
	case "leave":
		v.Left = true
	}
	if isTransient(name) {
		return nil
	}
	return []any{map[string]any{name: event(name, body)}}
}

// isTransient reports whether the number and the content of a server's messages depend on the network and on media.
func isTransient(name string) bool {
	return slices.Contains([]string{
		"trickle", "pong", "pongResp", "speakersChanged", "connectionQuality", "streamStateUpdate",
		"subscribedQualityUpdate", "subscribedAudioCodecUpdate", "mediaSectionsRequirement",
	}, name)
}

// changed returns the message {name: state}, unless state is already the subject's last state.
func (v *View) changed(subject, name string, state any) []any {
	if reflect.DeepEqual(v.states[subject], state) {
		return nil
	}
	v.states[subject] = state
	return []any{map[string]any{name: state}}
}

func (v *View) join(body any) []any {
	self := field(body, "participant")
	v.Self = Text(self, "sid")
	all := []any{map[string]any{"join": map[string]any{"identity": Text(self, "identity"), "sid": v.Self}}}
	all = append(all, v.changed("room", "room", room(field(body, "room")))...)
	return append(all, v.update(append([]any{self}, list(body, "otherParticipants")...))...)
}

func (v *View) update(participants []any) (all []any) {
	for _, p := range participants {
		sid, state := Text(p, "sid"), participant(p)
		gone := state["state"] != nil
		if sid == "" || gone && (sid == v.Self || v.states[sid] == nil) {
			continue
		}
		all = append(all, v.changed(sid, "participant", state)...)
		tracks := list(p, "tracks")
		if gone {
			tracks = nil
			delete(v.states, sid)
		}
		all = append(all, v.updateTracks(sid, tracks)...)
	}
	return all
}

// updateTracks replaces the tracks of a participant, and returns the names of the new ones.
func (v *View) updateTracks(owner string, infos []any) (names []any) {
	maps.DeleteFunc(v.tracks, func(sid string, t *track) bool {
		return t.owner == owner && !slices.ContainsFunc(infos, func(info any) bool { return Text(info, "sid") == sid })
	})
	for _, info := range infos {
		sid := Text(info, "sid")
		if v.tracks[sid] == nil {
			video := Text(info, "type") == "VIDEO"
			v.tracks[sid] = &track{owner: owner, video: video, disabled: video && v.Adaptive}
			names = append(names, map[string]any{"trackName": map[string]any{"sid": sid, "name": Text(info, "name")}})
		}
		v.tracks[sid].muted = Flag(info, "muted")
	}
	return names
}

// subscriptionPermission omits the permissions that a client assumes anyway.
func (v *View) subscriptionPermission(body any) []any {
	subject, allowed := "denied "+Text(body, "trackSid"), Flag(body, "allowed")
	if allowed == (v.states[subject] == nil) {
		return nil
	}
	delete(v.states, subject)
	if !allowed {
		v.states[subject] = true
	}
	return []any{map[string]any{"subscriptionPermissionUpdate": pick(body, map[string]any{"trackSid": "", "allowed": false})}}
}

// A Change is a track that the client starts or stops sending.
type Change struct {
	CID  string
	Kind string // "audio" or "video"; empty if the track stops
}

// Send applies a client's message. It returns the changes to the tracks that the client sends, and whether the
// message is a request of the application. An SDK sends the other messages by itself.
func (v *View) Send(msg any) (changes []Change, request bool) {
	name, body := Split(msg)
	if v.Left {
		return nil, false
	}
	switch name {
	case "offer":
		return v.offer(Text(body, "sdp")), false
	case "answer", "trickle", "ping", "pingReq", "syncState":
		return nil, false
	case "trackSetting":
		for _, sid := range list(body, "trackSids") {
			if name, _ := sid.(string); v.tracks[name] != nil {
				v.tracks[name].disabled = Flag(body, "disabled")
			}
		}
	case "leave":
		v.Left = true
	}
	return nil, true
}

func (v *View) offer(sdp string) (changes []Change) {
	now := map[string]string{}
	for s := range sdpscan.Media(sdp) {
		if _, cid := msid(s); cid != "" {
			now[cid] = s.Kind
			if v.published[cid] == "" {
				changes = append(changes, Change{cid, s.Kind})
			}
		}
	}
	for _, cid := range slices.Sorted(maps.Keys(v.published)) {
		if now[cid] == "" {
			changes = append(changes, Change{CID: cid})
		}
	}
	v.published = now
	return changes
}

// Expects reports whether a track exists and is neither muted nor paused by the client.
func (v *View) Expects(sid string) bool {
	t := v.tracks[sid]
	return t != nil && !t.muted && !t.disabled && !v.Left
}

// Stream returns the MediaStream ID under which the server sends a track, or "" if it has not negotiated the track.
func (v *View) Stream(sid string) string {
	return v.streams["offer"][sid] + v.streams["answer"][sid] // a connection uses only one of them
}

// Started returns the sids of the tracks whose media has been due to arrive since the last call.
func (v *View) Started() (sids []string) {
	for sid, t := range v.tracks {
		flows := v.Expects(sid) && v.Stream(sid) != ""
		if flows && !t.flows {
			sids = append(sids, sid)
		}
		t.flows = flows
	}
	slices.Sort(sids)
	return sids
}

// sentStreams returns the MediaStream ID of each track in a server's SDP, by sid.
func sentStreams(sdp string) map[string]string {
	streams := map[string]string{}
	for s := range sdpscan.Media(sdp) {
		stream, sid := msid(s)
		if _, after, _ := strings.Cut(stream, "|"); strings.HasPrefix(after, "TR") {
			sid = after
		}
		if sid != "" {
			streams[sid] = stream
		}
	}
	return streams
}

// msid returns the MediaStream ID and the track ID of a section that sends media.
func msid(s sdpscan.Section) (stream, id string) {
	if s.Kind == "application" || s.Rejected() || !s.Sends() {
		return "", ""
	}
	stream, id, _ = strings.Cut(s.Value("msid"), " ")
	return stream, id
}
