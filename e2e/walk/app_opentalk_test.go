package walk

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/k3k/client"
)

// openTalk follows OpenTalk's web frontend 1.22 or 2.8. The page has one table for the participants of all rooms.
type openTalk struct {
	*tab
	client     *client.Client
	media      *liveKitApp        // of version 2; may be nil
	offered    client.Credentials // the latest for it
	invite     client.Place
	resumption string
	self       string
	closeCode  int
	switching  bool // the page has closed its connection to enter another room
	countdown  int  // identifies the latest one

	// Breakout rooms; empty is the main room.
	assigned  string // for the next connection
	requested string // by this connection
	current   string // displayed
}

type openTalkOther struct {
	ID     string
	Name   string `json:"display_name"`
	Group  string `json:"breakout_room"`
	LeftAt string `json:"left_at"`
}

type openTalkPoll struct {
	ID      string
	Results []struct{ Count int }
}

func newOpenTalk(t *tab) app { return &openTalk{tab: t} }

func (o *openTalk) run() {
	for delay := time.Duration(0); o.sleep(delay); {
		delay = 5 * time.Second
		err := o.connect()
		refusal, refused := errors.AsType[*client.Refusal](err)
		switch {
		case o.switching:
			delay = 0
		case err != nil && o.resumption == "":
			o.end(err.Error())
		case refused && refusal.Code == "no_breakout_rooms" && o.kind == openTalk2:
			o.assigned, delay = "", 0
		case refused && isFinalRefusal(refusal):
			o.end(err.Error())
		case !slices.Contains([]int{0, 1001, 1005, 1006, 1007, 1012, 1013}, o.closeCode):
			o.end("the server has closed the connection")
		}
	}
}

func isFinalRefusal(r *client.Refusal) bool {
	return r.Status == http.StatusForbidden || r.Status == http.StatusNotFound || r.Code == "wrong_room_password" || r.Code == "bad_request"
}

func (o *openTalk) connect() error {
	pass, err := o.requestTicket()
	if err != nil {
		return err
	}
	o.resumption = pass.Resumption
	cfg := client.Config{
		URL: "ws://" + siteHost + "/k3k/signaling", Dialer: o.dialer(), Name: o.name, Protocol: client.LaterProtocol, Web: true,
		Latest: o.kind == openTalk1, LiveKit: o.kind == openTalk2,
	}
	if cfg.Latest {
		cfg.Peers = func(context.Context, client.Session, bool) (client.Negotiator, error) {
			return o.newClientPeer(), nil
		}
	}
	c, err := fetch(o.tab, func() (*client.Client, error) { return client.Join(o.ctx, cfg, pass) })
	if blocked, ok := errors.AsType[*client.Blocked](err); ok {
		o.closeCode = blocked.Close
	}
	if err != nil {
		return err
	}
	o.client = c
	follow(o.tab, c.Wait, o.apply, c.Close)
	o.closeMedia()
	return nil
}

func (o *openTalk) requestTicket() (pass client.Pass, err error) {
	body := withOptional(object{"breakout_room": nil}, "breakout_room", o.assigned)
	withOptional(body, "resumption", o.resumption)
	if o.resumption == "" || o.switching {
		withOptional(body, "password", o.password)
	}
	o.requested, o.current = o.assigned, o.assigned
	o.switching, o.closeCode = false, 0
	o.stopCountdown()
	rest := client.REST{Base: "http://" + siteHost + "/k3k", HTTP: o.httpClient()}
	if o.invite.Room == "" {
		o.invite, err = fetch(o.tab, func() (client.Place, error) { return rest.Named(o.ctx, roomName) })
		if err != nil {
			return pass, err
		}
	}
	body["invite_code"] = o.invite.Invite
	err = o.await(func() error {
		return rest.Do(o.ctx, http.MethodPost, "/rooms/"+o.invite.Room+"/start_invited", body, &pass)
	})
	return pass, err
}

func (o *openTalk) apply(m client.Message) {
	switch m.Namespace + "/" + m.Name {
	case "/" + client.Disconnected:
		o.closeCode = m.Code
	case "control/join_success":
		o.load(m)
	case "control/joined":
		o.setPerson(decode[client.Person](m.Raw), o.placeOf(o.requested))
	case "control/update":
		if old, ok := o.people[m.ID]; ok {
			o.setPerson(decode[client.Person](m.Raw), old.place)
		}
	case "control/left", "breakout/left":
		if o.people[m.ID].place != waiting {
			delete(o.people, m.ID)
		}
	case "moderation/left_waiting_room":
		delete(o.people, m.ID)
	case "breakout/joined":
		o.setOther(decode[openTalkOther](m.Raw))
	case "breakout/started":
		o.assigned = decode[client.Breakouts](m.Raw).Assignment
		o.startCountdown(o.assigned)
	case "breakout/stopped", "breakout/expired":
		o.stopCountdown()
		if o.current != "" {
			o.startCountdown("")
		}
	case "moderation/joined_waiting_room":
		o.setPerson(decode[client.Person](m.Raw), waiting)
	case "moderation/sent_to_waiting_room", "moderation/in_waiting_room":
		o.online = false
		o.closeMedia()
	case "livekit/credentials":
		o.connectMedia(m.Credentials())
	case "moderation/accepted":
		o.spawn(func() { o.act("control", "enter_room", nil) })
	case "moderation/kicked", "moderation/banned", "moderation/session_ended", "control/room_deleted":
		o.end(m.Name)
	case "moderation/display_name_changed":
		name := decode[map[string]string](m.Raw)["new_name"]
		o.change(m.Target, func(e *entry) { e.name = name })
		if m.Target == o.self {
			o.name = name
		}
	case "chat/message_sent":
		o.display(m.Content)
	case "chat/history_cleared":
		clear(o.shown)
	case "media/request_mute": // without force, the page only asks its user
		if decode[struct{ Force bool }](m.Raw).Force && o.sends[microphone] {
			o.press(microphone)
		}
	case "control/role_updated":
		if decode[map[string]string](m.Raw)["new_role"] != "moderator" {
			maps.DeleteFunc(o.people, func(_ string, e entry) bool { return e.place == waiting })
		}
	case "polls/started", "polls/live_update":
		o.setPoll(decode[openTalkPoll](m.Raw))
	case "polls/done":
		o.poll = ""
	}
}

func (o *openTalk) load(m client.Message) {
	at := decode[struct {
		Participants []client.Person
		Polls        openTalkPoll
		Breakout     struct {
			Current      string
			Participants []openTalkOther
		}
		Moderation struct {
			Enabled bool            `json:"waiting_room_enabled"`
			Waiting []client.Person `json:"waiting_room_participants"`
		}
		Chat struct {
			History json.RawMessage `json:"room_history"`
		}
	}](m.Raw)
	if o.kind == openTalk2 && o.joins > 0 { // 2.8 returns with its devices off
		clear(o.sends[:])
		o.devices[microphone].mayBeOff, o.devices[camera].mayBeOff = true, true
	}
	o.enter()
	o.self = m.ID
	if at.Breakout.Current != "" {
		o.current = at.Breakout.Current
	}
	for _, p := range at.Breakout.Participants {
		o.setOther(p)
	}
	for _, p := range at.Participants {
		if _, listed := o.people[p.ID]; !listed || o.kind == openTalk2 { // of two entries, 1.22 keeps the first
			o.setPerson(p, o.placeOf(at.Breakout.Current))
		}
	}
	for _, p := range at.Moderation.Waiting {
		if at.Moderation.Enabled {
			o.setPerson(p, waiting)
		}
	}
	o.setPoll(at.Polls)
	clear(o.shown)
	for _, line := range linePattern.FindAll(at.Chat.History, -1) {
		o.display(string(line))
	}
	if o.kind == openTalk1 {
		go o.client.Publish(o.ctx, "video", o.mediaState())
	} else {
		o.connectMedia(m.Credentials())
	}
}

// connectMedia ignores a token that the page already has, or that arrives while it is connected.
func (o *openTalk) connectMedia(c client.Credentials) {
	isNew := c != o.offered
	o.offered = c
	if !isNew || o.media != nil {
		return
	}
	t := newTab(o.ctx, o.person)
	t.parent, t.mu, t.sends = o.tab, o.mu, o.sends
	media := newLiveKitConnection(t, strings.Replace(c.URL, "http", "ws", 1), c.Token)
	o.media = media
	o.spawn(func() {
		media.run()
		if o.media != media {
			return
		}
		o.media = nil
		o.sleep(500 * time.Millisecond)
		isFinal := slices.Contains([]string{"DUPLICATE_IDENTITY", "PARTICIPANT_REMOVED", "ROOM_DELETED", "ROOM_CLOSED"}, media.ended)
		if o.media == nil && o.online && !isFinal {
			o.act("livekit", "create_new_access_token", nil)
		}
	})
}

func (o *openTalk) closeMedia() {
	if o.media != nil {
		o.media.leave()
		o.media.end("the page has closed its media")
	}
	o.media, o.offered = nil, client.Credentials{}
}

// hears reports whether version 2 has a participant's microphone, which it finds by the k3k ID.
func (o *openTalk) hears(id string) bool { return o.media != nil && o.media.people[id].audible }

func (o *openTalk) placeOf(group string) place {
	if group == o.current {
		return here
	}
	return elsewhere
}

func (o *openTalk) setPerson(p client.Person, where place) {
	o.people[p.ID] = entry{p.Control.Name, where, p.Control.Hand, p.Media.Video != nil && p.Media.Video.Audio, p.Media.Presenter}
	if p.Control.LeftAt != nil {
		delete(o.people, p.ID)
	}
}

func (o *openTalk) setOther(p openTalkOther) {
	if p.LeftAt == "" {
		o.people[p.ID] = entry{name: p.Name, place: o.placeOf(p.Group)}
	}
}

func (o *openTalk) setPoll(p openTalkPoll) {
	o.poll, o.counts = p.ID, nil
	for _, r := range p.Results {
		o.counts = append(o.counts, r.Count)
	}
}

// startCountdown enters a room after 60 s, unless the user presses the button earlier.
func (o *openTalk) startCountdown(group string) {
	o.stopCountdown()
	o.moving = true
	mine, wait := o.countdown, 2*time.Second
	if o.patient {
		wait = time.Minute
	}
	o.spawn(func() {
		open := o.sleep(wait)
		if open && mine == o.countdown {
			o.visit(group)
		}
	})
}

func (o *openTalk) stopCountdown() {
	o.countdown++
	o.moving = false
}

func (o *openTalk) visit(group string) {
	o.assigned, o.switching = group, true
	o.leave()
}

func (o *openTalk) leave() {
	c := o.client
	o.await(func() error { return c.Leave(o.ctx) })
}

func (o *openTalk) act(namespace, action string, fields object) {
	c := o.client
	o.await(func() error { return c.Act(o.ctx, namespace, action, fields) })
}

func (o *openTalk) write(id, text string) error {
	c := o.client
	return o.await(func() error { return c.Say(o.ctx, id, text) })
}

func (o *openTalk) mediaState() client.State {
	return client.State{Audio: o.sends[microphone], Video: o.sends[camera]}
}

func (o *openTalk) hasButton(d device) bool {
	return d != screen && (o.kind == openTalk1 || o.media != nil && o.media.hasButton(d))
}

// press sends the state of both devices in version 1.
func (o *openTalk) press(d device) {
	if o.kind == openTalk2 {
		o.media.press(d)
		return
	}
	o.sends[d] = !o.sends[d]
	c, state := o.client, o.mediaState()
	o.enqueue(func() { c.SetState(o.ctx, "video", state) })
}

func (o *openTalk) raiseHand(up bool) {
	o.act("control", map[bool]string{true: "raise_hand", false: "lower_hand"}[up], nil)
}

func (o *openTalk) vote(choice int) {
	if o.poll != "" {
		o.act("polls", "vote", object{"poll_id": o.poll, "choice_id": choice})
	}
}
