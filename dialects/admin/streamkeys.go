package admin

import (
	"context"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// StreamKeyRequest is the request to create a stream key.
type StreamKeyRequest struct {
	Room     string `json:"room"`
	Name     string `json:"name,omitempty"`      // of the participant
	Play     bool   `json:"play,omitempty"`      // for WHEP instead of WHIP
	Screen   bool   `json:"screen,omitempty"`    // the stream is a shared screen, not a camera
	Consent  bool   `json:"consent,omitempty"`   // the publisher agrees to being recorded
	ValidFor string `json:"valid_for,omitempty"` // a duration; empty: unlimited

	StreamConsent bool `json:"stream_consent,omitempty"` // the publisher agrees to appear in public streams

	PairedWith string `json:"paired_with,omitempty"` // with Play: the ID of the encoder's key whose stream the players do not get
}

// StreamKey is the bearer token of a WHIP encoder or a WHEP player.
type StreamKey struct {
	ID      string    `json:"id"`
	Room    string    `json:"room"`
	Name    string    `json:"name,omitempty"`
	Play    bool      `json:"play,omitempty"`
	Screen  bool      `json:"screen,omitempty"`
	Consent bool      `json:"consent,omitempty"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
	URL     string    `json:"url,omitempty"`
	Key     string    `json:"key,omitempty"` // only in the response to its creation

	StreamConsent bool   `json:"stream_consent,omitempty"`
	PairedWith    string `json:"paired_with,omitempty"`
}

// StreamKeys is a page of stream keys, oldest first.
type StreamKeys struct {
	Total int         `json:"total"`
	Keys  []StreamKey `json:"keys"`
}

// streamKeyAPI serves /api/v1/stream-keys.
type streamKeyAPI struct {
	*Dialect
	keys persist.StreamKeys
}

// mountStreamKeys adds the routes. service is nil if WHIP is disabled.
func (d *Dialect) mountStreamKeys(mux *http.ServeMux, service dialects.WHIP) {
	for pattern, h := range map[string]func(streamKeyAPI, http.ResponseWriter, *http.Request) error{
		"GET /api/v1/stream-keys":         streamKeyAPI.listKeys,
		"POST /api/v1/stream-keys":        streamKeyAPI.createKey,
		"DELETE /api/v1/stream-keys/{id}": streamKeyAPI.deleteKey,
	} {
		mux.Handle(pattern, d.guard(func(w http.ResponseWriter, r *http.Request) error {
			if service == nil {
				return bridge.Errorf(bridge.NotSupported, "WHIP and WHEP are disabled on this node: set whip.enabled")
			}
			return h(streamKeyAPI{d, service.Keys()}, w, r)
		}))
	}
}

func (a streamKeyAPI) view(k persist.StreamKey) StreamKey {
	v := StreamKey{
		ID: k.ID.String(), Room: string(k.Room), Name: k.Name, Play: k.Play, Screen: k.Source == bridge.Screen, Consent: k.Consent,
		StreamConsent: k.StreamConsent, Created: k.Created, Expires: k.Expires,
	}
	if k.IsPaired() {
		v.PairedWith = k.PairedWith.String()
	}
	if a.cfg.StreamURL != nil {
		v.URL = a.cfg.StreamURL(k.Room, k.Play)
	}
	return v
}

// newKey validates the request and returns its key, without a hash.
func (in StreamKeyRequest) newKey() (k persist.StreamKey, err error) {
	k = persist.StreamKey{
		ID: bridge.NewUUID(), Name: strings.TrimSpace(in.Name), Play: in.Play, Consent: in.Consent, StreamConsent: in.StreamConsent,
		Created: time.Now().UTC().Truncate(time.Microsecond),
	}
	if in.Screen {
		k.Source = bridge.Screen
	}
	if in.ValidFor != "" {
		validFor, err := time.ParseDuration(in.ValidFor)
		if err != nil || validFor <= 0 {
			return k, bridge.Errorf(bridge.BadRequest, "valid_for must be a positive duration such as 2h")
		}
		k.Expires = k.Created.Add(validFor)
	}
	switch k.Room, err = bridge.Normalize(in.Room); {
	case err != nil:
		return k, err
	case k.Room.Internal():
		return k, bridge.Errorf(bridge.BadRequest, "a room name must not contain *")
	case in.Play && (in.Screen || in.Consent || in.StreamConsent):
		return k, bridge.Errorf(bridge.BadRequest, "screen, consent and stream_consent apply only to a key for publishing")
	}
	return k, bridge.JoinRequest{Room: k.Room, Name: k.Name}.Check()
}

// findEncoderKey returns the ID of the key with which a new key can be paired.
func (a streamKeyAPI) findEncoderKey(ctx context.Context, k persist.StreamKey, given string) (id bridge.UUID, err error) {
	if !k.Play {
		return id, bridge.Errorf(bridge.BadRequest, "only a key for playing can be paired with an encoder's key")
	}
	if id.UnmarshalText([]byte(given)) != nil { // the value may be the encoder's secret, so the error omits it
		return id, bridge.Errorf(bridge.BadRequest, "cannot pair the key: give the ID of the encoder's key, as the list of stream keys shows it")
	}
	encoder, err := a.keys.Get(ctx, id)
	switch {
	case err != nil && bridge.CodeOf(err) != bridge.NotFound:
		return id, err
	case err != nil || encoder.Dialect != "" || encoder.Play || encoder.Room != k.Room:
		return id, bridge.Errorf(bridge.BadRequest, "cannot pair the key: the room has no key for publishing with the ID %s", id)
	}
	return id, nil
}

func (a streamKeyAPI) createKey(w http.ResponseWriter, r *http.Request) error {
	var in StreamKeyRequest
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	room, err := a.resolveRoom(r, in.Room)
	if err != nil {
		return err
	}
	in.Room = room
	k, err := in.newKey()
	if err == nil && in.PairedWith != "" {
		k.PairedWith, err = a.findEncoderKey(r.Context(), k, in.PairedWith)
	}
	if err != nil {
		return err
	}
	out := a.view(k)
	out.Key = rand.Text()
	k.Hash = persist.HashStreamKey(bridge.Secret(out.Key))
	if err := a.keys.Create(r.Context(), k); err != nil {
		return err
	}
	writeJSON(w, http.StatusCreated, out)
	return nil
}

func (a streamKeyAPI) listKeys(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	offset, err := strconv.ParseUint("0"+query.Get("offset"), 10, 31)
	if err != nil {
		return bridge.Errorf(bridge.BadRequest, "offset must be a number, at least 0")
	}
	page, total, err := a.keys.List(r.Context(), "", bridge.RoomID(strings.TrimSpace(query.Get("room"))), int(offset))
	if err != nil {
		return err
	}
	out := StreamKeys{Total: total, Keys: []StreamKey{}}
	mask := a.newNameMask(r)
	for _, k := range page {
		k.Room = bridge.RoomID(mask.apply(string(k.Room)))
		out.Keys = append(out.Keys, a.view(k))
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (a streamKeyAPI) deleteKey(w http.ResponseWriter, r *http.Request) error {
	var id bridge.UUID
	if err := id.UnmarshalText([]byte(r.PathValue("id"))); err != nil {
		return err
	}
	if err := a.keys.Delete(r.Context(), id); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
