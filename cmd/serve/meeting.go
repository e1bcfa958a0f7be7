package serve

import (
	"dragoman/bridge/usage"
	"dragoman/dialects"
	"dragoman/dialects/lobby/home"
	"dragoman/dialects/lobby/meeting"
	"dragoman/dialects/transcript/tap"
)

// meetingServers returns lobby.Config.Meeting.
func (set *dialectSet) meetingServers(shared dialects.Env, hosts *home.Server, taps *tap.Hub, clients *usage.Counter) func(dialect string) *meeting.Server {
	env := set.completeEnv(shared)
	env.Outside, env.Log, env.Counts = set.publicEndpoints(enabledDialect{}), shared.Log.With("dialect", meeting.Name), &set.lobbyCounts
	env.Observer = taps.Observer(meeting.Name)
	return func(dialect string) *meeting.Server {
		return meeting.New(meeting.Options{
			Env: env, Policy: set.guestPolicy(dialect), OnRefusal: taps.Failed, OnJoin: set.countLobbyJoins(clients, dialect),
			Account: hosts.Identify, SignIn: hosts.FindSignIn, FixedName: hosts.FindFixedName,
		})
	}
}
