package guards

import (
	"crypto/rand"
	"log/slog"
	"net/http"
	"regexp"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
	lobby "dragoman/dialects/lobby/meeting"
)

// TestLobbyGuards tests every request of the lobby's meeting view under every rule.
func TestLobbyGuards(t *testing.T) {
	const own = "only affects the sender's peer connection"
	const role = "TestModeratorsOnly checks the role"
	const live = "TestGoingLiveNeedsProvenModerator checks the role"
	l := &dialectTable{name: lobby.Name, enter: lobbyEnter, react: lobbyReact, routes: lobbyRoutes(), idle: map[string]string{
		"join": "joins the room", "leave": "leaves the room", "ping": "keeps the connection", "unpublish": own, "candidate": own, "answer": own, "watch": own,
		"dialIn": "only reads; TestModeratorsOnly checks the role", "liftBans": "TestModeratorsOnly checks the role",
		"startCaptions": "see RequestCaptions in byServer", "stopAgents": role, "messageWaiting": "TestReachingPeople checks the role",
		"assign": "TestModeratorsOnly checks the role", "visit": "TestVisitingGroups checks it",
		"bans": role, "previewBan": role, "liftBan": role, "shareChat": role, "endSpeaking": role,
		"liveLink": live, "revokeLive": live, "goLive": live, "liveLayout": live, "stopWatchPage": live, "stopLive": live,
	}}
	compare(t, l.name, l.listedRequests(), lobby.Requests())
	common := commonRoutes(l)
	common[0].does = append(common[0].does, reads)
	for _, w := range append(common, l.routes...) {
		t.Run(w.request, func(t *testing.T) { testRow(t, l, w) })
	}
}

func (n *node) lobbyHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/lobby/meeting", lobby.New(lobby.Options{Policy: dialects.GuestPolicy{ByName: dialects.AnyRoom}, Env: dialects.Env{
		Host: n.rooms, Gate: gate{}, Dev: true, Store: n.db, Log: slog.New(slog.DiscardHandler), Recorder: n.recorder,
	}}))
	return mux
}

func lobbyEnter(p *person) {
	p.dial("/meeting", nil)
	p.vars["room"], p.vars["name"], p.vars["secret"], p.vars["visit"] = string(p.s.room), p.name, p.secret, rand.Text()
	if p.vars["key"] == "" || p.guest { // the page stores its key; "as a guest" stands for a private window
		p.vars["key"] = rand.Text()
	}
	p.vars["winnie"], p.vars["camera"] = p.s.winnie.id().String(), p.s.camera.String()
	if x, ok := p.s.findByName("Piet"); ok {
		p.vars["piet"] = x.ID.String()
	}
	p.send(`{"type":"join","room":"$room","name":"$name","password":"$secret","key":"$key","visit":"$visit"}`)
}

var lobbyOffer = regexp.MustCompile(`"type":"offer".*"peer":"([^"]+)","sdp":"([^"]+)"`)

func lobbyReact(_ *person, frame string) []string {
	m := lobbyOffer.FindStringSubmatch(frame)
	if m == nil {
		return nil
	}
	return []string{`{"type":"answer","peer":"` + m[1] + `","sdp":"` + answer(m[2]) + `"}`}
}

func lobbyRoutes() []route {
	row := func(kind, variant, fields string, does ...*action) route {
		return route{request: kind + variant, does: does, do: func(p *person) { p.send(`{"type":"` + kind + `"` + fields + `}`) }}
	}
	after := func(prepare func(*person), w route) route {
		w.prepare = prepare
		return w
	}
	const winnie, on, text = `,"target":"$winnie"`, `,"on":true`, `,"text":"` + actorText + `"`
	sdp := `,"sdp":"` + offer("sendonly") + `"`
	renameGuest := row("renameGuest", "", `,"target":"$piet","name":"`+actorText+`"`, renamesOther)
	renameGuest.peer = true // Winnie has an account
	return []route{
		row("publish", "", sdp+`,"audio":1`, speaks),
		row("publish", "  a camera", sdp+`,"video":1`, films),
		row("publish", "  a screen", sdp+`,"screen":true,"video":1`, shares),
		after(row("publish", "", sdp+`,"audio":2`).do, row("tracks", "", `,"audio":1`, unmutes)),
		row("resetDownlink", "", "", receives),
		row("say", "", text, says),
		row("say", "  privately", text+winnie, whispers),
		row("say", "  to a person", text+winnie+`,"toPerson":true`, whispers),
		row("hand", "", on, raisesHand),
		row("rename", "", `,"name":"`+actorText+`"`, renames),
		renameGuest,
		row("noChat", "", on, allowsChat),
		row("startPoll", "", text+`,"choices":["yes","no"],"seconds":600`, startsPoll),
		row("vote", "", `,"chosen":[1],"activity":`+activityID, votes),
		row("say", "  a vote", `,"text":"/vote 2"`, votes),
		row("stopPoll", "", `,"activity":`+activityID, stopsPoll),
		row("startTimer", "", `,"seconds":600`, startsTimer),
		row("stopTimer", "", `,"activity":`+activityID, stopsTimer),
		row("ready", "", on+`,"activity":`+activityID, getsReady),
		row("clearChat", "", "", clearsChat),
		row("consent", "", on, consents),
		row("admit", "", `,"target":"$knut"`, admits),
		row("kick", "", winnie, kicks),
		row("ban", "", winnie, kicks),
		row("mute", "", winnie, mutes),
		row("noMicrophones", "", on, disablesMicrophones),
		row("noMicrophones", "  off", "", enablesMicrophones),
		row("limitScreens", "", on, limitsScreens),
		row("limitScreens", "  off", "", freesScreens),
		after(func(p *person) { limitScreens(p.s) }, row("allowScreen", "", winnie+on, permits)),
		row("allowScreen", "  off", winnie, permits),
		row("stopCamera", "", winnie, stopsCamera),
		row("promote", "", winnie, setsRole),
		after(setWinniesRole(bridge.Moderator), row("demote", "", winnie, setsRole)),
		after(setWinniesRole(bridge.Listener), row("allowSpeaking", "", winnie, setsRole)),
		row("stopStream", "", `,"stream":"$camera"`, endsStream),
		row("lowerHand", "", winnie, lowersHands),
		row("lowerHands", "", "", lowersHands),
		row("lock", "", on, locks),
		row("waitingRoom", "", on, setsWaiting),
		row("waits", "", `,"waits":"everyone"`, setsWaiting),
		row("record", "", on, records),
		after(func(p *person) { p.s.startRecording("") }, row("record", "  off", "", stopsRecording)),
		row("openBreakouts", "", `,"groups":[{"name":"Red"}]`, opensGroups),
		row("broadcast", "", `,"text":"hurry"`, messagesGroups),
		row("closeBreakouts", "", "", closesGroups),
		row("end", "", "", endsRoom),
	}
}

func setWinniesRole(role bridge.Role) func(*person) {
	return func(p *person) { p.s.must(bridge.SetRole{Target: p.s.winnie.id(), Role: role}) }
}
