package tap

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/record"
)

const (
	// effectTime is how long a client's message may take to stop media. Only media that outlasts it is required.
	effectTime = time.Second
	// lateVideo is the delay after the audio from which a camera counts as switched on later.
	lateVideo = time.Second
)

// meetingWriter turns the merged entries of a meeting into a transcript.
type meetingWriter struct {
	*survey
	out     *record.Meeting
	flows   *flows
	current map[string]*client       // the connection that each participant has now, by ID
	peers   map[bridge.PeerID]string // transcript.PeerID
	silent  map[bridge.PublicationID]bool
	checked map[string]string // the last media step of each client
	notes   []string          // for the operator

	now, acted, end time.Duration
}

// transcribe returns the transcript of a meeting, and the reasons why it is incomplete.
func (h *Hub) transcribe(q admin.TapRequest, entries []entry, end time.Duration) (_ *transcript.Script, notes []string, err error) {
	defer func() { // the entries are untrusted input and must not crash the node
		if recover() != nil {
			err = errors.New("internal error while writing the transcript of a meeting")
		}
	}()
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.Cut != "" }); i >= 0 {
		notes = append(notes, "the transcript ends early: "+entries[i].Cut)
		entries, end = entries[:i], entries[i].At
	}
	w := &meetingWriter{
		survey: newSurvey(entries), flows: newFlows(entries), notes: notes, end: end,
		current: map[string]*client{}, peers: map[bridge.PeerID]string{}, silent: map[bridge.PublicationID]bool{}, checked: map[string]string{},
	}
	o := w.options
	o.Room, o.AnyLogin, o.Codecs, o.Before = q.Room, h.site.AnyLogin, codecsOf, w.beforeAction
	o.VerbatimChat = q.VerbatimChat || h.cfg.VerbatimChat
	w.out = record.NewMeeting(o)
	for i := range entries {
		w.now = entries[i].At
		w.out.At(h.epoch.Add(w.now))
		w.write(&entries[i])
	}
	w.now = end
	w.beforeAction(true)
	return w.out.Script(), w.notes, nil
}

func (w *meetingWriter) write(e *entry) {
	switch c := w.clients[connKey{e.node, e.Conn}]; {
	case e.Media != nil:
		w.writeMedia(e)
	case e.Exchange != nil:
		x := e.Exchange
		w.out.Request(x.Dialect, x.request(), x.Body, &http.Response{StatusCode: x.Status, Header: x.ResponseHeader}, x.Answer)
	case e.Operator != "" && len(w.current) > 0:
		w.markIncomplete(fmt.Sprintf("an operator changed the meeting through the admin API (%s)", e.Operator))
	case e.Person != nil:
		w.writePerson(c, e.Person)
	case c != nil && e.Poll != nil:
		c.SetPoll(*e.Poll)
	case c != nil:
		w.writeConn(c, e)
	case e.Frame != nil:
		w.markIncomplete("the tap started after a client had connected")
	}
}

func (w *meetingWriter) writeConn(c *client, e *entry) {
	switch {
	case e.Dial != nil:
		c.open = true
		w.out.Dial(&c.Client, e.Dial.request())
		if c.earlier != nil {
			c.dark, c.silent = c.earlier.dark, c.earlier.silent // a replayed client keeps its devices
		} else if c.dark = c.startsDark(); c.dark {
			w.out.SwitchDevice(&c.Client, "dark")
		}
	case !c.open:
		w.markIncomplete(c.Who + " visited another room")
	case e.Frame != nil:
		w.out.Frame(&c.Client, e.direction(), *e.Frame)
	case e.Closed != nil:
		w.out.Closed(&c.Client, *e.Closed)
		c.open = false
	}
}

// startsDark reports whether the server has noticed that the client negotiated video, and at first sent none.
func (c *client) startsDark() bool {
	audio, video := c.firstPacket[bridge.Audio], c.firstPacket[bridge.Video]
	return c.Dialect == "spreed" && (video == 0 || audio != 0 && video-audio > lateVideo)
}

func (w *meetingWriter) writePerson(c *client, p *personEntry) {
	switch name := cmp.Or(p.Name, "a participant"); {
	case p.Self && c != nil:
		if was := w.current[p.ID]; c.Companion || was == nil || !was.Companion { // a companion has the media
			w.current[p.ID] = c
		}
	case w.members[p.ID] != nil:
	case p.Dialect == "sip":
		w.markIncomplete("a caller took part, and a tap does not record calls")
	case p.Dialect == "whip":
		w.markIncomplete("an encoder took part, and a tap does not record WHIP")
	default:
		w.markIncomplete(fmt.Sprintf("%s (%s) joined before the tap started, or through a server without the tap", name, p.Dialect))
	}
}

func (w *meetingWriter) markIncomplete(why string) {
	const most = 10
	if note := "the meeting cannot be replayed: " + why; len(w.notes) < most && !slices.Contains(w.notes, note) {
		w.notes = append(w.notes, note)
		w.out.Add(transcript.Step{Do: "incomplete", Note: why})
	}
}

func (w *meetingWriter) writeMedia(e *entry) {
	m := e.Media
	c := w.current[m.Owner.String()]
	if c == nil {
		return
	}
	switch m.Fact {
	case described:
		w.peers[m.Peer] = string(m.Data)
		if c.Dialect == "spreed" && !w.connects[m.Peer] { // only a connected call outlasts its WebSocket
			w.out.MarkUnconnected(&c.Client, w.peers[m.Peer])
		}
	case hungUp:
		w.out.HangUp(&c.Client, w.peers[m.Peer])
	case message:
		if msg := c.decodeMessage(e); msg != nil && c.open {
			w.out.Channel(&c.Client, e.direction(), w.peers[m.Peer], msg)
		}
	default:
		if change := w.switchDevice(c, m); change != "" {
			w.out.SwitchDevice(&c.Client, change)
		}
	}
}

// switchDevice returns the value of "publish" for an entry that shows a change of the client's devices, or "".
func (w *meetingWriter) switchDevice(c *client, m *mediaEntry) string {
	switch starts := m.Fact == arriving && m.On; {
	case w.screens[m.Pub]:
		return ""
	case starts && m.Track == bridge.Video && c.dark:
		c.dark = false
		return "video"
	case starts && m.Track == bridge.Audio && w.silent[m.Pub]:
		w.silent[m.Pub] = false // another peer connection has taken over, and counts as unmuted until its silence is detected
	case m.Fact == silent:
		w.silent[m.Pub] = m.On
	default:
		return ""
	}
	if c.silent == w.silent[m.Pub] {
		return ""
	}
	if c.silent = !c.silent; c.silent {
		return "silence"
	}
	return "microphone"
}

// decodeMessage returns the message of a data channel if it is chat or concerns a screen, and otherwise nil.
func (c *client) decodeMessage(e *entry) any {
	switch {
	case c.Dialect == "livekit" && e.Out:
		return c.chat[1].Read(e.Media.Data)
	case c.Dialect == "livekit":
		return c.chat[0].Read(e.Media.Data)
	}
	msg, _ := transcript.DecodeJSON(e.Media.Data) // nil for binary data
	if doc, _ := msg.(map[string]any); doc["Chat"] == nil && doc["Screenshare"] == nil && doc["m"] != "bye" {
		return nil
	}
	return msg
}

// beforeAction adds the media steps that precede a deliberate action. In a burst of actions it adds only changed ones.
func (w *meetingWriter) beforeAction(deliberate bool) {
	settled := w.acted + effectTime
	w.acted = w.now
	if !deliberate || settled > w.end {
		return
	}
	w.flows.advance(max(w.now, settled))
	steps := mediaSteps(w.flows.list(w.now), func(id bridge.ParticipantID) string {
		if c := w.current[id.String()]; c != nil && c.open {
			return c.Who
		}
		return ""
	})
	for _, who := range slices.Sorted(maps.Keys(steps)) {
		if text := transcript.Stringify(steps[who]); text != w.checked[who] || settled <= w.now {
			w.checked[who] = text
			w.out.Add(steps[who])
		}
	}
}

func (e *entry) direction() dialects.Direction {
	if e.Out {
		return dialects.Out
	}
	return dialects.In
}

// request returns nil for plain TCP.
func (d *dialEntry) request() *http.Request {
	u, err := url.ParseRequestURI(d.URI)
	if err != nil {
		return nil
	}
	return &http.Request{Method: d.Method, URL: u, Header: d.Header}
}
