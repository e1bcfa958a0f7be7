package nkmedia

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// Allowed values of fields (PROTOCOL.md 6.1, 8.2).
var (
	audioCodecs = []string{"opus", "isac32", "isac16", "pcmu", "pcma"}
	videoCodecs = []string{"vp8", "vp9", "h264"}
	backends    = []string{janus, "nkmedia_kms", freeSWITCH}
)

const (
	janus      = "nkmedia_janus"
	freeSWITCH = "nkmedia_fs"
	sfu        = "sfu"
)

// defaultBackend returns the backend of a conference class or session type.
func defaultBackend(class string) string {
	if class == mcu || class == park {
		return freeSWITCH
	}
	return janus
}

// codecNames maps the supported codecs to their names in the room model.
var codecNames = map[string]string{
	"opus": "opus", "pcmu": "PCMU", "pcma": "PCMA", "vp8": "VP8", "vp9": "VP9", "h264": "H264",
}

// Room attributes that hold the settings of a conference.
const (
	attrClass   = Name + "/class" // absent for sfu
	attrBackend = Name + "/backend"
	attrAudio   = Name + "/audio_codec"
	attrVideo   = Name + "/video_codec"
)

// conference holds the settings of a conference.
type conference struct {
	class                 string
	backend, audio, video string
	bitrate               int
	foreign               bool // another dialect has created the room, so its codecs are only defaults
}

// confOf returns a room's conference settings. Rooms of other dialects have the default codecs.
func confOf(i bridge.Info) conference {
	return conference{
		class: cmp.Or(i.Attrs[attrClass], sfu), backend: cmp.Or(i.Attrs[attrBackend], janus), audio: cmp.Or(i.Attrs[attrAudio], "opus"),
		video: cmp.Or(i.Attrs[attrVideo], "vp8"), bitrate: i.MaxBitrate, foreign: i.Attrs[attrVideo] == "",
	}
}

// created returns the body of the "created" event.
func (c conference) created() object {
	return object{"class": c.class, "backend": c.backend, "audio_codec": c.audio, "video_codec": c.video, "bitrate": c.bitrate}
}

// codecs returns the only codecs that NkMEDIA publishers may negotiate, or nil for all.
func (c conference) codecs() []string {
	if c.foreign {
		return nil
	}
	return []string{codecNames[c.audio], codecNames[c.video]}
}

// attrs returns the room attributes of the conference. All dialects prefer Opus and VP8 anyway, so only other
// codecs are listed for them.
func (c conference) attrs() map[string]string {
	attrs := map[string]string{attrBackend: c.backend, attrAudio: c.audio, attrVideo: c.video}
	if c.class == mcu {
		attrs[attrClass] = mcu
	}
	if other := slices.DeleteFunc(c.codecs(), func(name string) bool { return name == "opus" || name == "VP8" }); len(other) > 0 {
		attrs[bridge.AttrCodecs] = strings.Join(other, ",")
	}
	return attrs
}

// confOptions returns the fields that configure a conference. In session/create their names have a prefix.
func confOptions(prefix string) []field {
	return []field{
		{name: prefix + "audio_codec", kind: isWord, words: audioCodecs},
		{name: prefix + "video_codec", kind: isWord, words: videoCodecs},
		{name: prefix + "bitrate", kind: isNumber},
	}
}

// confCommands returns the commands of media/conf (PROTOCOL.md 6).
func confCommands() map[string]command {
	id := []field{{name: "conf_id", must: true, max: maxID}, {name: "password", max: maxID}}
	create := append([]field{
		{name: "class", must: true, kind: isWord, words: []string{sfu, mcu}},
		{name: "conf_id", max: maxID},
		{name: "backend", kind: isWord, words: backends},
	}, confOptions("")...)
	return map[string]command{
		"media/conf/create":      {create, (*connHandler).createConf},
		"media/conf/destroy":     {id, (*connHandler).destroyConf},
		"media/conf/get_list":    {[]field{{name: "service"}}, (*connHandler).listConfs},
		"media/conf/get_info":    {id, (*connHandler).confInfo},
		"media/conf/get_status":  {id, (*connHandler).confStatus},
		"media/conf/msglog_send": {slices.Concat(id, []field{{name: "msg", must: true, kind: isObject}}), (*connHandler).sendToLog},
		"media/conf/msglog_get":  {id, (*connHandler).messageLog},
	}
}

// findRoom returns the room ID for a request's conf_id.
func (h *connHandler) findRoom(ctx context.Context, q *request) (bridge.RoomID, error) {
	room, err := bridge.Normalize(q.values.text("conf_id"))
	if err != nil {
		return "", refuse(syntaxError, "conf_id")
	}
	return h.resolveName(ctx, room)
}

// resolveName is dialects.Env.ResolveName, except for an application, which generates its IDs.
func (h *connHandler) resolveName(ctx context.Context, typed bridge.RoomID) (bridge.RoomID, error) {
	if h.controls {
		return typed, nil
	}
	return h.server.env.ResolveName(ctx, typed)
}

// createConf handles conf/create (PROTOCOL.md 6.1).
func (h *connHandler) createConf(ctx context.Context, q *request) (any, error) {
	room := bridge.RoomID("conf-" + newID())
	if q.values.has("conf_id") {
		var err error
		if room, err = h.findRoom(ctx, q); err != nil {
			return nil, err
		}
	}
	if err := h.createRoom(ctx, room, q.values, ""); err != nil {
		return nil, err
	}
	q.after(func(ctx context.Context) error { return h.announceConf(ctx, room, q.values, "") })
	return q.addConfID(string(room), object{}), nil
}

// conference returns the settings that a command requests, with defaults.
func (h *connHandler) conference(v values, prefix string) conference {
	class := sfu
	if v.text("class") == mcu || v.text("type") == mcu {
		class = mcu
	}
	return conference{
		class: class, backend: cmp.Or(v.text("backend"), defaultBackend(class)), audio: cmp.Or(v.text(prefix+"audio_codec"), "opus"),
		video: cmp.Or(v.text(prefix+"video_codec"), "vp8"), bitrate: cmp.Or(v.number(prefix+"bitrate"), h.server.cfg.Room.MaxBitrate),
	}
}

// createRoom creates the room of a conference. It returns Exists if the room already exists.
func (h *connHandler) createRoom(ctx context.Context, room bridge.RoomID, v values, prefix string) error {
	if most := h.server.cfg.Limits.Conferences; !h.allowPerMinute(&h.made, most) {
		return h.limitExceeded("conferences", most)
	}
	c := h.conference(v, prefix)
	if c.backend == freeSWITCH && c.class != mcu {
		return refuseOption("backend " + freeSWITCH + " and class " + c.class)
	}
	if codecNames[c.audio] == "" {
		return refuseOption(prefix + "audio_codec " + c.audio)
	}
	idle, creator := h.server.cfg.Room.Idle, bridge.Creator{User: h.grant.User, Remote: h.conn.Remote}
	if h.controls {
		creator = bridge.Creator{} // exempt from the quota: an application creates rooms for many users
	}
	err := h.server.env.Host.Create(ctx, bridge.Spec{
		ID: room, NeverJoined: idle, EmptyTimeout: idle, Creator: creator, Users: !h.server.cfg.Room.Open && !h.server.env.Dev,
		Attrs:    c.attrs(),
		Settings: bridge.Settings{MaxBitrate: c.bitrate, KeepChat: h.server.cfg.Room.KeepLog},
	}.WithName(bridge.ListedName)) // get_list shows generated IDs too (PROTOCOL.md 6.3)
	h.server.rooms.Renew()
	return remapError(err, map[bridge.Code]int{bridge.Unavailable: noMediaServer})
}

// announceConf notifies all connections of a new conference and its settings.
func (h *connHandler) announceConf(ctx context.Context, room bridge.RoomID, v values, prefix string) error {
	body, err := rawOf(h.conference(v, prefix).created())
	if err != nil {
		return err
	}
	return send(ctx, h.mailbox, bridge.ParticipantID{}, topicCreated, confNotice{room, body})
}

// destroyConf handles conf/destroy. The room's permissions apply (PROTOCOL.md 10.8).
func (h *connHandler) destroyConf(ctx context.Context, q *request) (any, error) {
	room, err := h.requestedRoom(ctx, q)
	if err != nil {
		return nil, err
	}
	if h.grant.Role != bridge.NoRole && h.grant.Role < bridge.Moderator {
		return nil, refuse(unauthorized)
	}
	q.after(func(ctx context.Context) error {
		body, err := rawOf(reason(apiStop))
		if err != nil {
			return err
		}
		return send(ctx, h.mailbox, bridge.ParticipantID{}, topicGone, confNotice{room, body})
	})
	destroy := func(x *bridge.Session) error {
		if !x.At.Self.Can.Has(bridge.Managing) {
			return refuse(unauthorized)
		}
		end := bridge.PutDoc{Key: docEnd, Value: []byte(h.api), IfVersion: bridge.AnyVersion}
		if err := x.Do(ctx, end); err != nil {
			return err
		}
		defer h.server.rooms.Renew()
		return x.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd})
	}
	if ms := h.membershipIn(room); ms != nil && ms.isMoved() { // a hidden participant would close only the breakout group
		return nil, ms.session.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd})
	}
	return nil, h.withHiddenJoin(ctx, room, destroy)
}

// requestedRoom returns the room that a request names, and caches the room's password if the request has one.
func (h *connHandler) requestedRoom(ctx context.Context, q *request) (bridge.RoomID, error) {
	room, err := h.findRoom(ctx, q)
	if err == nil && q.values.has("password") {
		h.cachePassword(room, q.values.text("password"))
	}
	return room, err
}

// maxSecrets is the maximum number of room passwords that a connection caches.
const maxSecrets = 4096

func (h *connHandler) cachePassword(room bridge.RoomID, secret string) {
	if len(h.secrets) >= maxSecrets {
		clear(h.secrets)
	}
	h.secrets[room] = bridge.Secret(secret)
}

// recordWrongPassword evicts the cached password if err is WrongSecret. It returns err.
func (h *connHandler) recordWrongPassword(room bridge.RoomID, err error) error {
	if bridge.CodeOf(err) == bridge.WrongSecret {
		delete(h.secrets, room)
	}
	return err
}

// listConfs handles conf/get_list.
func (h *connHandler) listConfs(ctx context.Context, q *request) (any, error) {
	infos, err := h.server.rooms.ListForClients(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]object, 0, len(infos))
	for _, i := range infos {
		all = append(all, q.addConfID(string(i.ID), object{"class": confOf(i).class}))
	}
	return all, nil
}

// confInfo handles conf/get_info, and room/info of other protocol versions (PROTOCOL.md 14).
func (h *connHandler) confInfo(ctx context.Context, q *request) (any, error) {
	room, err := h.requestedRoom(ctx, q)
	if err != nil {
		return nil, err
	}
	var data object
	err = h.withHiddenJoin(ctx, room, func(x *bridge.Session) error {
		data = confOf(x.At.Room).created()
		members, publishers, listeners := map[string]memberDoc{}, object{}, object{}
		listed := h.listMembers(room, listEntries(x.At))
		for _, m := range listed {
			h.cacheRoom(m.id, room)
			members[m.id] = m.doc()
			if m.role == publisher {
				publishers[m.id] = object{"user": m.user}
			} else {
				listeners[m.id] = object{"user": m.user, "peer": m.peer}
			}
		}
		data["members"] = members
		if q.room {
			q.addConfID(string(room), data)
			data["publishers"], data["listeners"] = publishers, listeners
		}
		return h.replaceUnwatched(room, listed)
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// confStatus handles conf/get_status. The status is empty, as in the original (PROTOCOL.md 14).
func (h *connHandler) confStatus(ctx context.Context, q *request) (any, error) {
	room, err := h.requestedRoom(ctx, q)
	if err != nil {
		return nil, err
	}
	return object{}, h.withHiddenJoin(ctx, room, func(*bridge.Session) error { return nil })
}

// joinHidden joins a room as a hidden participant whose events go to p. If p is nil, the caller must leave
// immediately. The participant has the user's own access and permissions, so it reveals nothing that a password, a
// ban or a waiting room protects.
func (h *connHandler) joinHidden(ctx context.Context, room bridge.RoomID, p eventHandler) (*bridge.Session, error) {
	if p != nil && h.isBarred(ctx, room) {
		return nil, refuse(unauthorized)
	}
	ms := h.membershipIn(room)
	req := bridge.JoinRequest{
		Room: h.actualRoom(room), Kind: bridge.Service, User: h.grant.User, Name: h.user, Secret: h.secrets[room], Dialect: Name, Remote: h.conn.Remote,
	}
	if ms != nil { // an explicit role bypasses all admission checks, so only a client in the room gets one
		req.Grant.Role, req.Grant.Add, req.Grant.Without = ms.self.Role, ms.self.Can, ^ms.self.Can
	}
	var x *bridge.Session
	var err error
	if p != nil {
		x, err = h.join(ctx, req, p)
	} else {
		x, err = h.server.env.Host.Join(ctx, req)
	}
	if err != nil {
		h.conn.Env.LogRefusedJoin(h.conn.Remote, room, bridge.MessageOf(err))
	} else if req.Room != room {
		x.At.Room.ID, x.At.Room.Title, x.At.Room.Created = room, ms.session.At.Room.Title, ms.session.At.Room.Created
	}
	return x, h.recordWrongPassword(room, err)
}

// withHiddenJoin calls f with a temporary hidden participant in a room.
func (h *connHandler) withHiddenJoin(ctx context.Context, room bridge.RoomID, f func(*bridge.Session) error) error {
	x, err := h.joinHidden(ctx, room, nil)
	if err != nil {
		return err
	}
	defer func() { _ = x.Leave(ctx, bridge.ByWish) }() // a hidden participant leaves without an event
	return f(x)
}
