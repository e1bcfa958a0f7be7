package roomids

// listers maps each function that reads a list of rooms to its column, or to the reason why it needs none.
var listers = map[string]string{
	"dialects/ahoy.findByTitle":         "Ahoy's title",
	"dialects/asn.list":                 "asn's meetings",
	"dialects/k3k.listMeetings":         "k3k's lists",
	"dialects/k3k.listRooms":            "k3k's lists",
	"dialects/livekit.ListRooms":        "LiveKit's rooms",
	"dialects/lobby.server":             "the lobby's list",
	"dialects/lobby/home.listMeetings":  "the home page",
	"dialects/lobby/home.listRooms":     "the home page",
	"dialects/nkmedia.listConfs":        "NkMEDIA's conferences",
	"dialects/nkmedia.listSessions":     "NkMEDIA's sessions",
	"dialects/nkmedia.listVisibleRooms": "NkMEDIA's sessions",
	"dialects/nkmedia.searchAllRooms":   "NkMEDIA's sessions",
	"dialects/nkmedia.watchAll":         "NkMEDIA's conference events",
	"dialects/spreed.serveStats":        "Spreed's statistics",
	"bridge/schedule.ListUpcoming":      "the home page",

	"bridge/schedule.checkRoomLimits":       "(only counts)",
	"bridge/schedule.countUpcoming":         "(only counts)",
	"bridge/schedule/mailed.visitMatching":  "(returns nothing to a client)",
	"dialects.ListForClients":               "(its callers have columns)",
	"dialects.load":                         "(fills the cache)",
	"dialects/admin.findUser":               "(needs an admin key)",
	"dialects/admin.surveyHost":             "(needs an admin key)",
	"dialects/k3k.findNamedRoom":            "(needs a code that is derived from the ID)",
	"dialects/lobby/meeting.FindInvite":     "(needs a code that is derived from the ID)",
	"dialects/livekit/agents.scanMeetings":  "(serves workers, which have an API key)",
	"dialects/livekit/agents.searchOrphans": "(serves workers, which have an API key)",
}

// creators maps each function that builds a room's spec to its first row, or to the reason why it needs none.
var creators = map[string]string{
	"bridge/schedule.NewRoom":                "lobby meeting",
	"config.Spec":                            "configuration",
	"dialects/admin.spec":                    "admin API",
	"dialects/ahoy.spec":                     "Ahoy, chosen",
	"dialects/asn.adhocSpec":                 "asn, ad hoc and chosen",
	"dialects/asn.schedule":                  "asn, scheduled",
	"dialects/k3k.namedSpec":                 "k3k guest",
	"dialects/livekit/internal/api.RoomSpec": "LiveKit token",
	"dialects/nkmedia.createRoom":            "NkMEDIA, chosen",
	"dialects/spreed.Policy":                 "lobby guest, chosen",
	"dialects/spreed.newSpec":                "Spreed, chosen",
	"dialects/spreed.restrictRoom":           "Spreed, global",

	"dialects/admin.keepRoom":            "(stores a running room of the admin API)",
	"dialects/admin.Beat":                "(an unlisted room without clients)",
	"dialects/lobby/meeting.setWaiting":  "(changes a room)",
	"dialects/nkmedia.createPrivateRoom": "(an unlisted room of one session)",
	"dialects/sip.answerCall":            "(an unlisted room for the prompts)",
	"dialects/whip.admit":                "(only in development mode)",
}
