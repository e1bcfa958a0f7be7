package admin

import (
	"cmp"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Room is a room as the API shows it.
type Room struct {
	ID   string `json:"id"`
	Node string `json:"node,omitempty"` // that runs the room, in a cluster
	Settings
	Members      int           `json:"members"`
	Locked       bool          `json:"locked"`
	Secured      []string      `json:"secured"`                // roles that have a password
	PasswordGap  string        `json:"password_gap,omitempty"` // describes the roles that need no password although the room has one
	Requires     string        `json:"requires,omitempty"`     // "invitation" or "account", in addition to any password
	Hands        bool          `json:"hands"`                  // the opposite of NoHands
	Chat         bool          `json:"chat"`                   // the opposite of NoChat
	Recording    bool          `json:"recording"`
	Streaming    bool          `json:"streaming"`
	Created      time.Time     `json:"created"`
	Ends         *time.Time    `json:"ends"` // null if the room has no end time
	Participants []Participant `json:"participants,omitempty"`
	Hidden       []Participant `json:"hidden,omitempty"`   // hidden clients; only in the response to GET rooms/{room}
	Departed     []Departed    `json:"departed,omitempty"` // only in the response to GET rooms/{room}?departed=true

	BreakoutRooms map[string]string `json:"breakout_rooms,omitempty"` // the names of the open breakout rooms, by ID

	Defined  bool              `json:"defined,omitempty"`  // the operator has configured the room, or created it with Keep
	Stopped  bool              `json:"stopped,omitempty"`  // the room is configured or stored, and opens with the next join
	Restored *persist.RoomData `json:"restored,omitempty"` // the data of a removed room; only in the response to POST rooms

	Unwatched bool `json:"unwatched,omitempty"` // only in an event: the stream reports no participants of this room

	// Webhooks have neither of these.
	Configured bool `json:"configured,omitempty"` // the room is in the configuration of a node
	Deletable  bool `json:"deletable,omitempty"`  // the room is kept, and not configured

	// Webhooks have no Owner. Events have it only in an overview, and Waiting only with Unwatched.
	Owner      Owner `json:"owner,omitzero"`
	Waiting    int   `json:"waiting,omitempty"`
	NameHidden bool  `json:"name_hidden,omitempty"` // ID is a substitute; see nameMask

	Placement // only in the response to GET rooms/{room}

	ofUser bool // an account has stored the room
}

// Participant is a participant as the API shows it.
type Participant struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Dialect string    `json:"dialect"`
	Role    string    `json:"role"`
	Kind    string    `json:"kind"`
	From    string    `json:"from,omitempty"` // LiveKit server of a federated participant
	User    string    `json:"user"`
	Remote  string    `json:"remote"` // IP address; empty if unknown
	Joined  time.Time `json:"joined"`
	Hand    bool      `json:"hand"`
	Talking bool      `json:"talking"`
	Away    bool      `json:"away"`
	Waiting bool      `json:"waiting"`
	NearBan bool      `json:"near_ban,omitempty"`
	Streams []Stream  `json:"streams"`
	Group   string    `json:"group,omitempty"` // ID of the breakout room that it is in; its streams are not listed then

	ForceMuted []string `json:"force_muted,omitempty"` // "audio" and "video" of the camera, also without a stream

	Players int `json:"players,omitempty"` // the number of WHEP players for which this participant stands

	Connection // only in the response to GET rooms/{room}
}

// Departed is a participant who has left the current meeting.
type Departed struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Dialect string    `json:"dialect"`
	Left    time.Time `json:"left"`
}

// Stream is a publication as the API shows it.
type Stream struct {
	ID     string `json:"id"`
	Owner  string `json:"owner"`
	Source string `json:"source"`
	Audio  string `json:"audio"`
	Video  string `json:"video"`
}

// Traffic holds the receive statistics of one track of a publication.
type Traffic struct {
	Stream string         `json:"stream"` // id of the publication
	Track  string         `json:"track"`
	Layers []LayerTraffic `json:"layers"` // a single entry without simulcast
}

// LayerTraffic holds the receive statistics of one layer. The counters start with the layer; poll twice to compute
// a rate.
type LayerTraffic struct {
	RID     string `json:"rid"`
	Width   int    `json:"width"`
	Height  int    `json:"height"`
	Packets uint64 `json:"packets"`
	Bytes   uint64 `json:"bytes"`
	Lost    uint64 `json:"lost"` // packets
}

var (
	roleNames   = bridge.RoleNames()
	kindNames   = []string{bridge.Person: "person", bridge.Guest: "guest", bridge.Phone: "phone", bridge.Federated: "federated", bridge.Recorder: "recorder", bridge.Service: "service"}
	sourceNames = []string{bridge.Camera: "camera", bridge.Screen: "screen"}
	trackNames  = []string{bridge.Audio: "audio", bridge.Video: "video"}
	stateNames  = []string{bridge.Absent: "absent", bridge.Live: "live", bridge.Muted: "muted", bridge.ForceMuted: "silenced"}
	reasonNames = []string{
		bridge.ByWish: "left", bridge.ByLoss: "lost", bridge.ByModerator: "kicked", bridge.ByTimeLimit: "time limit",
		bridge.ByEnd: "closed", bridge.TooSlow: "too slow", bridge.ByShutdown: "shutdown", bridge.ByMove: "moved", bridge.Refused: "refused", bridge.Unused: "unused",
	}
)

// enumName returns the name of an enum value, or "other".
func enumName[T ~uint8](names []string, v T) string {
	if int(v) < len(names) {
		return names[v]
	}
	return "other"
}

func roomOf(i bridge.Info) Room {
	r := Room{
		ID: string(i.ID), Settings: settingsOf(i.Settings), Members: i.Members, Locked: i.Locked, Hands: !i.NoHands, Chat: !i.NoChat,
		Secured: []string{}, Recording: i.IsRecorded(), Streaming: i.Stream != nil, Created: i.Created, PasswordGap: bridge.PasswordGap(i.Secured),
	}
	r.BreakoutRooms = groupNames(i.Breakouts)
	r.ofUser, r.Defined = i.Realm.IsAccount(), i.Keep && i.Realm == bridge.OperatorRealm
	for role := bridge.Listener; role <= bridge.Moderator; role++ {
		if i.Secured[role] {
			r.Secured = append(r.Secured, enumName(roleNames, role))
		}
	}
	switch {
	case i.Invited:
		r.Requires, r.PasswordGap = "invitation", ""
	case i.Users:
		r.Requires, r.PasswordGap = "account", ""
	}
	if !i.Ends.IsZero() {
		r.Ends = &i.Ends
	}
	return r
}

func stoppedRoomOf(i bridge.Info) Room {
	r := roomOf(i)
	r.Stopped = true
	return r
}

// PasswordStatus returns "yes" if every participant needs a password, "no" if the room has none, and otherwise a
// description of the roles that need none.
func (r Room) PasswordStatus() string {
	if r.Requires != "" {
		return r.Requires + " required"
	}
	if len(r.Secured) == 0 {
		return "no"
	}
	return cmp.Or(r.PasswordGap, "yes")
}

func participantOf(p bridge.Participant, waiting bool) Participant {
	out := Participant{
		ID: p.ID.String(), Name: p.Name, Dialect: p.Dialect, Role: enumName(roleNames, p.Role), Kind: enumName(kindNames, p.Kind),
		User: string(p.User), Joined: p.Joined, Hand: !p.Hand.IsZero(), Talking: p.Talking, Away: p.Away, Waiting: waiting,
		NearBan: p.NearBan, Players: p.Players, Streams: []Stream{},
	}
	for track, name := range trackNames {
		if p.IsForceMuted(bridge.Track(track)) {
			out.ForceMuted = append(out.ForceMuted, name)
		}
	}
	if p.Kind == bridge.Federated {
		out.From = p.Attrs["livekit.server"]
	}
	if !p.In.IsZero() {
		out.Group = p.In.String()
	}
	if p.Remote.IsValid() {
		out.Remote = p.Remote.String()
	}
	return out
}

func departedOf(s bridge.Snapshot) (all []Departed) {
	for _, d := range s.Gone {
		all = append(all, Departed{ID: d.P.ID.String(), Name: d.P.Name, Dialect: d.P.Dialect, Left: d.At})
	}
	return all
}

func streamOf(p bridge.Publication) Stream {
	return Stream{
		ID: p.ID.String(), Owner: p.Owner.String(), Source: enumName(sourceNames, p.Source),
		Audio: enumName(stateNames, p.Audio), Video: enumName(stateNames, p.Video),
	}
}

// viewOf returns a room with its participants, including those that wait or are in its breakout rooms.
func viewOf(s bridge.Snapshot) Room {
	r := roomOf(s.Room)
	r.Participants = []Participant{}
	streams := map[bridge.ParticipantID][]Stream{}
	for _, p := range s.Publications {
		streams[p.Owner] = append(streams[p.Owner], streamOf(p))
	}
	for _, p := range meetingOf(s) {
		v := participantOf(p, false)
		v.Streams = append(v.Streams, streams[p.ID]...)
		r.Participants = append(r.Participants, v)
	}
	for _, p := range s.Knocking {
		r.Participants = append(r.Participants, participantOf(p, true))
	}
	return r
}
