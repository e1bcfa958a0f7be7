package k3k

import (
	"cmp"
	"crypto/md5" // avatar services require MD5
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/dialects"
)

func (srv *server) credentials(r *request) bridge.Credentials {
	return bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r.Request)}
}

// probeCredentials checks a client's credentials in a running room. The probe is hidden, and leaves the node's load to the
// join: the client has not sent its name yet, without which a returning guest may not be recognized.
func (srv *server) probeCredentials(r *request, c ticketClaims) error {
	return bridge.ProbeJoin(r.ctx(), srv.env.Host, bridge.JoinRequest{
		Room: c.Room, User: c.User, Kind: bridge.Service, Dialect: Name,
		Remote: dialects.Remote(r.Request), Secret: bridge.Secret(c.Secret),
		Grant: srv.grantOf(r.ctx(), c), Key: bridge.Secret(c.Key),
	})
}

// probeJoin checks whether a running room would refuse a client.
func (srv *server) probeJoin(r *request, c ticketClaims) error {
	err := srv.probeCredentials(r, c)
	if errors.Is(err, gate.ErrRevoked) {
		return err
	}
	switch bridge.CodeOf(err) {
	case bridge.NotFound, bridge.RoomLocked, bridge.RoomFull, bridge.Forbidden: // Forbidden: the hidden participant would have to wait
		return nil // reported when the client joins
	case bridge.Banned:
		return &restError{http.StatusForbidden, "banned_from_room", "you have been banned from this room"}
	}
	return passwordError(err)
}

// verify handles POST invite/verify (PROTOCOL.md 4.5).
func (srv *server) verify(r *request) (reply, error) {
	q, err := decodeBody[struct {
		returnFields
		Code *persist.InviteCode `json:"invite_code"`
	}](r)
	if err == nil {
		err = required(q.Code != nil)
	}
	if err != nil {
		return reply{}, err
	}
	i, err := srv.checkInvite(r, *q.Code, q.returnFields, false)
	if err != nil {
		return reply{}, err
	}
	at, err := srv.findInvitedRoom(r.ctx(), i, RoomUUID(i.Room))
	if err != nil {
		return reply{}, err
	}
	secured := at.stored != nil && password(*at.stored) != nil
	if at.stored == nil {
		info, err := srv.env.Host.Lookup(r.ctx(), at.id)
		if err != nil {
			return reply{}, err
		}
		// A derived code is no invitation, so the guest must enter the operator's code as the password.
		secured = info.Invited || info.Secured[bridge.Speaker] && info.Secured[bridge.Listener]
	}
	return reply{body: struct {
		Room     string `json:"room_id"`
		Password bool   `json:"password_required"`
	}{RoomUUID(i.Room), secured}}, nil
}

// byName handles POST names, a Dragoman extension that returns the ID and the invite code of a named room. If
// Config.Create allows it, a missing room is created with the given password. An existing room keeps its password.
func (srv *server) byName(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Name     string           `json:"name"`
		Password optional[string] `json:"password"`
	}](r)
	secured := roomFields{Password: q.Password}
	if err == nil {
		err = secured.check()
	}
	if err != nil {
		return reply{}, err
	}
	room, err := srv.env.ParseName(r.ctx(), q.Name)
	if err != nil {
		return reply{}, err
	}
	if _, err = srv.env.Host.Lookup(r.ctx(), room); bridge.CodeOf(err) == bridge.NotFound && srv.cfg.Create {
		err = srv.createNamedRoom(r, room, q.Name, secured.password())
	} else if bridge.CodeOf(err) == bridge.NotFound {
		srv.env.LogRefusedJoin(dialects.Remote(r.Request), room, "there is no such room, and creating rooms is disabled (dialects.k3k.create)")
	}
	if err != nil {
		return reply{}, err
	}
	return reply{body: struct {
		Room   string `json:"room_id"`
		Invite string `json:"invite_code"`
	}{RoomUUID(room), InviteUUID(room)}}, nil
}

// createNamedRoom creates a guest's room, unless it exists.
func (srv *server) createNamedRoom(r *request, room bridge.RoomID, typed, password string) error {
	spec := srv.env.WithTypedName(srv.cfg.Room.namedSpec(), typed)
	spec.ID, spec.Secrets, spec.Creator = room, passwordSecrets(password), bridge.Creator{Remote: dialects.Remote(r.Request)}
	if err := srv.env.Host.Create(r.ctx(), spec); bridge.CodeOf(err) != bridge.Exists {
		return err
	}
	return nil
}

// namedSpec returns the settings of a room that a guest creates by name.
func (r Room) namedSpec() bridge.Spec {
	return bridge.Spec{EmptyTimeout: r.namedRoomTimeout(), Settings: bridge.Settings{
		Max: r.MaxMember, Limit: r.TimeLimit, MaxBitrate: r.MaxVideoBitrate * 1000, KeepChat: r.KeepChat, Consent: bridge.ConsentAsk,
	}}
}

// roomDoc is the REST resource of a room (PROTOCOL.md 4.5).
type roomDoc struct {
	ID          bridge.RoomID `json:"id"`
	CreatedBy   publicProfile `json:"created_by"`
	CreatedAt   stamp         `json:"created_at"`
	Password    *string       `json:"password"`
	WaitingRoom bool          `json:"waiting_room"`
}

func (srv *server) roomDoc(r *request, room persist.StoredRoom) (roomDoc, error) {
	creator, err := srv.profileOf(r.ctx(), room.Creator)
	return roomDoc{room.Spec.ID, creator, stamp(room.Created), password(room), room.Spec.WaitingRoom}, err
}

// loadRoom returns the stored room in the request's path. The user must be its creator or, if guest is set, an
// invitee.
func (srv *server) loadRoom(r *request, guest bool) (persist.StoredRoom, error) {
	room, _, err := srv.loadRoomAccess(r, guest)
	return room, err
}

// loadRoomAccess is loadRoom that also reports whether the user owns the room.
func (srv *server) loadRoomAccess(r *request, guest bool) (_ persist.StoredRoom, isOwner bool, _ error) {
	at, err := srv.findRoom(r.ctx(), r.PathValue("room"))
	if err != nil {
		return persist.StoredRoom{}, false, err
	}
	if at.stored == nil {
		return persist.StoredRoom{}, false, errDenied // a room that is not stored has no owner
	}
	access, err := srv.findAccess(r.ctx(), r.me, at.id)
	allowed := access.Owner || guest && access.Role != bridge.NoRole
	if err == nil && !allowed {
		err = errDenied
	}
	return *at.stored, access.Owner, err
}

// loadRoomData is loadRoom that also gives the creator the room of a cancelled meeting, whose data is still stored.
func (srv *server) loadRoomData(r *request, guest bool) (persist.StoredRoom, error) {
	room, err := srv.loadRoom(r, guest)
	if errors.Is(err, schedule.ErrCancelled) && room.Creator == r.me.ID {
		return room, nil
	}
	return room, err
}

func (srv *server) listRooms(r *request) (reply, error) {
	page, per, err := queryPage(r)
	if err != nil {
		return reply{}, err
	}
	rooms, n, err := srv.env.Schedule().Rooms().List(r.ctx(), r.me.ID, (page-1)*per, per)
	if err != nil {
		return reply{}, err
	}
	all := []roomDoc{}
	for _, room := range rooms {
		doc, err := srv.roomDoc(r, room)
		if err != nil {
			return reply{}, err
		}
		all = append(all, doc)
	}
	return reply{body: all, header: pageLinks(r, page, max(1, (n+per-1)/per))}, nil
}

// queryPage returns the page number and the page size that a request asks for.
func queryPage(r *request) (page, per int, err error) {
	if per, err = queryInt(r, "per_page", 30, 1, 100); err == nil {
		page, err = queryInt(r, "page", 1, 1, 1<<20)
	}
	return page, per, err
}

// pageLinks returns the Link header of a paginated response (RFC 8288).
func pageLinks(r *request, page, last int) http.Header {
	var links []string
	add := func(rel string, n int) {
		if n < 1 || n > last {
			return
		}
		links = append(links, link(r, "page", strconv.Itoa(n), rel))
	}
	add("first", 1)
	add("prev", page-1)
	add("next", page+1)
	add("last", last)
	return http.Header{"Link": {strings.Join(links, ", ")}}
}

// link returns a link to the requested URL with one query parameter replaced.
func link(r *request, key, value, rel string) string {
	u := *r.URL
	q := u.Query()
	q.Set(key, value)
	u.RawQuery = q.Encode()
	u.Path = strings.TrimSuffix(dialects.Base(r.Request), "/") + u.Path
	return "<" + u.RequestURI() + `>; rel="` + rel + `"`
}

// queryInt parses an integer query parameter between least and most. It returns usual if the parameter is absent.
func queryInt(r *request, key string, usual, least, most int) (int, error) {
	text := r.URL.Query().Get(key)
	if text == "" {
		return usual, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, &invalidField{key, "out_of_range", "the number is out of range"}
	}
	return n, nil
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// roomFields are the fields of a request that creates or changes a room.
type roomFields struct {
	Password    optional[string] `json:"password"`
	WaitingRoom *bool            `json:"waiting_room"`
	Encrypted   bool             `json:"e2e_encryption"`
}

// checkEncryption refuses end-to-end encryption, which a frontend 2.x would promise its user. Other sites ignore the field.
func (srv *server) checkEncryption(f roomFields) error {
	if f.Encrypted && srv.cfg.frontend().mayHave(sinceLiveKit) {
		return &invalidField{"e2e_encryption", "invalid_value", "end-to-end encryption is not supported"}
	}
	return nil
}

// check checks the length of the password.
func (f roomFields) check() error {
	if p := f.Password.v; p != nil && (*p == "" || len(*p) > longestTitle) {
		return &invalidField{"password", "invalid_length", "the password is too short or too long"}
	}
	return nil
}

func (f roomFields) password() string {
	if f.Password.v == nil {
		return ""
	}
	return *f.Password.v
}

func (f roomFields) waits() bool { return f.WaitingRoom != nil && *f.WaitingRoom }

// apply copies the fields that are present to a room.
func (f roomFields) apply(room *persist.StoredRoom) {
	if f.Password.set {
		setPassword(room, f.password())
	}
	if f.WaitingRoom != nil {
		room.Spec.WaitingRoom = *f.WaitingRoom
	}
	room.Updated = time.Now()
}

func (srv *server) createRoom(r *request) (reply, error) {
	q, err := decodeBody[struct {
		roomFields
		EnableSIP bool `json:"enable_sip"`
	}](r)
	if err == nil {
		err = cmp.Or(q.check(), srv.checkEncryption(q.roomFields))
	}
	if err != nil {
		return reply{}, err
	}
	room := srv.newRoom(r.me.ID, "", q.password(), q.waits())
	if err := srv.env.Schedule().CreateRoom(r.ctx(), srv.actor(r), room, q.EnableSIP); err != nil {
		return reply{}, err
	}
	doc, err := srv.roomDoc(r, room)
	return reply{body: doc}, err
}

func (srv *server) getRoom(r *request) (reply, error) {
	room, err := srv.loadRoom(r, true)
	if err != nil {
		return reply{}, err
	}
	doc, err := srv.roomDoc(r, room)
	return reply{body: doc}, err
}

func (srv *server) changeRoom(r *request) (reply, error) {
	q, err := decodeBody[roomFields](r)
	if err == nil {
		err = cmp.Or(q.check(), srv.checkEncryption(q))
	}
	if err != nil {
		return reply{}, err
	}
	room, err := srv.loadRoom(r, false)
	if err != nil {
		return reply{}, err
	}
	actor := srv.actor(r)
	actor.SetsSecrets = q.Password.set
	room, err = srv.env.Schedule().ChangeRoom(r.ctx(), actor, room.Spec.ID, func(room *persist.StoredRoom) error {
		q.apply(room)
		return nil
	})
	if err != nil {
		return reply{}, err
	}
	doc, err := srv.roomDoc(r, room)
	return reply{body: doc}, err
}

func (srv *server) deleteRoom(r *request) (reply, error) {
	room, err := srv.loadRoomData(r, false)
	if err == nil {
		err = srv.env.Schedule().DeleteRoom(r.ctx(), srv.actor(r), room.Spec.ID)
	}
	return noContent(), err
}

// avatar returns the avatar URL for a mail address.
func (c Config) avatar(mail string) string {
	if c.AvatarPrefix == "" {
		return ""
	}
	sum := md5.Sum([]byte(strings.ToLower(strings.TrimSpace(mail))))
	return c.AvatarPrefix + hex.EncodeToString(sum[:])
}
