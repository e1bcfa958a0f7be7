package player

import (
	"cmp"
	"context"
	"crypto/hmac"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

const (
	// watchLinkLife is how long a link lasts after a moderator or the operator has last requested it.
	watchLinkLife = 400 * 24 * time.Hour
	// meetingLinkLife replaces watchLinkLife for a link that ends with its room.
	meetingLinkLife = 30 * 24 * time.Hour
	// renewalInterval limits the writes of a link that is requested again and again.
	renewalInterval = 24 * time.Hour

	// A token is a secret followed by its MAC, so that an invented token costs no read of the store.
	tokenSecretBytes, tokenMACBytes = 12, 8

	keyUse, pathUse = "key", "path"
)

var (
	_ recording.WatchLinks = (*Service)(nil)

	tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)
)

// deriveToken returns the token that a seed has for a use. The token does not reveal the seed.
func (s *Service) deriveToken(use, seed string) bridge.Secret {
	return s.signToken(use, s.env.IDs.Key("watch " + use + "\x00" + seed)[:tokenSecretBytes])
}

func (s *Service) signToken(use string, secret []byte) bridge.Secret {
	mac := s.env.IDs.Key("watch MAC " + use + "\x00" + string(secret))[:tokenMACBytes]
	return bridge.Secret(tokenEncoding.EncodeToString([]byte(string(secret) + string(mac))))
}

func (s *Service) isToken(use string, token bridge.Secret) bool {
	data, err := tokenEncoding.DecodeString(string(token))
	return err == nil && len(data) == tokenSecretBytes+tokenMACBytes && hmac.Equal([]byte(token), []byte(s.signToken(use, data[:tokenSecretBytes])))
}

// sharedPath returns the directory that all viewers of a link share.
func (s *Service) sharedPath(key bridge.Secret) bridge.Secret {
	return s.deriveToken(pathUse, string(key))
}

// watchedRoom distinguishes a room from the earlier and later rooms of its name. The JSON form is the stored form.
type watchedRoom struct {
	ID      bridge.RoomID `json:"room"`
	Since   int64         `json:"since"` // Unix time in microseconds; 0 for a configured room
	Lasting bool          `json:"lasting"`
}

// issuer returns the name under which the room's links are revoked. It omits Since, which can change during a stream.
func (r watchedRoom) issuer() string { return fmt.Sprintf("watch:%q", r.ID) }

// identifyRoom returns the room that has a name now, and its public title.
func (s *Service) identifyRoom(ctx context.Context, id bridge.RoomID) (_ watchedRoom, title string, _ error) {
	info, err := s.env.Host.Lookup(ctx, id)
	isRunning := err == nil
	switch {
	case !isRunning && bridge.CodeOf(err) != bridge.NotFound:
		return watchedRoom{}, "", err
	case info.Parent != "":
		return watchedRoom{}, "", bridge.Errorf(bridge.BadRequest, "a breakout room has no watch page: use the main room").WithReason("refusal.liveMainRoom")
	}
	if !info.Realm.IsAdHoc() {
		stored, err := s.env.Store.(persist.Store).Rooms().Get(ctx, id) //nolint:forcetypeassert // see dialects.Env.Store
		if err == nil {
			return watchedRoom{id, stored.Created.UnixMicro(), true}, publicTitle(id, cmp.Or(info.Title, stored.Spec.Title)), nil
		}
		if !isRunning || bridge.CodeOf(err) != bridge.NotFound {
			return watchedRoom{}, "", err
		}
	}
	room := watchedRoom{ID: id, Lasting: info.Keep && info.Realm == bridge.OperatorRealm}
	if !room.Lasting {
		room.Since = cmp.Or(info.FirstCreated, info.Created).UnixMicro()
	}
	return room, publicTitle(id, info.Title), nil
}

// publicTitle omits a title that is the room's name, with which a viewer might join.
func publicTitle(id bridge.RoomID, title string) string {
	if title = bridge.SingleLine(title); !strings.EqualFold(title, string(id)) {
		return title
	}
	return ""
}

// watchLink is the value of the ticket under a link's shared path. The JSON form is the stored form.
type watchLink struct {
	watchedRoom
	Revoked time.Time `json:"revoked"` // the room's latest revocation when the link was issued; the next one ends the link
	Issued  time.Time `json:"issued"`
	Renewed time.Time `json:"renewed"`
}

func linkTicket(path bridge.Secret) bridge.Secret { return "watch link " + path }

func (s *Service) loadWatchLink(ctx context.Context, path bridge.Secret) (link watchLink, err error) {
	data, err := s.env.Store.Tickets().Get(ctx, linkTicket(path))
	if err == nil {
		err = json.Unmarshal(data, &link)
	}
	return link, err
}

// renewWatchLink stores a link, or extends its life. Concurrent calls write the same link.
func (s *Service) renewWatchLink(ctx context.Context, path bridge.Secret, link watchLink) (issued time.Time, _ error) {
	stored, err := s.loadWatchLink(ctx, path)
	if err := bridge.IgnoreCode(err, bridge.NotFound); err != nil || time.Since(stored.Renewed) < renewalInterval {
		return stored.Issued, err
	}
	link.Renewed = time.Now().UTC()
	link.Issued = cmp.Or(stored.Issued, link.Renewed)
	life := meetingLinkLife
	if link.Lasting {
		life = watchLinkLife
	}
	data, err := json.Marshal(link)
	if err != nil {
		return link.Issued, err
	}
	return link.Issued, s.env.Store.Tickets().Put(ctx, persist.TicketRecording, linkTicket(path), data, link.Renewed.Add(life))
}

// GetWatchLink implements recording.WatchLinks.
func (s *Service) GetWatchLink(ctx context.Context, id bridge.RoomID) (recording.WatchLink, error) {
	if s.streamer == nil {
		return recording.WatchLink{}, bridge.Errorf(bridge.NotSupported, "cannot create a link: the recorder does not stream")
	}
	if err := s.streamer.CanStream(recording.Watch); err != nil {
		return recording.WatchLink{}, err
	}
	root, err := s.findRoot()
	if err != nil {
		return recording.WatchLink{}, err
	}
	room, _, err := s.identifyRoom(ctx, id)
	if err != nil {
		return recording.WatchLink{}, err
	}
	revoked, err := s.env.Revocations.RevokedAt(ctx, room.issuer())
	if err != nil {
		return recording.WatchLink{}, err
	}
	key := s.deriveToken(keyUse, fmt.Sprintf("%s/%d/%s", room.issuer(), room.Since, revoked.UTC().Format(time.RFC3339Nano)))
	shared, path := s.sharedPath(key), watchPrefix+"#"+key
	issued, err := s.renewWatchLink(ctx, shared, watchLink{watchedRoom: room, Revoked: revoked})
	if err != nil {
		return recording.WatchLink{}, err
	}
	return recording.WatchLink{
		URL: root + path, Path: path, Playlist: root + watchPrefix + shared + "/" + recording.WatchPlaylist, Issued: issued, Lasting: room.Lasting,
	}, nil
}

// RevokeWatchLink implements recording.WatchLinks.
func (s *Service) RevokeWatchLink(ctx context.Context, id bridge.RoomID) error {
	room, _, err := s.identifyRoom(ctx, id)
	if err != nil {
		return err
	}
	previous, err := s.env.Revocations.RevokedAt(ctx, room.issuer())
	if err != nil {
		return err
	}
	if !time.Now().After(previous) { // the revocation would change nothing
		return bridge.Errorf(bridge.Unavailable, "cannot revoke the link: this node's clock is behind the previous revocation; try again")
	}
	return s.env.Revocations.RevokeGrant(ctx, bridge.GrantID(room.issuer()))
}
