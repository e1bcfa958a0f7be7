package record

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

const (
	frameTimeout = 15 * time.Second // added to the recorded delay of a frame that a timer has caused
	resumeTime   = time.Minute      // longer than any dialect keeps the session of a lost connection
)

// MeetingOptions configures a Meeting.
type MeetingOptions struct {
	Room    string
	Existed *transcript.Room // nil if a client has created the room
	Names   []string         // of all participants
	// Credentials holds the secrets that the server knew before the meeting, by value. Variable is not set.
	Credentials map[string]transcript.Credential
	// AnyLogin means that the server accepted all logins, so that a replay does not need the recorded ones.
	AnyLogin bool
	// VerbatimChat stores chat texts instead of placeholders.
	VerbatimChat bool
	// Codecs returns the codecs of a dialect.
	Codecs func(dialect string) map[string]transcript.Codec
	// Before is called before each message of a client that is not chat. It may add steps. deliberate is false for the
	// messages that a client sends without its user.
	Before func(deliberate bool)
}

// A Client is one connection of a meeting.
type Client struct {
	Who, Dialect string
	Resumes      *Client // an earlier connection of the same participant; may be nil
	Companion    bool    // a LiveKit connection whose token another connection has received
	HasAccount   bool
	Account      string // may be empty

	id     dialects.ConnID
	view   *quirks.View
	states map[string]any    // the last pattern of each quirks.Frame.State
	peers  map[string]string // see clientState.peers
	token  variable          // of a companion
	poll   Poll              // the latest one
	vote   any               // the message of the last step that votes in the chat
}

// A Meeting is a Feed for the clients of all dialects. One set of variables spans them, and the server's frames are
// reduced by a quirks.View. It is not safe for concurrent use.
type Meeting struct {
	MeetingOptions
	feed    *Feed
	r       *Transcriber
	quirks  map[string]*quirks.Dialect
	codecs  map[string]map[string]transcript.Codec
	current *Client
	said    map[string]bool // the texts that clients have sent
	needed  []transcript.Credential
	secrets map[string]string    // the variables of "secret" steps, by value
	acted   time.Time            // of the last deliberate action
	closed  map[string]time.Time // when each participant, by name, last closed a connection

	unconnected map[string]bool // by "CLIENT/PEER"
}

// NewMeeting starts the transcript of a meeting.
func NewMeeting(o MeetingOptions) *Meeting {
	r := NewTranscriber(transcript.Meeting, "a meeting in room "+o.Room)
	m := &Meeting{
		MeetingOptions: o, r: r, feed: r.Feed(), said: map[string]bool{}, secrets: map[string]string{}, closed: map[string]time.Time{},
		quirks: map[string]*quirks.Dialect{}, codecs: map[string]map[string]transcript.Codec{}, unconnected: map[string]bool{},
	}
	r.d.meeting = m
	if o.VerbatimChat {
		r.KeepChat()
	}
	r.d.declare("fresh", transcript.RoomVariable, o.Room)
	for _, kind := range []string{"room", "invite"} {
		r.d.known.put(quirks.K3KID(kind, o.Room), variable{name: "k3k_" + kind + ":" + transcript.RoomVariable})
	}
	for _, name := range o.Names {
		if _, known := r.d.known.get(transcript.KeyOf(name)); !known && name != "" {
			r.d.declare("let", r.d.newVarName(transcript.ParticipantStem), name)
		}
	}
	return m
}

// At sets the timestamp of the following events.
func (m *Meeting) At(t time.Time) { m.feed.At(t) }

// use selects the rules of a client's dialect.
func (m *Meeting) use(c *Client) {
	if m.quirks[c.Dialect] == nil {
		m.quirks[c.Dialect], m.codecs[c.Dialect] = quirks.ForMeeting(c.Dialect), m.Codecs(c.Dialect)
	}
	m.current, m.r.d.quirks, m.r.codecs = c, m.quirks[c.Dialect], m.codecs[c.Dialect]
}

// act starts a deliberate action of a client.
func (m *Meeting) act(c *Client) {
	m.Before(true)
	m.use(c)
	m.acted = m.feed.at
}

// Dial records that a client connects; req is nil for plain TCP.
func (m *Meeting) Dial(c *Client, req *http.Request) {
	m.act(c)
	c.id, c.view = m.r.newConn(), m.r.d.quirks.NewView()
	c.states, c.peers = map[string]any{}, map[string]string{}
	if c.Resumes != nil {
		c.peers = c.Resumes.peers
	}
	m.r.names[c.id], m.r.d.client(c.Who).peers = c.Who, c.peers
	m.r.opened(c.id, req, 0, "")
}

// Closed records the end of a connection.
func (m *Meeting) Closed(c *Client, e dialects.Ending) {
	if !e.ByServer {
		m.act(c)
		m.closed[transcript.ParticipantOf(c.Who)] = m.feed.at
	}
	m.r.going = 0 // departures are part of the meeting, even if they are concurrent
	m.r.closed(c.id, e.ByServer, e.Code)
}

// Request records an HTTP request and its response.
func (m *Meeting) Request(dialect string, req *http.Request, body []byte, resp *http.Response, answer []byte) {
	m.act(&Client{Dialect: dialect, HasAccount: resp.StatusCode < http.StatusBadRequest})
	m.r.request(req, body, resp, answer)
}

// Frame records a frame. It omits one that cannot be decoded.
func (m *Meeting) Frame(c *Client, dir dialects.Direction, f dialects.Frame) {
	m.use(c)
	server, step := dir == dialects.Out, transcript.Step{Who: c.Who, Dir: ">"}
	msg, err := transcript.DecodeJSON(f.Data)
	if f.Binary {
		msg, step.Encoding, err = m.r.decodeBinary(c.Who, server, f.Data)
	}
	if err != nil {
		return
	}
	steps, ok := m.r.applyToView(c.Who, server, msg, nil)
	if !ok {
		step.Msg = transcript.Value{Set: true, V: msg}
		steps = []transcript.Step{step}
	}
	for _, s := range steps {
		switch {
		case s.Receives != "": // the media steps of a meeting name the sender
		case !s.Msg.Set:
			m.Add(s)
		case server:
			m.receive(c, s.Msg.V)
		default:
			m.send(c, s)
		}
	}
}

// Channel records a decoded message of a data channel. peer is the transcript.PeerID of the client's SDP.
func (m *Meeting) Channel(c *Client, dir dialects.Direction, peer string, msg any) {
	m.use(c)
	name := c.peers[peer]
	if m.r.usesViews() {
		name = "publisher"
	}
	if dir == dialects.Out {
		m.receive(c, map[string]any{"channel": msg})
	} else if name != "" {
		m.send(c, transcript.Step{Who: c.Who, Dir: ">", Channel: name, Msg: transcript.Value{Set: true, V: msg}})
	}
}

// HangUp records that a client has closed a peer connection.
func (m *Meeting) HangUp(c *Client, peer string) {
	if name := c.peers[peer]; name != "" {
		m.Before(false)
		m.Add(transcript.Step{Who: c.Who, Do: "media", Hangs: name})
	}
}

// MarkUnconnected records that a peer connection has never connected.
func (m *Meeting) MarkUnconnected(c *Client, peer string) {
	m.unconnected[c.Who+"/"+c.peers[peer]] = true
}

func (m *Meeting) applyUnconnected(s *transcript.Step) {
	transcript.ForEachObject(s.Msg.V, func(object map[string]any) {
		wish, _ := object["$sdp"].(map[string]any)
		if name, ok := wish["name"].(string); ok && m.unconnected[s.Who+"/"+name] {
			wish["unconnected"] = true
		}
	})
}

// SwitchDevice records a change that a client has not signalled. publish is as in a media step.
func (m *Meeting) SwitchDevice(c *Client, publish string) {
	m.act(c)
	m.Add(transcript.Step{Who: c.Who, Do: "media", Publish: publish})
}

// Add appends a step that has no message.
func (m *Meeting) Add(s transcript.Step) { m.r.add(false, s, nil) }

func (m *Meeting) send(c *Client, s transcript.Step) {
	msg, d := s.Msg.V, m.r.d.quirks
	fields, _ := msg.(map[string]any)
	if d.Answers(fields) || !c.view.Send(msg) {
		return
	}
	delete(fields, "receipt") // only the recorded site can decrypt that of the meeting view
	text, _ := d.Says(msg)
	switch {
	case text != "":
		m.said[text], m.acted = true, m.feed.at
	case d.IsRoutine(msg):
		m.Before(false)
	default:
		m.act(c)
	}
	s.Msg = transcript.Value{}
	var sent any
	m.r.add(false, s, func(g *generalizer, s *transcript.Step) bool {
		keep := g.fillMessageStep(s, false, msg)
		sent = s.Msg.V
		return keep
	})
	if bridge.IsVote(text) {
		c.vote = sent
		replaceVote(sent, cmp.Or(c.poll.FirstVote, firstVote))
	}
}

func (m *Meeting) receive(c *Client, frame any) {
	for _, msg := range c.view.Receive(frame) {
		isEchoedVote := c.vote != nil && bridge.IsVote(m.r.d.quirks.Chat(msg))
		if isEchoedVote || transcript.HasReservedKey(msg) || m.receiveNotice(c, msg) {
			continue
		}
		m.r.add(true, transcript.Step{Who: c.Who, Dir: "<", Within: m.within(msg)}, func(g *generalizer, s *transcript.Step) bool {
			g.fillMessageStep(s, true, msg)
			c.poll.requireVoters(s.Msg.V)
			if subject := g.quirks.Frame(msg).State; subject != "" {
				pattern, _ := s.Msg.V.(map[string]any)
				requireRemovals(pattern["is"], c.states[subject])
				c.states[subject] = pattern["is"]
			}
			return true
		})
	}
}

// receiveNotice records the kind of a notice, which is a chat message or the name of a synthetic participant. It reports
// whether the message needs no other step. Captions and the chat of an earlier meeting need none.
func (m *Meeting) receiveNotice(c *Client, msg any) bool {
	text, name := m.r.d.quirks.Chat(msg), lkview.Text(msg, "name")
	if m.said[text] || text == "" && (name == "" || slices.Contains(m.Names, name)) {
		return false
	}
	kind, gone := transcript.NoticeKind(cmp.Or(text, name)), lkview.Flag(msg, "gone")
	if !transcript.IsCheckedNotice(kind) || c.view.IsStored(text) || gone && !transcript.IsStateLabel(kind) {
		return text != "" || kind != ""
	}
	notice := transcript.MatcherOf("$notice", transcript.RecordedKind(kind))
	m.r.add(true, transcript.Step{Who: c.Who, Dir: "<", Within: m.within(msg)}, func(g *generalizer, s *transcript.Step) bool {
		pattern := map[string]any{}
		if text != "" {
			c.applyPollNotice(notice)
			pattern["chat"] = map[string]any{"text": notice, "$rest": true}
		} else {
			pattern = markerPattern(g.serverPattern([]string{"chat", "from"}, lkview.Text(msg, "id")), notice, gone)
		}
		s.Msg = transcript.Value{Set: true, V: pattern}
		return true
	})
	return true
}

func markerPattern(id, name any, gone bool) map[string]any {
	if gone {
		return map[string]any{"state": "participant", "id": id, "name": name, "gone": true}
	}
	return map[string]any{"state": "participant", "id": id, "name": name, "is": transcript.MatcherOf("$any", true)}
}

// requireRemovals makes a state's pattern reject the fields that only the previous one has, such as a screen that is no
// longer shared. A replay would otherwise tolerate them as additions of a later release.
func requireRemovals(pattern, previous any) {
	now, _ := pattern.(map[string]any)
	before, _ := previous.(map[string]any)
	_, isMatcher := transcript.AsMatcher(now)
	if _, wasMatcher := transcript.AsMatcher(before); now == nil || isMatcher || wasMatcher {
		return
	}
	for key := range before {
		if _, kept := now[key]; !kept {
			now[key] = transcript.MatcherOf("$absent", true)
		}
		requireRemovals(now[key], before[key])
	}
}

// within returns the timeout for a message that a timer may have caused, or 0.
func (m *Meeting) within(msg any) transcript.Duration {
	delay := m.feed.at.Sub(m.acted)
	if lost := m.feed.at.Sub(m.closed[lkview.Text(msg, "name")]); lkview.Flag(msg, "gone") && lost < resumeTime {
		delay = max(delay, lost)
	}
	if delay < longDelay {
		return 0
	}
	return transcript.Duration(delay.Round(time.Second) + frameTimeout)
}

// completeDial adds the fields that a dial step has in a meeting.
func (m *Meeting) completeDial(s *transcript.Step) {
	s.Dialect = m.current.Dialect
	if earlier := m.current.Resumes; earlier != nil {
		s.Resumes = earlier.Who
	}
}

// DescribeClient returns transcript.Credential.UsedBy. name may be empty.
func DescribeClient(name, dialect string) string {
	return cmp.Or(name, "a client") + " (" + dialect + ")"
}

// Script returns the transcript.
func (m *Meeting) Script() *transcript.Script {
	s := m.r.Script()
	s.Needs, s.Room, s.Credentials = []string{"media"}, m.Existed, m.needed
	for i := range s.Steps {
		m.applyUnconnected(&s.Steps[i])
	}
	m.hideSecrets(s)
	m.r.NameVariables(s)
	return s
}
