package meeting

import (
	"cmp"
	"encoding/json"
	"hash/crc32"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule"
)

// request is a frame from the page. Its type determines which fields apply.
type request struct {
	Type string `json:"type"`
	ID   int    `json:"id"` // repeated in the result
	joinFields
	activityFields

	Target  bridge.ParticipantID `json:"target"`
	On      bool                 `json:"on"`
	Text    string               `json:"text"`
	Group   bridge.GroupID       `json:"group"`
	Groups  groupPlans           `json:"groups"`
	Ban     bridge.BanID         `json:"ban"`
	Seconds int32                `json:"seconds"`
	Waits   schedule.Waiting     `json:"waits"`
	Layout  recording.Layout     `json:"layout"`

	ToPerson   bool `json:"toPerson"`   // see bridge.Say
	Recordings bool `json:"recordings"` // the reply to a moderator's ping reports whether another room is being recorded

	Stream    bridge.PublicationID `json:"stream"`
	Screen    bool                 `json:"screen"`
	Audio     bridge.TrackState    `json:"audio"`
	Video     bridge.TrackState    `json:"video"`
	Layer     uint8                `json:"layer"` // 0 is the lowest
	Peer      bridge.PeerID        `json:"peer"`
	SDP       bridge.SDP           `json:"sdp"`
	Candidate string               `json:"candidate"`
	Mid       string               `json:"mid"`
}

type joinFields struct {
	Room     string        `json:"room"`
	Invite   bridge.Secret `json:"invite"`   // replaces Room
	Password bridge.Secret `json:"password"` // or the key of a link
	Name     string        `json:"name"`
	Key      bridge.Secret `json:"key"`   // see bridge.JoinRequest.Key
	Visit    bridge.Secret `json:"visit"` // random; the same from pressing Join until leaving
	Create   bool          `json:"create"`
	Again    bool          `json:"again"`   // the page is reconnecting
	Receipt  []byte        `json:"receipt"` // with Again: the last one that the page has received

	FirstName string `json:"firstName"` // the name before the user's first rename in this room, if there was one

	Polls choiceList[bridge.MessageID] `json:"polls"` // those that the page has seen running

	typed string // Room as the page has sent it; joinRoom replaces Room
}

type groupPlan struct {
	Name    string                 `json:"name"`
	Members []bridge.ParticipantID `json:"assignments"`
}

type groupPlans []groupPlan

// maxPlanBytes has room for bridge.DefaultMax participants. Decoding a list takes many times its size in memory.
const maxPlanBytes = 256 << 10

// UnmarshalJSON implements json.Unmarshaler.
func (g *groupPlans) UnmarshalJSON(data []byte) error {
	if len(data) > maxPlanBytes {
		return bridge.Errorf(bridge.BadRequest, "the list of breakout rooms is longer than %d bytes", maxPlanBytes)
	}
	return json.Unmarshal(data, (*[]groupPlan)(g))
}

func (q request) source() bridge.Source {
	if q.Screen {
		return bridge.Screen
	}
	return bridge.Camera
}

// message is a frame to the page.
type message struct {
	Type string `json:"type"`
	Data any    `json:"data"`
}

// fields is the data of a small message.
type fields map[string]any

type resultDoc struct {
	ID      int    `json:"id"`
	Error   string `json:"error,omitempty"` // the name of a bridge.Code
	Message string `json:"message,omitempty"`

	Reason bridge.Notice `json:"reason,omitzero"`
}

type snapshotDoc struct {
	Resumed   bool        `json:"resumed"`             // the peer connections continue
	Restarted bool        `json:"restarted,omitempty"` // the node has started since the page's last receipt
	ICE       []fields    `json:"ice"`
	Recorder  bool        `json:"recorder"`
	Self      selfDoc     `json:"self"`
	Room      roomDoc     `json:"room"`
	Members   []memberDoc `json:"members"`
	Elsewhere []memberDoc `json:"elsewhere"`
	Knocking  []memberDoc `json:"knocking"`
	Streams   []streamDoc `json:"streams"`
	Chat      []chatDoc   `json:"chat"`

	Cleared []clearedDoc `json:"cleared,omitempty"`
}

// movedDoc reports a move. Within a meeting, it has the chat of the new room, as a snapshot does.
type movedDoc struct {
	Title   string       `json:"title"` // see bridge.SessionMoved
	Chat    []chatDoc    `json:"chat,omitempty"`
	Cleared []clearedDoc `json:"cleared,omitempty"`
}

// clearedDoc names the messages that a moderator has deleted, and that a page may still show after an outage.
type clearedDoc struct {
	Group  bridge.GroupID `json:"group,omitzero"`
	Before time.Time      `json:"before"`
}

func listCleared(at bridge.Snapshot) (all []clearedDoc) {
	if at.ChatCleared != 0 {
		all = append(all, clearedDoc{Before: time.Unix(0, int64(at.ChatCleared))})
	}
	if at.GroupChatCleared != 0 {
		all = append(all, clearedDoc{Group: at.Group.ID, Before: time.Unix(0, int64(at.GroupChatCleared))})
	}
	for _, c := range at.GroupsCleared {
		if c.Group != at.Group.ID || at.GroupChatCleared == 0 { // a group's room stops while it is empty
			all = append(all, clearedDoc{Group: c.Group, Before: time.Unix(0, int64(c.At))})
		}
	}
	return all
}

type memberDoc struct {
	ID        bridge.ParticipantID `json:"id"`
	Name      string               `json:"name"`
	Moderator bool                 `json:"moderator"`
	Listener  bool                 `json:"listener"` // may not publish audio
	Hand      time.Time            `json:"hand,omitzero"`
	Talking   bool                 `json:"talking"`
	Quality   uint8                `json:"quality"`
	Group     bridge.GroupID       `json:"group,omitzero"`
	NearBan   bool                 `json:"nearBan,omitempty"`
	Away      bool                 `json:"away,omitempty"`
	Gone      bool                 `json:"gone,omitempty"`

	NoControls bool `json:"noControls,omitempty"` // the client could not moderate
	Guest      bool `json:"guest,omitempty"`      // a moderator can rename it
	Owner      bool `json:"owner,omitempty"`
	Capped     bool `json:"capped,omitempty"` // it cannot become a moderator
	Remote     bool `json:"remote,omitempty"` // on a federated server

	NoPrivateChat bool `json:"noPrivateChat,omitempty"`
	NoNotices     bool `json:"noNotices,omitempty"`    // in the waiting room
	NoScreen      bool `json:"noScreen,omitempty"`     // may not share a screen
	MuteInferred  bool `json:"muteInferred,omitempty"` // its microphone also appears muted during an outage

	Standing standingDoc `json:"standing,omitzero"`

	Person bridge.ParticipantID `json:"person,omitzero"` // see bridge.Participant.PersonID
}

// encodeDeparture returns a member message with only ID and Gone. When a lecture moves, each page gets one for each participant.
// Building it costs less than finding a shared encoding.
func encodeDeparture(id bridge.ParticipantID) []byte {
	return []byte(`{"type":"member","data":{"id":"` + id.String() + `","gone":true}}`)
}

func memberOf(p bridge.Participant) memberDoc {
	return memberDoc{
		ID: p.ID, Name: p.Name, Moderator: p.Role == bridge.Moderator, Listener: !p.Can.Has(bridge.PublishAudio),
		Hand: p.Hand, Talking: p.Talking, Quality: p.Quality, Group: p.In, NearBan: p.NearBan, Away: p.Away,
		NoControls: p.Kind != bridge.Person && p.Kind != bridge.Guest || p.Dialect == "whip", Guest: isGuest(p),
		Owner: p.Owner, Capped: p.RoleCapped || p.Kind == bridge.Phone, Remote: p.IsRemote(),
		NoPrivateChat: !p.Shows.Has(bridge.ShowsPrivateChat), NoScreen: !p.Can.Has(bridge.PublishScreen),
		MuteInferred: p.Shows.Has(bridge.NoUnmuteSignal), Person: p.PersonID,
	}
}

func isGuest(p bridge.Participant) bool {
	return p.Kind == bridge.Guest || p.Kind == bridge.Phone || p.Kind == bridge.Person && p.User == ""
}

type selfDoc struct {
	memberDoc
	Can     map[string]bool `json:"can"`
	Consent string          `json:"consent,omitempty"`
}

var permissionNames = map[string]bridge.Permissions{
	"audio": bridge.PublishAudio, "video": bridge.PublishVideo, "screen": bridge.PublishScreen, "whisper": bridge.ChattingPrivately,
	"hand": bridge.RaisingHand, "mute": bridge.MutingOthers, "kick": bridge.Kicking, "admit": bridge.Admitting, "manage": bridge.Managing,
	"chat": bridge.Chatting, "messageWaiting": bridge.Admitting,
}

func selfOf(p bridge.Participant) selfDoc {
	d := selfDoc{memberOf(p), map[string]bool{}, map[bridge.Consent]string{bridge.ConsentYes: "yes", bridge.ConsentNo: "no"}[p.Consent]}
	for name, permission := range permissionNames {
		d.Can[name] = p.Can.Has(permission)
	}
	return d
}

type roomDoc struct {
	ID          bridge.RoomID  `json:"id"`
	Title       string         `json:"title"`
	Locked      bool           `json:"locked"`
	WaitingRoom bool           `json:"waitingRoom"`
	Hands       bool           `json:"hands"`
	Recording   bool           `json:"recording"`
	Consent     string         `json:"consent"`
	Ends        time.Time      `json:"ends,omitzero"`
	Groups      []groupDoc     `json:"groups"`
	Group       bridge.GroupID `json:"group,omitzero"` // the one that the client is in
	GroupsEnd   time.Time      `json:"groupsEnd,omitzero"`

	Meeting string `json:"meeting"` // see identifyMeeting

	Waits schedule.Waiting `json:"waits,omitempty"` // replaces WaitingRoom in a room that can have an address

	Captions    captionStateDoc `json:"captions"`
	Chat        chatRulesDoc    `json:"chat"`
	Microphones *microphonesDoc `json:"microphones,omitempty"` // nil: enabled

	ScreensLimited bool `json:"screensLimited,omitempty"`

	Live liveDoc `json:"live,omitzero"`
}

type chatRulesDoc struct {
	Off          bool `json:"off"`
	Kept         int  `json:"kept"` // the maximum number of stored messages
	HidesEarlier bool `json:"hidesEarlier"`
	Shared       bool `json:"shared"`

	SparesModerators bool `json:"sparesModerators"` // with Off
}

type groupDoc struct {
	ID   bridge.GroupID `json:"id"`
	Name string         `json:"name"`
	Open bool           `json:"open"` // the client can enter it without being a moderator
}

func (ms *membership) roomDoc() roomDoc {
	r := ms.room
	d := roomDoc{
		ID: r.ID, Title: cmp.Or(r.Title, string(r.ID)), Locked: r.Locked, WaitingRoom: r.WaitingRoom, Waits: describeWaiting(r), Hands: !r.NoHands,
		Recording: ms.showsAsRecorded(), Consent: cmp.Or(r.Consent, bridge.ConsentNotice), Ends: r.Ends, Groups: []groupDoc{}, Group: ms.group,
		Chat: chatRulesDoc{r.NoChat, r.KeepChat, r.HidesEarlierChat, r.ChatShared, r.NoChat && r.ChatSparesModerators}, Microphones: ms.microphonesDoc(),
	}
	d.Meeting, d.Live = identifyMeeting(r), ms.describeLive()
	d.Captions, d.ScreensLimited = ms.captionStateDoc(), r.ScreensLimited
	if r.Breakouts.IsOpen() {
		d.GroupsEnd = r.Breakouts.Ends
		d.Groups = convert(r.Breakouts.Groups, func(g bridge.Group) groupDoc { return groupDoc{g.ID, g.Name, ms.mayVisit(g.ID)} })
	}
	return d
}

// identifyMeeting returns a token that changes when a meeting starts in the empty room. The page compares it after an absence.
func identifyMeeting(r bridge.Info) string {
	start := max(r.Created.UnixMilli(), r.PreviousEnd.UnixMilli())
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(strconv.AppendInt(nil, start, 10))), 36)
}

type streamDoc struct {
	ID     bridge.PublicationID `json:"id"`
	Owner  bridge.ParticipantID `json:"owner"`
	Screen bool                 `json:"screen"`
	Audio  bridge.TrackState    `json:"audio"`
	Video  bridge.TrackState    `json:"video"`
	Gone   bool                 `json:"gone,omitempty"`

	Private bool `json:"private,omitempty"` // only those whom the owner calls receive it
}

// describeStream shows the tracks of a private call as muted. The page would wait for their frames.
func (ms *membership) describeStream(p bridge.Publication) streamDoc {
	isPrivate := p.IsPrivateCall(ms.members.Value(p.Owner).shows)
	if isPrivate {
		for _, state := range []*bridge.TrackState{&p.Audio, &p.Video} {
			if *state == bridge.Live {
				*state = bridge.Muted
			}
		}
	}
	return streamDoc{ID: p.ID, Owner: p.Owner, Screen: p.Source == bridge.Screen, Audio: p.Audio, Video: p.Video, Private: isPrivate}
}

type talkingDoc struct {
	ID      bridge.ParticipantID `json:"id"`
	Talking bool                 `json:"talking"`
}

type qualityDoc struct {
	ID      bridge.ParticipantID `json:"id"`
	Quality int                  `json:"quality"`
}

type chatDoc struct {
	ID   bridge.MessageID     `json:"id"`
	From bridge.ParticipantID `json:"from"`
	To   bridge.ParticipantID `json:"to,omitzero"`
	Name string               `json:"name"`
	Text string               `json:"text"`
	At   time.Time            `json:"at"`

	Earlier bool `json:"earlier,omitempty"` // in an event: the message was withheld until now

	Person bridge.ParticipantID `json:"person,omitzero"` // see bridge.Said.FromPerson
	ToName string               `json:"toName,omitempty"`
}

func chatOf(e bridge.Said) chatDoc {
	return chatDoc{ID: e.ID, From: e.From, To: e.To, Name: e.Name, Text: e.Text, At: e.At, Person: e.FromPerson, ToName: e.ToName}
}

// convert maps a list. The result is never nil, so it is encoded as an array.
func convert[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i, x := range list {
		out[i] = f(x)
	}
	return out
}
