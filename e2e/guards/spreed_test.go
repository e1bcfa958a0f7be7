package guards

import (
	"regexp"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
)

func spreedTable() *dialectTable {
	return &dialectTable{
		name: "spreed", enter: spreedEnter, react: spreedReact, routes: append(spreedRoom(), spreedPeers()...),
		configure: func(section any) {
			if c, ok := section.(*spreed.Config); ok {
				c.Stats, c.Users.Enabled, c.Users.AllowRegistration, c.Users.Secret = true, true, true, "the shared secret"
			}
		},
		idle: map[string]string{
			"Self":                              "only returns the sender's session",
			"Alive":                             "only gets a response",
			"Hello":                             "joins the room",
			"Leave":                             "only affects the sender's membership",
			"Authentication":                    "logs in",
			"Answer":                            "only affects the sender's peer connection",
			"Candidate":                         "only affects the sender's peer connection",
			"/ws":                               "opens the connection",
			"/":                                 "is a page",
			"/robots.txt":                       "is a page",
			"/sandbox/{scheme}/{host}/{page}":   "is a page",
			"/favicon.ico":                      "is an image of the page",
			"/static/{path...}":                 "is a file of the page",
			"/.well-known/spreed-configuration": "returns the page's settings",
			"/api/v1/config":                    "returns the page's settings",
			"/api/v1/rooms":                     "generates a room name",
			"/api/v1/tokens":                    "validates an access code",
			"/api/v1/users":                     "registers the sender's account",
			"/api/v1/sessions/{id}/{$}":         "logs in",
			"/static/img/buddy/{flags}/{image}/{rest...}": "serves an avatar to clients that know its URL",
		},
	}
}

// spreedSay sends a document.
func spreedSay(kind, fields string) func(*person) {
	return func(p *person) { p.send(`{"Type":"` + kind + `","Iid":"7","` + kind + `":{` + fields + `}}`) }
}

func spreedEnter(p *person) {
	path := "/ws"
	if t := p.vars["resume"]; t != "" && !p.guest {
		path += "?t=" + t
	}
	p.dial(path, nil)
	p.capture("resume", `"Type":"Self".*"Token":"([^"]+)"`)
	p.capture("self", `"Type":"Self","Id":"([^"]+)"`)
	p.vars["room"], p.vars["name"] = string(p.s.room), p.name
	credentials := ""
	if p.secret != "" {
		credentials = `,"Credentials":{"PIN":"` + p.secret + `"}`
	}
	spreedSay("Status", `"Type":"Status","Status":{"displayName":"$name"}`)(p)
	spreedSay("Hello", `"Version":"0.29.7","Ua":"Chrome 156","Name":"$room","Type":""`+credentials)(p)
	p.capture("winnie", `"Id":"([^"]+)"[^{}]*"Status":\{"displayName":"Winnie[^"]*"`)
	p.capture("piet", `"Id":"([^"]+)"[^{}]*"Status":\{"displayName":"Piet"`)
}

var spreedOffer = regexp.MustCompile(`"Type":"Offer","Offer":\{"type":"offer","sdp":"([^"]+)"(.*?)\}\},?.*"From":"([^"]+)"`)

// spreedReact answers the SDP offers of calls and screen shares.
func spreedReact(_ *person, frame string) []string {
	m := spreedOffer.FindStringSubmatch(frame)
	if m == nil || answer(m[1]) == "" {
		return nil
	}
	return []string{`{"Type":"Answer","Answer":{"To":"` + m[3] + `","Type":"Answer","Answer":{"type":"answer","sdp":"` + answer(m[1]) + `"` + m[2] + `}}}`}
}

// spreedCall calls a participant.
func spreedCall(to string) func(*person) {
	return func(p *person) {
		sdp := quoted(callOffer())
		spreedSay("Offer", `"To":"`+to+`","Type":"Offer","Offer":{"type":"offer","sdp":"`+sdp+`","_conference":"Conference:$room"}`)(p)
		p.s.startMedia()
	}
}

func spreedRoom() []route {
	chat := func(to, what string) func(*person) {
		return spreedSay("Chat", `"To":"`+to+`","Type":"Chat","Chat":{`+what+`}`)
	}
	text := `"Message":"` + actorText + `","NoEcho":true`
	return []route{
		{request: "Users", does: []*action{meets}, do: spreedSay("Users", "")},
		{request: "Sessions", does: []*action{meets}, prepare: func(p *person) {
			_ = p.s.winnie.do(bridge.Say{ID: bridge.NewMessageID(), Text: "hello"})
			waitIdle()
			p.capture("token", `"From":"~[^"]+".*"A":"([^"]+)"`)
		}, do: spreedSay("Sessions", `"Type":"Sessions","Sessions":{"Type":"session","Token":"$token"}`)},
		{request: "Status", does: []*action{renames}, do: spreedSay("Status", `"Type":"Status","Status":{"displayName":"`+actorText+`"}`)},
		{request: "Status  with a text", does: []*action{describesItself}, do: spreedSay("Status", `"Type":"Status","Status":{"displayName":"$name","message":"`+actorText+`"}`)},
		{request: "Offer", does: []*action{speaks, films}, do: spreedCall("$winnie")},
		{request: "Offer  to see", does: []*action{receives}, do: spreedCall("$winnie")},
		{request: "Chat", does: []*action{says}, do: chat("", text)},
		{request: "Chat  with consent", does: []*action{consents}, do: chat("", `"Message":"/consent yes"`)},
		{request: "Chat  to one", does: []*action{whispers}, do: chat("$winnie", text)},
		{request: "Chat  typing indicator", does: []*action{typesToOne}, do: chat("$winnie", `"NoEcho":true,"Status":{"Typing":"start"}`)},
		{request: "Chat  read receipt", does: []*action{hasSeen}, do: chat("$winnie", `"NoEcho":true,"Status":{"SeenMids":["x"]}`)},
		{request: "Room", does: []*action{setsSecrets}, needsModeratorPassword: true, do: spreedSay("Room", `"Type":"","Name":"$room","Credentials":{"PIN":"99"}`)},
		{request: "/api/v1/stats", does: []*action{finds}, do: func(p *person) { p.request("GET /api/v1/stats?details=true", "", "") }},
		{request: "channel/Chat", does: []*action{whispers}, prepare: spreedCall("$winnie"), do: spreedChannel(`{"Type":"Chat","Chat":{` + text + `}}`)},
		{request: "channel/Screenshare", does: []*action{shares}, prepare: spreedCall("$winnie"), do: spreedChannel(`{"Type":"Screenshare","Screenshare":{"id":"U"}}`)},
	}
}

// spreedChannel sends a message on the data channels of all calls.
func spreedChannel(text string) func(*person) {
	return func(p *person) {
		piet, _ := p.s.findByName("Piet")
		for _, peer := range p.s.node.media.Peers() {
			if peer.Config.Room == p.s.room && peer.Config.Owner != piet.ID {
				peer.Fire(bridge.PeerMessage{Label: "default", Text: true, Data: []byte(text)})
			}
		}
		waitIdle()
	}
}

// Actions that reach only one participant or only another Spreed client.
var (
	typesToOne = &action{
		name: "sends a private typing indicator", command: bridge.Typing{}, needs: bridge.ChattingPrivately, chat: true,
		done: func(s *fixture) bool { return gotEvent[bridge.TypingNow](s.winnie, nil) },
	}
	whispersToPeer = &action{
		name: "sends a private chat message to a Spreed client", command: bridge.Say{}, needs: bridge.ChattingPrivately, chat: true,
		done: func(s *fixture) bool { return s.peer.learned(actorText) },
	}
	sharesWithPeer = &action{
		name: "shares a screen with a Spreed client", command: bridge.Publish{}, needs: bridge.PublishScreen,
		done: func(s *fixture) bool { return s.peer.learned(actorText) || s.peerChannel() },
	}
	showsPeer = &action{
		name: "sends data to a Spreed client", command: bridge.Send{}, needs: bridge.SendingData,
		done: func(s *fixture) bool { return s.peerChannel() },
	}
)

// peerChannel reports whether the peer has received the marker on a data channel.
func (s *fixture) peerChannel() bool {
	piet, _ := s.findByName("Piet")
	for _, p := range s.node.media.Of(piet.ID) {
		for _, m := range p.Messages() {
			if strings.Contains(string(m.Data), actorText) {
				return true
			}
		}
	}
	return false
}

func spreedPeers() []route {
	screen := func(kind string) route {
		inner := strings.ToLower(kind)
		return route{
			request: kind + "  for a screen", does: []*action{sharesWithPeer}, peer: true,
			do: spreedSay(kind, `"To":"$piet","Type":"`+kind+`","`+kind+`":{"type":"`+inner+`","sdp":"`+actorText+`","candidate":"`+actorText+`","_token":"U","_id":0}`),
		}
	}
	channel := func(kind, doc string, d *action) route {
		return route{request: "channel/" + kind + "  to another client", does: []*action{d}, peer: true, prepare: spreedCall("$piet"), do: spreedChannel(doc)}
	}
	return []route{
		screen("Offer"), screen("Answer"), screen("Candidate"),
		{
			request: "Chat  to another client", does: []*action{whispersToPeer}, peer: true,
			do: spreedSay("Chat", `"To":"$piet","Type":"Chat","Chat":{"Message":"`+actorText+`","NoEcho":true}`),
		},
		{request: "/ws  as another", does: []*action{takesOver}, peer: true, never: true, do: func(p *person) { p.dial("/ws?t="+p.vars["piet"], nil) }},
		{request: "Bye", does: []*action{sends}, peer: true, do: spreedSay("Bye", `"To":"$piet","Type":"Bye","Bye":{"Reason":"`+actorText+`"}`)},
		{request: "Conference", refused: true, does: []*action{sends}, peer: true, do: spreedSay("Conference", `"Id":"`+actorText+`","Type":"Conference","Conference":["$self","$piet"]`)},
		channel("Screenshare", `{"Type":"Screenshare","Screenshare":{"id":"`+actorText+`"}}`, sharesWithPeer),
		channel("Talking", `{"Type":"Talking","Talking":true,"x":"`+actorText+`"}`, showsPeer),
		channel("Presentation", `{"Type":"Presentation","Id":"x","Presentation":{"id":"`+actorText+`","Type":"Page","Page":3}}`, showsPeer),
		channel("YouTubeVideo", `{"Type":"YouTubeVideo","Id":"x","YouTubeVideo":{"id":"`+actorText+`","Type":"Seek","position":1.5}}`, showsPeer),
	}
}
