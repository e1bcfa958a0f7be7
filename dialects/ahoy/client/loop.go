package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

// Client is one connection to the server. Its methods may be called from any
// goroutine.
type Client struct {
	cfg  Config
	loop *clientloop.Loop
	log  *clientloop.Log[Event]

	// Only the loop goroutine accesses the following fields. ticket is set before the join.
	ticket    Ticket
	joined    Joined
	members   map[string]Member
	pending   map[string]chan reply
	publisher *peerSlot
	receivers map[string]*peerSlot // by memberID
	wanted    Use                  // the most recent share request
}

// peerSlot holds the current peer connection of a stream and counts the offers for it.
type peerSlot struct {
	peer       Negotiator
	generation int
}

// reply is the response to a request.
type reply struct {
	frame
	raw json.RawMessage
	err error
}

// frame has the fields of all server messages.
type frame struct {
	MessageType    string          `json:"messageType"`
	TransactionID  string          `json:"transactionID"`
	Status         int             `json:"status"`
	Reason         string          `json:"reason"`
	URL            string          `json:"url"`
	SDP            string          `json:"sdp"`
	Member         memberDoc       `json:"member"`
	From           memberDoc       `json:"from"`
	Audio          trackDoc        `json:"audio"`
	Video          trackDoc        `json:"video"`
	Event          string          `json:"event"`
	Timeout        int             `json:"timeout"`
	Message        chatDoc         `json:"message"`
	ConferenceID   string          `json:"conferenceID"`
	ConferenceName string          `json:"conferenceName"`
	Description    string          `json:"description"`
	Locked         bool            `json:"locked"`
	Remaining      int             `json:"remainingSeconds"`
	SpeakerID      string          `json:"speakerID"`
	MemberID       string          `json:"memberID"`
	Moderator      bool            `json:"moderator"`
	Speaker        bool            `json:"speaker"`
	WebRTC         bool            `json:"webrtc"`
	Members        []memberDoc     `json:"members"`
	ICEServers     json.RawMessage `json:"iceServers"`
}

type chatDoc struct {
	Text string `json:"text"`
}

type trackDoc struct {
	Available bool `json:"available"`
	Muted     bool `json:"muted"`
	Speaking  bool `json:"speaking"`
}

type memberDoc struct {
	Name      string   `json:"name"`
	MemberID  string   `json:"memberID"`
	Moderator bool     `json:"moderator"`
	Speaker   bool     `json:"speaker"`
	WebRTC    bool     `json:"webrtc"`
	Audio     trackDoc `json:"audio"`
	Video     trackDoc `json:"video"`
	IP        string   `json:"ip"`
}

func (d memberDoc) member() Member {
	m := Member{ID: d.MemberID, Name: d.Name, Moderator: d.Moderator, Speaker: d.Speaker, WebRTC: d.WebRTC, IP: d.IP}
	return m.with(d.Audio, d.Video)
}

func (m Member) with(audio, video trackDoc) Member {
	m.AudioAvailable, m.AudioMuted, m.Speaking = audio.Available, audio.Muted, audio.Speaking
	m.VideoAvailable, m.VideoMuted = video.Available, video.Muted
	return m
}

func start(cfg Config, ws *websocket.Conn) *Client {
	c := &Client{cfg: cfg, members: map[string]Member{}, pending: map[string]chan reply{}, receivers: map[string]*peerSlot{}}
	c.loop = clientloop.New(context.Background(), clientloop.Config{Frame: c.handleFrame, Ended: c.onEnded, Cleanup: c.closePeers})
	c.log = clientloop.NewLog(c.loop, maxLog, func(e Event) (kind, who string) { return e.Type, e.Member.Name })
	c.loop.Start(ws)
	return c
}

func (c *Client) onEnded(closeCode int) {
	for _, ch := range c.pending {
		ch <- reply{err: ErrClosed}
	}
	c.logEvent(Event{Type: Disconnected, Code: closeCode})
}

func (c *Client) closePeers() {
	for id := range c.receivers {
		c.drop(id)
	}
	if c.publisher != nil && c.publisher.peer != nil {
		c.publisher.peer.Close()
	}
}

// request sends a request and waits for its response.
func (c *Client) request(ctx context.Context, kind string, m map[string]any) (frame, error) {
	id := rand.Text()
	ch := make(chan reply, 1)
	err := c.loop.Do(ctx, func() {
		c.pending[id] = ch
		m["messageType"], m["transactionID"] = kind, id
		c.write(m)
	})
	if err != nil {
		return frame{}, err
	}
	select {
	case r := <-ch:
		if r.err == nil && r.Status != statusOK {
			r.err = &Refusal{Type: r.MessageType, Status: r.Status, Reason: r.Reason, URL: r.URL}
		}
		return r.frame, r.err
	case <-ctx.Done():
		return frame{}, fmt.Errorf("%s: %w", kind, ctx.Err())
	}
}

func (c *Client) write(m map[string]any) {
	data, err := json.Marshal(m)
	if err != nil {
		c.logEvent(Event{Type: Failed, Text: err.Error()})
		return
	}
	c.loop.Write(websocket.TextMessage, data)
}
