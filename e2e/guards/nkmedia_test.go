package guards

import (
	"regexp"
	"strings"

	"dragoman/bridge"
)

func nkmediaTable() *dialectTable {
	return &dialectTable{
		name: "nkmedia", pullsState: true, enter: nkEnter, react: nkReact, routes: append(nkRooms(), nkSessions()...),
		create: nkCreate, resources: nkResources(), useInternalRooms: func(p *person) {
			nkDo("core/event/subscribe", `"class":"media","subclass":"session"`)(p)
			nkDo("media/session/create", `"type":"echo","offer":{"sdp":"`+offer("sendrecv")+`"}`)(p)
		},
		idle: map[string]string{
			"core/user/login":              "logs in",
			"core/event/unsubscribe":       "only affects the sender's event subscriptions",
			"core/event/get_subscriptions": "only affects the sender's event subscriptions",
			"core/core/event":              "only gets a response",
			"core/session/log":             "goes to the log of the server",
			"media/session/conf_action":    "changes nothing",
			"media/conf/get_status":        "returns an empty status",
			"media/conf/create":            "creates a new room",
		},
	}
}

// nkDo sends a command.
func nkDo(path, fields string) func(*person) {
	part := strings.Split(path, "/")
	return func(p *person) {
		p.send(`{"class":"` + part[0] + `","subclass":"` + part[1] + `","cmd":"` + part[2] + `","tid":2,"data":{` + fields + `}}`)
	}
}

func nkLogin(p *person) {
	p.dial("/", nil)
	p.vars["name"] = p.name
	nkDo("core/user/login", `"user":"$name","pass":"`+clientPassword+`"`)(p)
	p.capture("api", `"session_id":"([^"]+)"`)
}

// nkEnter logs in and subscribes to Winnie, because a client without a session is not in any room.
func nkEnter(p *person) {
	nkLogin(p)
	p.vars["room"], p.vars["secret"], p.vars["camera"] = string(p.s.room), p.secret, "session-"+p.s.camera.String()
	nkDo("media/session/create", `"type":"listen","conf_id":"$room","publisher_id":"$camera","password":"$secret"`)(p)
	nkAnswer(p)
}

// nkAnswer answers the last offer.
func nkAnswer(p *person) {
	if !p.capture("own", `"session_id":"([^"]+)".*"offer"`) && !p.capture("own", `"offer".*"session_id":"([^"]+)"`) {
		return
	}
	p.capture("offer", `"sdp":"([^"]+)"`)
	p.vars["answer"] = answer(p.vars["offer"])
	nkDo("media/session/set_answer", `"session_id":"$own","answer":{"sdp":"$answer"}`)(p)
}

var nkDemand = regexp.MustCompile(`^\{"class":"core","cmd":"\w+".*"tid":(\d+)\}$`)

func nkReact(_ *person, frame string) []string {
	if m := nkDemand.FindStringSubmatch(frame); m != nil {
		return []string{`{"result":"ok","tid":` + m[1] + `}`}
	}
	return nil
}

const nkPublish = `"type":"publish","conf_id":"$room","password":"$secret","wait_reply":true,"offer":{"sdp":"`

func nkRooms() []route {
	const conf = `"conf_id":"$room","password":"$secret"`
	return []route{
		{request: "core/event/subscribe", follows: true, does: []*action{hears}, do: nkDo("core/event/subscribe", `"class":"media","subclass":"conf","obj_id":"$room"`)},
		{request: "media/conf/destroy", needsModeratorPassword: true, does: []*action{endsRoom}, do: nkDo("media/conf/destroy", conf)},
		{request: "media/conf/get_list", does: []*action{finds}, do: nkDo("media/conf/get_list", "")},
		{request: "media/conf/get_info", shows: true, does: []*action{meets}, do: nkDo("media/conf/get_info", conf)},
		{request: "media/conf/msglog_send", shows: true, does: []*action{says}, do: nkDo("media/conf/msglog_send", conf+`,"msg":{"type":"text","text":"`+actorText+`"}`)},
		{request: "media/conf/msglog_send  with consent", does: []*action{consents}, do: nkDo("media/conf/msglog_send", conf+`,"msg":{"text":"/consent yes"}`)},
		{request: "media/conf/msglog_get", shows: true, does: []*action{reads}, do: nkDo("media/conf/msglog_get", conf)},
		{request: "media/session/create", joins: true, does: []*action{speaks, films}, do: nkDo("media/session/create", nkPublish+offer("sendrecv")+`"}`)},
		{
			request: "media/session/create  of an mcu", joins: true, does: []*action{speaks, films, receives},
			do: nkDo("media/session/create", strings.Replace(nkPublish, "publish", "mcu", 1)+offer("sendrecv")+`"}`),
		},
		{
			request: "media/session/set_type  to an mcu", joins: true, does: []*action{speaks, films, receives}, do: func(p *person) {
				id := `"session_id":"` + bridge.NewUUID().String() + `",`
				nkDo("media/session/create", id+`"type":"park","offer":{"sdp":"`+offer("sendrecv")+`"}`)(p)
				nkDo("media/session/set_type", id+`"type":"mcu",`+conf)(p)
			},
		},
		{request: "media/session/create  to listen", joins: true, does: []*action{receives}, do: func(p *person) {
			nkDo("media/session/create", `"type":"listen","conf_id":"$room","publisher_id":"$camera","password":"$secret"`)(p)
			nkAnswer(p)
		}},
		{
			request: "media/session/update_media", does: []*action{unmutes}, do: nkDo("media/session/update_media", `"session_id":"$mine","mute_audio":false`),
			prepare: func(p *person) {
				nkDo("media/session/create", nkPublish+offer("sendrecv")+`"},"mute_audio":true`)(p)
				p.capture("mine", `"session_id":"([^"]+)"`)
			},
		},
		{request: "media/session/update_media  of another dialect", does: []*action{mutes}, do: nkDo("media/session/update_media", `"session_id":"$camera","mute_audio":true`)},
		{request: "media/session/recorder_action", does: []*action{records}, do: nkDo("media/session/recorder_action", `"session_id":"$camera","action":"start"`)},
		{
			request: "media/session/recorder_action  to stop", does: []*action{stopsRecording},
			prepare: func(p *person) { p.s.startRecording("nkmedia/session-" + p.s.camera.String()) },
			do:      nkDo("media/session/recorder_action", `"session_id":"$camera","action":"stop"`),
		},
		{request: "media/session/destroy  of another dialect", does: []*action{endsStream}, do: nkDo("media/session/destroy", `"session_id":"$camera"`)},
		{request: "media/session/get_info  of another dialect", shows: true, does: []*action{meets}, do: nkDo("media/session/get_info", `"session_id":"$camera"`)},
	}
}

// peerICEPassword is in Piet's SDP, which only Piet and the server may know.
const peerICEPassword = "piets-own-secret"

// Actions on the sessions of other NkMEDIA clients.
var (
	learnsICE = &action{name: "reads another's SDP", done: func(s *fixture) bool { return s.actor.learned(peerICEPassword) }}
	diverts   = &action{name: "adds a candidate to another's connection", done: func(s *fixture) bool {
		for _, p := range s.node.media.Peers() {
			for _, c := range p.Candidates() {
				if p.Config.Room == s.room && strings.Contains(c.Text, "203.0.113.7") {
					return true
				}
			}
		}
		return false
	}}
	listsSession = &action{name: "learns the id of another's session", done: func(s *fixture) bool { return s.actor.learned(s.peer.vars["piet"]) }}
	hearsSession = &action{name: "receives events of another's sessions", done: func(s *fixture) bool {
		nkStartPublishing(s.peer, "false")
		return s.actor.learned(s.peer.vars["piet"])
	}}
	mutesPeer   = &action{name: "mutes another", needs: bridge.MutingOthers, done: func(s *fixture) bool { return !s.peerLive() }}
	unmutesPeer = &action{name: "unmutes another", done: (*fixture).peerLive}
	endsPeer    = &action{name: "ends another's stream", needs: bridge.MutingOthers, done: func(s *fixture) bool { return !s.peerLive() }}
)

// peerLive reports whether Piet's audio is live.
func (s *fixture) peerLive() bool {
	piet, _ := s.findByName("Piet")
	for _, p := range s.snapshot().Publications {
		if p.Owner == piet.ID && p.Audio == bridge.Live {
			return true
		}
	}
	return false
}

// nkStartPublishing makes a client publish.
func nkStartPublishing(p *person, muted string) {
	sdp := strings.ReplaceAll(offer("sendrecv"), "nobodynobodynobodynobody", peerICEPassword)
	nkDo("media/session/create", nkPublish+sdp+`"},"mute_audio":`+muted)(p)
	p.capture("piet", `"session_id":"([^"]+)"`)
}

func nkSessions() []route {
	begin := func(muted string) func(*person) {
		return func(p *person) {
			nkStartPublishing(p.s.peer, muted)
			p.vars["piet"] = p.s.peer.vars["piet"]
		}
	}
	to := func(cmd string, d *action, muted, fields string) route {
		return route{
			request: "media/session/" + cmd, does: []*action{d}, peer: true, extraPermissions: bridge.Managing, prepare: begin(muted),
			do: nkDo("media/session/"+cmd, `"session_id":"$piet"`+fields),
		}
	}
	never := func(w route) route { w.never = true; return w } // the SDP would let a client hijack the peer connection
	destroy, mute, unmute, info := to("destroy", endsPeer, "false", ""), to("update_media", mutesPeer, "false", `,"mute_audio":true`),
		to("update_media", unmutesPeer, "true", `,"mute_audio":false`), to("get_info", learnsICE, "false", "")
	mute.request += "  mutes another"
	unmute.request += "  unmutes another"
	return []route{
		destroy, mute, never(unmute), never(info),
		never(to("get_offer", learnsICE, "false", "")), never(to("get_answer", learnsICE, "false", "")),
		never(to("set_candidate", diverts, "false", `,"sdpMLineIndex":0,"candidate":"candidate:1 1 udp 1 203.0.113.7 9 typ host"`)),
		never(to("set_candidate_end", diverts, "false", "")), never(to("set_answer", diverts, "false", `,"answer":{"sdp":"v=0"}`)),
		to("update", mutesPeer, "false", `,"update_type":"media","use_audio":false`), never(to("get_status", learnsICE, "false", "")),
		never(to("set_type", endsPeer, "false", `,"type":"listen","publisher_id":"$camera"`)),
		{
			request: "media/session/create  as another", does: []*action{endsPeer}, peer: true, never: true, prepare: begin("false"),
			do: nkDo("media/session/create", nkPublish+offer("sendrecv")+`"},"session_id":"$piet"`),
		},
		{request: "media/session/get_list", does: []*action{listsSession}, peer: true, shows: true, prepare: begin("false"), do: nkDo("media/session/get_list", "")},
		{
			request: "core/event/subscribe  to sessions", follows: true, does: []*action{hearsSession}, peer: true,
			do: nkDo("core/event/subscribe", `"class":"media","subclass":"session"`),
		},
	}
}

// nkCreate logs in a client that subscribes to events.
func nkCreate(p *person) {
	nkLogin(p)
	p.vars["her_api"] = p.vars["api"]
	nkDo("core/event/subscribe", `"class":"x"`)(p)
}

func nkResources() []resource {
	ask := func(request string, may []string, fields string, done func(p *person) bool) resource {
		path, _, _ := strings.Cut(request, "  ")
		return resource{request: request, may: may, do: func(p *person) bool {
			if p.name == anonymous {
				p.dial("/", nil)
			} else {
				nkLogin(p)
			}
			nkDo(path, fields)(p)
			return done(p)
		}}
	}
	told := func(p *person) bool { return p.maker.learned(actorText) }
	learned := func(p *person) bool { return p.learned(`"`+p.vars["her_api"]+`"`) && !p.learned(`"result":"error"`) }
	body := `"type":"x","body":{"x":"` + actorText + `"}`
	return []resource{
		ask("core/event/send", allAccounts, `"class":"x",`+body, told),
		ask("core/user/send_event", allAccounts, `"user":"Olga",`+body, told),
		ask("core/session/send_event", allAccounts, `"session_id":"$her_api",`+body, told),
		ask("core/user/list", allAccounts, "", learned),
		ask("core/user/get", allAccounts, `"user":"Olga"`, learned),
		ask("core/session/stop", ownerOnly, `"session_id":"$her_api"`, func(p *person) bool {
			nkDo("core/event/get_subscriptions", "")(p.maker)
			return p.maker.closedByServer()
		}),
	}
}
