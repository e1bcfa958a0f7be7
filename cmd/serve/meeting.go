package serve

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
	ahoydialect "dragoman/dialects/ahoy"
	"dragoman/dialects/asn"
	"dragoman/dialects/k3k"
	"dragoman/dialects/lobby"
	"dragoman/dialects/lobby/home"
	"dragoman/dialects/lobby/meeting"
	"dragoman/dialects/spreed"
)

// meetingServers returns lobby.Config.Meeting.
func (set *dialectSet) meetingServers(shared dialects.Env, hosts *home.Server) func(dialect string) lobby.Meeting {
	env := set.completeEnv(shared)
	env.Outside, env.Log, env.Counts = set.publicEndpoints(enabledDialect{}), shared.Log.With("dialect", meeting.Name), &set.lobbyCounts
	return func(dialect string) lobby.Meeting {
		return meeting.New(meeting.Options{Env: env, Policy: set.guestPolicy(env, dialect), Account: hosts.Identify})
	}
}

// guestPolicy gives the lobby's guests the rights that they have through the enabled dialects, or through only one if
// that is named. NkMEDIA and LiveKit have no guests.
func (set *dialectSet) guestPolicy(env dialects.Env, only string) (p meeting.Policy) {
	read := func(name string, section any) bool {
		enabled := slices.ContainsFunc(set.enabled, func(d enabledDialect) bool { return d.settings.Name == name })
		return enabled && cmp.Or(only, name) == name && set.cfg.Section(name)(section) == nil // mounting the dialect reports an error
	}
	if read(asn.Name, new(asn.DefaultConfig())) {
		p.ByName = func(ctx context.Context, room bridge.Info, hasPassword bool) (bridge.Role, error) {
			return asn.AdmitGuest(ctx, env, room, hasPassword)
		}
	}
	allow := func(create bool, spec bridge.Spec) { // the settings of a later dialect take precedence
		if p.ByName = meeting.AnyRoom; create {
			p.Create = &spec
		}
	}
	if c := spreed.DefaultConfig(); read(spreed.Name, &c) && len(c.Codes) == 0 && (!c.Users.Enabled || !c.Users.AuthorizeRoomJoin) {
		allow(c.Create && (!c.Users.Enabled || !c.Users.AuthorizeRoomCreation), bridge.Spec{})
	}
	if c := ahoydialect.DefaultConfig(); read(ahoydialect.Name, &c) {
		allow(c.Create, c.RoomSpec())
	}
	if c := k3k.DefaultConfig(); read(k3k.Name, &c) {
		allow(c.Create, c.Room.NamedSpec())
		p.NameCode, p.AnyGroup = k3k.InviteUUID, true
	}
	return p
}
