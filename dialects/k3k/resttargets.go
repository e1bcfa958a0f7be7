package k3k

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// customTarget is the only kind of streaming target that the controller has.
const customTarget = "custom"

// longestTargetField limits a target's endpoint, key and public URL, in bytes.
const longestTargetField = 1000

// targetDoc is the REST resource of a streaming target (PROTOCOL.md 4.5).
type targetDoc struct {
	ID        bridge.UUID `json:"id"`
	Name      string      `json:"name"`
	Kind      string      `json:"kind"`
	Endpoint  string      `json:"streaming_endpoint"`
	Key       string      `json:"streaming_key,omitempty"`
	PublicURL string      `json:"public_url"`
}

// newTargetDoc gives only the room's owner the key and the whole endpoint, whose path may contain the key.
func newTargetDoc(t persist.StreamingTarget, isOwner bool) targetDoc {
	d := targetDoc{ID: t.ID, Name: t.Name, Kind: customTarget, Endpoint: endpointOrigin(t), PublicURL: t.PublicURL}
	if isOwner {
		d.Endpoint, d.Key = string(t.Endpoint), string(t.Key)
	}
	return d
}

// endpointOrigin returns the scheme, host and port of a target, which are no secrets.
func endpointOrigin(t persist.StreamingTarget) string {
	u, err := url.Parse(string(t.Endpoint))
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

func (srv *server) loadTargetDocs(ctx context.Context, room bridge.RoomID, isOwner bool) ([]targetDoc, error) {
	all, err := srv.env.Store.StreamingTargets().OfRoom(ctx, room)
	docs := []targetDoc{}
	for _, t := range all {
		docs = append(docs, newTargetDoc(t, isOwner))
	}
	return docs, err
}

// targetFields are the fields of a request that creates or changes a target.
type targetFields struct {
	ID        bridge.UUID    `json:"id"` // the dashboard returns it inside an event
	Name      *string        `json:"name"`
	Kind      *string        `json:"kind"`
	Endpoint  *bridge.Secret `json:"streaming_endpoint"`
	Key       *bridge.Secret `json:"streaming_key"`
	PublicURL *string        `json:"public_url"`
}

// apply returns a target with the fields that are present, and validates its form.
func (f targetFields) apply(t persist.StreamingTarget) (persist.StreamingTarget, error) {
	if f.Kind != nil && *f.Kind != customTarget {
		return t, &invalidField{"kind", "invalid_value", `the kind of a streaming target must be "custom"`}
	}
	t.Name = strings.TrimSpace(bridge.SingleLine(*cmp.Or(f.Name, &t.Name)))
	t.PublicURL = strings.TrimSpace(*cmp.Or(f.PublicURL, &t.PublicURL))
	t.Endpoint = bridge.Secret(strings.TrimSpace(string(*cmp.Or(f.Endpoint, &t.Endpoint))))
	t.Key = bridge.Secret(strings.TrimSpace(string(*cmp.Or(f.Key, &t.Key))))
	switch {
	case t.Name == "":
		return t, &invalidField{"name", "invalid_length", "a streaming target requires a name"}
	case !isURL(string(t.Endpoint), "rtmp", "rtmps"):
		return t, &invalidField{"streaming_endpoint", "invalid_url", "the endpoint must be an rtmp or rtmps URL, such as rtmps://live.example.org/app"}
	case !isURLText(string(t.Key)):
		return t, &invalidField{"streaming_key", "invalid_value", "the streaming key is missing or too long, or contains a space or a quotation mark"}
	case !isURL(t.PublicURL, "http", "https"): // pages use it as the target of a link
		return t, &invalidField{"public_url", "invalid_url", "the public URL must be an http or https URL"}
	}
	return t, checkLength("name", &t.Name, longestTitle)
}

func isURL(text string, schemes ...string) bool {
	u, err := url.Parse(text)
	return err == nil && isURLText(text) && slices.Contains(schemes, u.Scheme) && u.Hostname() != ""
}

func isURLText(text string) bool {
	isInvalid := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune(`"<>`, r) }
	return text != "" && len(text) <= longestTargetField && !strings.ContainsFunc(text, isInvalid)
}

// streamer returns the service that streams to targets, or the reason why there is none.
func (srv *server) streamer() (recording.Streamer, error) {
	s, ok := srv.env.Recorder.(recording.Streamer)
	if !ok {
		return nil, bridge.Errorf(bridge.NotSupported, "streaming is not enabled on this server").WithReason("refusal.targetsOff")
	}
	return s, s.CanStream(recording.RTMP)
}

func outputOf(t persist.StreamingTarget) recording.Output {
	return recording.Output{ID: t.ID.String(), Kind: recording.RTMP, URL: recording.JoinStreamURL(string(t.Endpoint), t.Key)}
}

// checkDestination refuses an endpoint that the operator does not allow. A stored endpoint is not checked again: the
// dashboard repeats the target with every edit of its event, and each start of a stream checks it anyway.
//
// The status is always 422. The dashboard then keeps its form, whereas it leaves the page after a 5xx.
func (srv *server) checkDestination(r *request, t persist.StreamingTarget, stored []persist.StreamingTarget) error {
	if slices.ContainsFunc(stored, func(s persist.StreamingTarget) bool { return s.ID == t.ID && s.Endpoint == t.Endpoint }) {
		return nil
	}
	s, err := srv.streamer()
	if err == nil {
		err = s.CheckOutput(r.ctx(), outputOf(t))
	}
	if err == nil {
		return nil
	}
	srv.env.Log.Info("streaming target refused", "user", r.me.User, "destination", endpointOrigin(t), "err", err)
	return &invalidField{"streaming_endpoint", "invalid_value", bridge.MessageOf(err)}
}

var errTooManyTargets = &invalidField{
	"streaming_targets", "invalid_length", fmt.Sprintf("a room can have at most %d streaming targets", persist.MaxStreamingTargets),
}

// prepareTargets validates the targets of an event's request, and returns the function that replaces the room's targets
// with them. The function is nil if the request has no such field.
func (srv *server) prepareTargets(r *request, room persist.StoredRoom, list *[]targetFields) (func(context.Context) error, error) {
	if list == nil {
		return nil, nil //nolint:nilnil // nothing to write
	}
	if len(*list) > persist.MaxStreamingTargets {
		return nil, errTooManyTargets
	}
	unmatched, err := srv.env.Store.StreamingTargets().OfRoom(r.ctx(), room.Spec.ID)
	if err != nil {
		return nil, err
	}
	stored := slices.Clone(unmatched)
	var all []persist.StreamingTarget
	for _, f := range *list {
		t := persist.StreamingTarget{ID: bridge.NewUUID()}
		if i := slices.IndexFunc(unmatched, f.identifies); i >= 0 { // open pages and a running stream know the ID
			t = unmatched[i]
			unmatched = slices.Delete(unmatched, i, i+1)
		}
		if t, err = f.apply(t); err == nil {
			err = srv.checkDestination(r, t, stored)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return func(ctx context.Context) error { return srv.storeTargets(ctx, room.Spec.ID, all) }, nil
}

// storeTargets replaces the targets of a room.
func (srv *server) storeTargets(ctx context.Context, room bridge.RoomID, all []persist.StreamingTarget) error {
	_, err := srv.env.Store.StreamingTargets().Change(ctx, room, func([]persist.StreamingTarget) ([]persist.StreamingTarget, error) { return all, nil })
	return err
}

// identifies reports whether an entry of an event's request stands for a stored target.
func (f targetFields) identifies(t persist.StreamingTarget) bool {
	return f.ID == t.ID || f.ID.IsZero() && f.Endpoint != nil && *f.Endpoint == t.Endpoint
}

// replyWithEvent returns the response with one event. Unlike the entries of lists, it has the room's streaming targets.
func (srv *server) replyWithEvent(r *request, e persist.Entry, most int) (reply, error) {
	doc, err := srv.eventDoc(r, e, most)
	if err == nil {
		doc.Targets, err = srv.loadTargetDocs(r.ctx(), e.Room.Spec.ID, doc.CanEdit)
	}
	return reply{body: doc}, err
}

func (srv *server) listTargets(r *request) (reply, error) {
	room, isOwner, err := srv.loadRoomAccess(r, true)
	if err != nil {
		return reply{}, err
	}
	docs, err := srv.loadTargetDocs(r.ctx(), room.Spec.ID, isOwner)
	return reply{body: docs}, err
}

func (srv *server) createTarget(r *request) (reply, error) {
	q, err := decodeBody[targetFields](r)
	if err != nil {
		return reply{}, err
	}
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	t, err := q.apply(persist.StreamingTarget{ID: bridge.NewUUID()})
	if err == nil {
		err = srv.checkDestination(r, t, nil)
	}
	if err != nil {
		return reply{}, err
	}
	_, err = srv.env.Store.StreamingTargets().Change(r.ctx(), room.Spec.ID, func(all []persist.StreamingTarget) ([]persist.StreamingTarget, error) {
		if len(all) >= persist.MaxStreamingTargets {
			return nil, errTooManyTargets
		}
		return append(all, t), nil
	})
	return reply{body: newTargetDoc(t, true)}, err
}

// findTarget returns the index of the target in the request's path.
func findTarget(r *request, all []persist.StreamingTarget) (int, error) {
	i := slices.IndexFunc(all, func(t persist.StreamingTarget) bool { return strings.EqualFold(t.ID.String(), r.PathValue("target")) })
	if i < 0 {
		return i, bridge.Errorf(bridge.NotFound, "there is no such streaming target")
	}
	return i, nil
}

// loadTarget returns the target in the request's path.
func (srv *server) loadTarget(r *request, room persist.StoredRoom) (persist.StreamingTarget, error) {
	all, err := srv.env.Store.StreamingTargets().OfRoom(r.ctx(), room.Spec.ID)
	if err != nil {
		return persist.StreamingTarget{}, err
	}
	i, err := findTarget(r, all)
	if err != nil {
		return persist.StreamingTarget{}, err
	}
	return all[i], nil
}

func (srv *server) getTarget(r *request) (reply, error) {
	room, isOwner, err := srv.loadRoomAccess(r, true)
	if err != nil {
		return reply{}, err
	}
	t, err := srv.loadTarget(r, room)
	return reply{body: newTargetDoc(t, isOwner)}, err
}

func (srv *server) changeTarget(r *request) (reply, error) {
	q, err := decodeBody[targetFields](r)
	if err != nil {
		return reply{}, err
	}
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	was, err := srv.loadTarget(r, room)
	if err != nil {
		return reply{}, err
	}
	t, err := q.apply(was)
	if err == nil {
		err = srv.checkDestination(r, t, []persist.StreamingTarget{was})
	}
	if err != nil {
		return reply{}, err
	}
	_, err = srv.env.Store.StreamingTargets().Change(r.ctx(), room.Spec.ID, func(all []persist.StreamingTarget) ([]persist.StreamingTarget, error) {
		i, err := findTarget(r, all)
		if err == nil {
			t, err = q.apply(all[i]) // another request may have changed other fields
			all[i] = t
		}
		return all, err
	})
	return reply{body: newTargetDoc(t, true)}, err
}

func (srv *server) deleteTarget(r *request) (reply, error) {
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	_, err = srv.env.Store.StreamingTargets().Change(r.ctx(), room.Spec.ID, func(all []persist.StreamingTarget) ([]persist.StreamingTarget, error) {
		i, err := findTarget(r, all)
		if err != nil {
			return nil, err
		}
		return slices.Delete(all, i, i+1), nil
	})
	return noContent(), err
}
