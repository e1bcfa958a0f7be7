package webhooks

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/webhook"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"dragoman/dialects/admin"
)

const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// receiver is an application that verifies requests with the official library, ignores known IDs, and tracks who is
// present. An event that contradicts the previous ones fails the test.
type receiver struct {
	t     *testing.T
	apply func(*receiver, *http.Request)

	mu       sync.Mutex
	respond  func(body string, h http.Header) int // nil: 200
	requests int
	seen     map[string]bool
	rooms    map[string]*knownRoom
	log      []string
}

type knownRoom struct {
	sid     string
	number  uint64
	present map[string]string // names by ID
	streams map[string]string // owners by ID
}

func newReceiver(t *testing.T, apply func(*receiver, *http.Request)) *receiver {
	return &receiver{t: t, apply: apply, seen: map[string]bool{}, rooms: map[string]*knownRoom{}}
}

func (r *receiver) serve(req *http.Request) *http.Response {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	if r.respond != nil {
		body, _ := req.GetBody()
		text, _ := io.ReadAll(body)
		response.StatusCode = r.respond(string(text), response.Header)
	}
	if response.StatusCode == http.StatusOK {
		r.apply(r, req)
	}
	return response
}

func (r *receiver) setResponse(respond func(body string, h http.Header) int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.respond, r.requests = respond, 0
}

func (r *receiver) countRequests() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// accept returns the room of an event, or nil if the event is to be ignored.
func (r *receiver) accept(id, room string, starts bool) *knownRoom {
	if r.seen[id] {
		return nil
	}
	r.seen[id] = true
	if starts == (r.rooms[room] != nil) {
		r.t.Errorf("room %s has started twice or not at all, after %q", room, r.log)
	}
	if r.rooms[room] == nil {
		r.rooms[room] = &knownRoom{present: map[string]string{}, streams: map[string]string{}}
	}
	return r.rooms[room]
}

// set adds an item, or removes it if value is empty.
func (r *receiver) set(items map[string]string, id, value string) {
	if (items[id] == "") == (value == "") {
		r.t.Errorf("%s is added twice, or removed although it is unknown, after %q", id, r.log)
	}
	if items[id] = value; value == "" {
		delete(items, id)
	}
}

func (r *receiver) record(words ...string) {
	r.log = append(r.log, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
}

func (r *receiver) applyOwn(req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	var e struct {
		Room, Type string
		Number     uint64
		Data       struct {
			Is          admin.Room
			Participant admin.Participant
			Stream      admin.Stream
			ID, Reason  string
		}
	}
	official, _ := standardwebhooks.NewWebhook(secret)
	if err := official.Verify(body, req.Header); err != nil || json.Unmarshal(body, &e) != nil {
		r.t.Errorf("invalid request %s: %v", body, err)
	}
	room := r.accept(req.Header.Get("Webhook-Id"), e.Room, e.Type == "room")
	if room == nil {
		return
	}
	if e.Number <= room.number {
		r.t.Errorf("event %d follows event %d", e.Number, room.number)
	} else if e.Number != room.number+1 {
		r.record("gap")
	}
	room.number = e.Number
	r.record(e.Type, e.Data.Participant.Name, room.present[e.Data.ID], e.Data.Reason)
	switch e.Type {
	case "room":
		for _, p := range e.Data.Is.Participants {
			r.set(room.present, p.ID, p.Name)
			for _, s := range p.Streams {
				room.streams[s.ID] = s.Owner
			}
		}
	case "joined":
		r.set(room.present, e.Data.Participant.ID, e.Data.Participant.Name)
	case "left":
		r.set(room.present, e.Data.ID, "")
	case "stream":
		room.streams[e.Data.Stream.ID] = e.Data.Stream.Owner
	case "unpublished":
		r.set(room.streams, e.Data.Stream.ID, "")
	case "closed":
		delete(r.rooms, e.Room)
	}
}

func (r *receiver) applyLiveKit(req *http.Request) {
	e, err := webhook.ReceiveWebhookEvent(req, auth.NewSimpleKeyProvider("devkey", "secret"))
	if err != nil {
		r.t.Errorf("invalid request: %v", err)
		return
	}
	room, p := r.accept(e.Id, e.Room.GetName(), e.Event == "room_started"), e.Participant
	if room == nil {
		return
	}
	detail := ""
	if e.Track != nil {
		detail = e.Track.Source.String()
	} else if p.GetState() == livekit.ParticipantInfo_DISCONNECTED {
		detail = p.DisconnectReason.String()
	}
	r.record(e.Event, p.GetName(), detail)
	switch e.Event {
	case "room_started":
		room.sid = e.Room.Sid
	case "participant_joined":
		r.set(room.present, p.Sid, p.Name)
	case "participant_left":
		r.set(room.present, p.Sid, "")
	case "track_published":
		r.set(room.streams, e.Track.Sid, p.Sid)
	case "track_unpublished":
		r.set(room.streams, e.Track.Sid, "")
	case "room_finished":
		delete(r.rooms, e.Room.Name)
	}
	if e.Room.Sid != room.sid {
		r.t.Errorf("the room's sid has changed, after %q", r.log)
	}
	if int(e.Room.NumParticipants) != len(room.present) {
		r.t.Errorf("the room has %d participants, but %d are known after %q", e.Room.NumParticipants, len(room.present), r.log)
	}
}

// takeLog returns the events since the previous call.
func (r *receiver) takeLog() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	log := r.log
	r.log = nil
	return log
}

// names returns the names of the participants of a room and of its publishers, and whether the room is running.
func (r *receiver) names(id string) (present, publishers []string, running bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	room := r.rooms[id]
	if room == nil {
		return nil, nil, false
	}
	for _, owner := range room.streams {
		publishers = append(publishers, room.present[owner])
	}
	slices.Sort(publishers)
	return slices.Sorted(maps.Values(room.present)), slices.Compact(publishers), true
}
