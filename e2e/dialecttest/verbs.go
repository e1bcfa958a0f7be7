package dialecttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// Roles and Tracks map the names used in acts to their values.
var (
	Roles  = map[string]bridge.Role{"listener": bridge.Listener, "speaker": bridge.Speaker, "moderator": bridge.Moderator}
	Tracks = map[string]bridge.Track{"audio": bridge.Audio, "video": bridge.Video}
)

// streams maps the argument of the actions "publish" and "unpublish" to a publication.
var streams = map[string]bridge.Publication{
	"camera":       {Audio: bridge.Live, Video: bridge.Live},
	"audio":        {Audio: bridge.Live},
	"video":        {Video: bridge.Live},
	"muted":        {Audio: bridge.Muted, Video: bridge.Live},
	"nothing":      {},
	"simulcast":    {Audio: bridge.Live, Video: bridge.Live, Layers: []bridge.Layer{{RID: "q"}, {RID: "h"}, {RID: "f"}}},
	"screen":       {Source: bridge.Screen, Video: bridge.Live},
	"screen sound": {Source: bridge.Screen, Audio: bridge.Live, Video: bridge.Live},
}

// sources are the keys of Guest.Streams.
var sources = map[bridge.Source]string{bridge.Camera: "camera", bridge.Screen: "screen"}

// commands returns the verbs that post a single command.
func commands(a Act, to bridge.ParticipantID) map[string]bridge.Command {
	targets, off := []bridge.ParticipantID{to}, a.Object() == "off"
	return map[string]bridge.Command{
		// The guest itself.
		"name":  bridge.Rename{Name: cmp.Or(a.Name, a.Text)},
		"attrs": bridge.SetAttrs{Attrs: a.Attrs},
		"hand":  bridge.RaiseHand{Up: a.On},
		"talk":  bridge.ReportTalking{On: a.On},
		"enter": bridge.Enter{},
		// Messages.
		"say":    bridge.Say{ID: bridge.NewMessageID(), To: to, Text: a.Text},
		"typing": bridge.Typing{To: to, On: a.On},
		"seen":   bridge.Seen{Scope: to.String(), At: time.Now()},
		"data":   bridge.Send{Topic: a.Text, Data: []byte("all")},
		// Other participants.
		"mute":    bridge.Mute{Targets: targets, Track: Tracks[a.Track], Force: a.On},
		"blank":   bridge.Mute{Targets: targets, Source: bridge.Screen, Track: bridge.Video, Force: !off, Off: off},
		"unmute":  bridge.Mute{Targets: targets, Track: Tracks[a.Track], Off: true},
		"silence": bridge.Mute{Targets: targets, Force: !off, Off: off},
		"ask":     bridge.Mute{Targets: targets},
		"asks":    bridge.Mute{Targets: targets, Track: bridge.Video},
		"kick":    bridge.Kick{Target: to, Ban: a.On, Reason: a.Text},
		"ban":     bridge.Kick{Target: to, Ban: true},
		"admit":   bridge.Admit{Target: to, OK: a.On},
		"back":    bridge.SendToWaiting{Target: to},
		"role":    bridge.SetRole{Target: to, Role: Roles[cmp.Or(a.Object(), a.Role)]},
		"deaf":    bridge.Permit{Target: to, Remove: bridge.Subscribing},
		"dumb":    bridge.Permit{Target: to, Remove: bridge.PublishAudio | bridge.PublishVideo},
		// The room.
		"lock":     bridge.Lock{On: a.On},
		"wait":     bridge.SetWaitingRoom{On: a.On},
		"chat":     bridge.AllowChat{On: a.On},
		"record":   bridge.Record{On: a.On},
		"max":      bridge.SetMax{Max: len(a.Object())}, // "max xx" sets the limit to 2
		"end":      bridge.SetEnd{At: time.Now().Add(time.Minute)},
		"close":    bridge.CloseRoom{Reason: cmp.Or(a.Reason, bridge.ByEnd)},
		"shutdown": bridge.CloseRoom{Reason: bridge.ByShutdown},
		// One breakout room, named Text, with the participant To.
		"split":  bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: a.Text}, Members: targets}}},
		"recall": bridge.CloseBreakouts{},
	}
}

func (w *World) verbs() map[string]Verb {
	verbs := map[string]Verb{
		"join":      w.join,
		"try":       w.try,
		"leave":     w.GuestVerb(func(ctx context.Context, g *Guest, _ Act) error { return g.Leave(ctx, bridge.ByWish) }),
		"publish":   w.GuestVerb(publish),
		"unpublish": w.GuestVerb(unpublish),
		"track":     w.GuestVerb(setTrack),
		"saw":       w.GuestVerb(saw),
		// The guest lacks the codec of another participant's video.
		"unplayable": w.GuestVerb(reportUnplayable),
		// The node announces a restart in one minute, or cancels it.
		"restart": func(context.Context, Act) (any, error) { w.Rooms.Warn(time.Now().Add(time.Minute)); return nil, nil },
		"stay":    func(context.Context, Act) (any, error) { w.Rooms.Warn(time.Time{}); return nil, nil },
		// A partition has lost chat messages.
		"gap": func(ctx context.Context, _ Act) (any, error) { return nil, w.Rooms.LoseChat(ctx) },
	}
	for name := range commands(Act{}, bridge.ParticipantID{}) {
		verbs[name] = w.GuestVerb(func(ctx context.Context, g *Guest, a Act) (err error) {
			var to bridge.ParticipantID
			if a.To != "" {
				if to, err = w.Script.Resolve(g, a.To); err != nil {
					return err
				}
			}
			return g.Do(ctx, commands(a, to)[name])
		})
	}
	return verbs
}

// join joins a guest, and creates the room if it does not exist.
func (w *World) join(_ context.Context, a Act) (any, error) {
	req := bridge.JoinRequest{
		Room: a.Room, Name: a.Who, Dialect: a.Dialect, Secret: a.Secret, Attrs: a.Attrs,
		Shows: ^(bridge.NoUnmuteSignal | bridge.NoObjection | bridge.ObjectsInChat), Create: &bridge.Spec{},
		Grant: bridge.Grant{Role: Roles[a.Role]},
	}
	if s := a.Spec; s != nil {
		req.Create = &bridge.Spec{
			Secrets:  map[bridge.Role]bridge.Secret{bridge.Moderator: s.Moderators, bridge.Speaker: s.Speakers, bridge.Listener: s.Speakers},
			Settings: bridge.Settings{WaitingRoom: s.Waiting, NoChat: s.NoChat, Max: s.Max},
		}
	}
	switch a.Object() {
	case "phone":
		req.Kind = bridge.Phone
	case "hidden":
		req.Kind = bridge.Service
	case "user":
		req.User = bridge.UserID("other:" + a.Who)
	case "nameless":
		req.Name = ""
	case "mute":
		req.Shows = 0 // no private chat
	}
	w.Script.BeforeJoin(a, &req)
	g, err := w.TryJoin(req)
	if err == nil {
		w.Guests[a.Who] = g
	}
	return nil, err
}

// try joins with Text as the secret. The object is the expected outcome: "try in", or an error code as in "try
// wrong secret".
func (w *World) try(_ context.Context, a Act) (any, error) {
	g, err := w.TryJoin(bridge.JoinRequest{Room: a.Room, Name: a.Who, Secret: bridge.Secret(a.Text)})
	got := bridge.CodeOf(err).String()
	if err == nil {
		w.Guests[a.Who], got = g, "in"
	}
	if got != a.Object() {
		return nil, fmt.Errorf("join result is %s, want %s", got, a.Object())
	}
	return nil, nil
}

// publish starts or updates the guest's camera or screen.
func publish(ctx context.Context, g *Guest, a Act) error {
	p, ok := streams[a.Object()]
	if !ok {
		return fmt.Errorf("unknown stream %q to publish", a.Object())
	}
	p.ID = cmp.Or(g.Streams[sources[p.Source]], bridge.NewPublicationID())
	g.Streams[sources[p.Source]] = p.ID
	return g.Do(ctx, bridge.Publish{Publication: p})
}

func unpublish(ctx context.Context, g *Guest, a Act) error {
	source := sources[streams[a.Object()].Source]
	defer delete(g.Streams, source)
	return g.Do(ctx, bridge.Unpublish{ID: g.Streams[source]})
}

// setTrack mutes or unmutes a track of the camera: "track audio off".
func setTrack(ctx context.Context, g *Guest, a Act) error {
	track, state, _ := strings.Cut(a.Object(), " ")
	return g.Do(ctx, bridge.SetTrack{ID: g.Streams["camera"], Track: Tracks[track], Muted: state != "on"})
}

// reportUnplayable reports that the guest cannot decode the latest publication of another participant.
func reportUnplayable(ctx context.Context, g *Guest, _ Act) error {
	g.Events()
	for _, e := range slices.Backward(g.Seen) {
		if e, ok := e.(bridge.Published); ok && e.Pub.Owner != g.At.Self.ID {
			return g.Do(ctx, bridge.ReportUnplayable{ID: e.Pub.ID, Track: bridge.Video, Codec: "AV1"})
		}
	}
	return errors.New("the guest has seen no publication of another participant")
}

// saw checks the guest's events: either the number of events of a type ("saw MuteAsked 2"), or that Text describes
// the latest event about a subject ("saw stream").
func saw(_ context.Context, g *Guest, a Act) error {
	g.Events()
	what, want, counting := strings.Cut(a.Object(), " ")
	n, got := 0, "nothing"
	for _, e := range g.Seen {
		if reflect.TypeOf(e).Name() == what {
			n++
		}
		if subject, text := describe(e); subject == what {
			got = text
		}
	}
	if counting {
		got = strconv.Itoa(n)
	} else {
		want = a.Text
	}
	if got != want {
		return fmt.Errorf("saw %s %q, want %q: %+v", what, got, want, g.Seen)
	}
	return nil
}

func describe(e bridge.Event) (subject, text string) {
	tracks := func(p bridge.Publication) string {
		states := [...]string{"absent", "live", "muted", "silenced"}
		return "audio " + states[p.Audio] + " video " + states[p.Video]
	}
	switch e := e.(type) {
	case bridge.Joined:
		return "joined", fmt.Sprintf("%s role %d", e.P.Name, e.P.Role)
	case bridge.Left:
		return "left", e.P.Name
	case bridge.Published:
		return "stream", tracks(e.Pub)
	case bridge.PublicationChanged:
		return "stream", tracks(e.Pub)
	case bridge.Unpublished:
		return "stream", "ended"
	case bridge.Said:
		return "said", e.Name + ": " + e.Text
	}
	return "", ""
}
