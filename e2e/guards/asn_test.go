package guards

import (
	"encoding/base64"
	"net/http"
	"regexp"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn"
)

func asnTable() *dialectTable {
	own := "only affects the sender's peer connection"
	return &dialectTable{
		name: "asn", enter: asnEnter, react: asnReact, routes: append(asnSelf(), asnOthers()...),
		create: asnCreate, resources: asnResources(),
		idle: map[string]string{
			"asnLeaveConference":         "only affects the sender's membership",
			"asnConferenceKeepAlive":     "only affects the sender's membership",
			"asnUnsubscribeMedia":        own,
			"asnConfigureMedia":          own,
			"asnSDPAnswer":               own,
			"asnTrickleIce":              own,
			"asnGatheringIceCompleted":   own,
			"/ws":                        "joins the room",
			"/ws/{$}":                    "joins the room",
			"/ws/client/websocket":       "joins the room, after a login",
			"/ws/client/websocket/{$}":   "joins the room, after a login",
			"/ws/client/createsession":   "logs in",
			"/ws/client/ucserverversion": "returns a constant version number",
			"GET /avatars/{image}":       "serves an avatar to clients that know its URL",
			"/controller/client/ucws":    "returns the server's address",
		},
	}
}

// basic returns the Authorization header for an account. The test gate accepts any password.
func basic(name string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+clientPassword))
}

const asnCapabilities = `"capabilities":{"eClientCapabilities":[1,2,3],"customCapabilities":[]}`

func asnEnter(p *person) {
	header := http.Header{}
	if !p.guest {
		header.Set("Authorization", basic(p.name))
	}
	p.dial("/ws", header)
	p.vars["room"], p.vars["name"], p.vars["publisher"] = string(p.s.room), p.name, "true"
	if p.receiveOnly {
		p.vars["publisher"] = "false"
	}
	p.vars["winnie"] = p.s.winnie.id().String()
	if token, err := asn.MakeToken(ids(), asn.Claims{User: bridge.UserID("test:" + p.name), Name: p.name, Conference: p.s.room}, time.Hour); err == nil && p.moderator {
		asnJoin(p, `,"u8sToken":"`+string(token)+`"`)
	} else {
		asnJoin(p, "")
	}
	if p.capture("token", `"u8sSessionToken":"([^"]+)"`) {
		p.capture("self", `AsnJoinConferenceResult".*?"u8sPartyID":"([^"]+)"`)
		p.capture("leg", `"u8sPublishID":"([^"]+)"`)
	}
}

// asnJoin joins or, with a session token, takes over the token's party.
func asnJoin(p *person, more string) {
	if p.secret != "" {
		more += `,"u8sPassword":"` + p.secret + `"`
	}
	p.send(`{"invoke":{"invokeID":1,"operationID":3501,"argument":{"u8sConferenceID":"$room","contact":{"u8sDisplayName":"$name"},` +
		`"bPublisher":$publisher,` + asnCapabilities + more + `}}}`)
}

var asnOffer = regexp.MustCompile(`"operationID":3560.*"u8sSubscriptionID":"([^"]+)","u8sSDP":"([^"]+)"`)

func asnReact(_ *person, frame string) []string {
	m := asnOffer.FindStringSubmatch(frame)
	if m == nil {
		return nil
	}
	return []string{`{"invoke":{"invokeID":99999,"operationID":3561,"argument":{"u8sSubscriptionID":"` + m[1] + `","u8sSDP":"` + answer(m[2]) + `"}}}`}
}

// asnDo invokes an operation as a party.
func asnDo(number, fields string) func(*person) {
	return func(p *person) {
		p.send(`{"invoke":{"invokeID":2,"operationID":` + number + `,"argument":{"u8sSessionToken":"$token"` + fields + `}}}`)
	}
}

// asnSend sends the SDP offer for publishing.
func asnSend(sections string) func(*person) {
	return func(p *person) {
		p.capture("leg", `"u8sPublishID":"([^"]+)"`)
		p.send(`{"invoke":{"invokeID":99999,"operationID":3560,"argument":{"u8sSubscriptionID":"$leg","u8sSDP":"` + offer("sendonly") + `"` + sections + `}}}`)
	}
}

func both(steps ...func(*person)) func(*person) {
	return func(p *person) {
		for _, do := range steps {
			do(p)
		}
	}
}

func asnSelf() []route {
	const screen = `,"sections":[{"sdpMid":"0","eMediaType":1},{"sdpMid":"1","eMediaType":3}]`
	muted := asnDo("3504", `,"media":[{"eMediaType":1,"bMuted":true}]`)
	return []route{
		{request: "asnJoinConference", does: []*action{enters, meets}, do: func(p *person) {
			p.dial("/ws", nil)
			asnJoin(p, `,"u8sSessionToken":"$token"`)
		}},
		{request: "asnJoinConference  as another", does: []*action{takesOver}, peer: true, never: true, do: func(p *person) {
			piet, _ := p.s.findByName("Piet")
			asnJoin(p, `,"u8sSessionToken":"`+piet.ID.String()+`"`)
		}},
		{request: "asnSDPOffer", does: []*action{speaks, films}, do: asnSend("")},
		{request: "asnSDPOffer  of a screen", does: []*action{shares}, do: asnSend(screen)},
		{request: "asnConfigurePublishing", does: []*action{speaks, films}, do: both(asnDo("3504", `,"bPublisher":true`), asnSend(""))},
		{
			request: "asnConfigurePublishing  enables a media", does: []*action{speaks}, prepare: both(asnSend(""), asnDo("3504", `,"media":[{"eMediaType":1,"bEnabled":false}]`)),
			do: asnDo("3504", `,"media":[{"eMediaType":1,"bEnabled":true}]`),
		},
		{
			request: "asnConfigurePublishing  unmutes", does: []*action{unmutes}, prepare: both(asnSend(""), muted),
			do: asnDo("3504", `,"media":[{"eMediaType":1,"bMuted":false}]`),
		},
		{request: "asnConfigurePublishing  with a name", does: []*action{renames}, do: asnDo("3504", `,"contact":{"u8sDisplayName":"`+actorText+`"}`)},
		{request: "asnConfigurePublishing  with a property", does: []*action{describesItself}, do: asnDo("3504", `,"properties":[{"key":"x","value":"`+actorText+`"}]`)},
		{request: "asnSubscribeMedia", does: []*action{receives}, do: asnDo("3505", `,"u8sPartyID":"$winnie","media":[{"eMediaType":1},{"eMediaType":2}]`)},
	}
}

func asnOthers() []route {
	const winnie = `,"u8sPartyID":"$winnie"`
	over := func(path, body string) func(*person) {
		return func(p *person) {
			login := basic(p.name)
			if strings.HasPrefix(path, "/rest") {
				login = ""
			}
			p.request("POST "+path, login, `{"u8sSessionToken":"$token"`+body+`}`)
		}
	}
	return []route{
		{request: "asnConfigurePublishing  mutes another", does: []*action{mutes}, do: asnDo("3504", winnie+`,"media":[{"eMediaType":1,"bMuted":true}]`)},
		{request: "asnConfigurePublishing  disables another", does: []*action{permits}, do: asnDo("3504", winnie+`,"media":[{"eMediaType":1,"bEnabled":false}]`)},
		{request: "asnConfigurePublishing  makes another a listener", does: []*action{permits}, do: asnDo("3504", winnie+`,"bPublisher":false`)},
		{request: "asnConfigurePublishing  renames another", does: []*action{renamesAnother}, peer: true, extraPermissions: bridge.SendingData, do: func(p *person) {
			asnDo("3504", `,"u8sPartyID":"`+p.s.pietsID.String()+`","contact":{"u8sDisplayName":"`+actorText+`"}`)(p)
		}},
		{request: "asnRemoveParty", does: []*action{kicks}, do: asnDo("3508", winnie)},
		{request: "asnGetPartyList", does: []*action{meets}, do: asnDo("3520", "")},
		{request: "asnGetImage", does: []*action{seesPicture}, peer: true, prepare: func(p *person) {
			asnDo("3504", `,"image":{"u8sContentType":"image/png","binImageData":"`+picture+`"}`)(p.s.peer)
			p.capture("image", `"u8sImageID":"([^"]+)"`)
		}, do: asnDo("3521", `,"u8sImageID":"$image"`)},
		{request: "/rest/{operation}", does: []*action{meets}, do: over("/rest/asnGetPartyList", "")},
		{request: "/rest/{operation}  removes a party", does: []*action{kicks}, do: over("/rest/asnRemoveParty", winnie)},
		{request: "/ws/direct/{operation}", does: []*action{meets}, do: over("/ws/direct/asnGetPartyList", "")},
		{request: "/ws/direct/{operation}  removes a party", does: []*action{kicks}, do: over("/ws/direct/asnRemoveParty", winnie)},
		{request: "/ws/client/{operation}", does: []*action{kicks}, do: func(p *person) {
			p.request("POST /ws/client/createsession", basic(p.name), "")
			p.capture("session", `"sessionid":"(\w+)"`)
			p.requestWithHeader(http.Header{"X-ucsessionid": {p.vars["session"]}}, "POST /ws/client/asnRemoveParty", `{"u8sSessionToken":"$token"`+winnie+`}`)
		}},
	}
}

// picture is base64 data that starts like a PNG.
const picture = "iVBORw0KGgpwaWN0dXJl"

var seesPicture = &action{name: "gets an avatar image", done: func(s *fixture) bool { return s.actor.learned(picture) }}

var renamesAnother = &action{name: "renames another participant", needs: bridge.Managing, done: renames.done}

// asnCreate schedules a meeting with two moderators, one of whom has an unverified email address.
func asnCreate(p *person) {
	p.request("POST /rest/asnScheduleMeeting", basic(p.name), `{"u8sSubject":"`+liveText+`","stStart":"2099-01-02T03:04:05Z","stEnd":"2099-01-02T04:04:05Z","bNotify":false,`+
		`"attendees":[{"contact":{"u8sDisplayName":"Ivan","u8sEMail":"Ivan@example.org"},"eRole":1},{"contact":{"u8sDisplayName":"M","u8sEMail":"Mallory@example.org"},"eRole":1}]}`)
	p.capture("meeting", `"u8sConferenceID":"([^"]+)"`)
}

func asnResources() []resource {
	ask := func(request string, may []string, body, tells string) resource {
		return resource{request: request, may: may, do: func(p *person) bool {
			login := ""
			if p.name != anonymous {
				login = basic(p.name)
			}
			operation, _, _ := strings.Cut(request, "  ")
			return p.request("POST /rest/"+operation, login, body) == http.StatusOK && p.learned(p.fill(tells))
		}}
	}
	return []resource{
		ask("asnRequestAuthToken", allAccounts, `{}`, "u8sToken"),
		ask("asnRequestAuthToken  for a conference", ownerAndInvited, `{"u8sConferenceID":"$meeting"}`, "u8sToken"),
		ask("asnScheduleMeeting", allAccounts, `{"u8sSubject":"x","stStart":"2099-01-02T03:04:05Z","stEnd":"2099-01-02T04:04:05Z","attendees":[],"bNotify":false}`, ""),
		ask("asnListScheduledMeetings", ownerAndInvited, `{}`, liveText),
		ask("asnUpdateMeeting", ownerAndInvited, `{"u8sConferenceID":"$meeting","u8sSubject":"x","bNotify":false}`, ""),
		ask("asnCancelMeeting", ownerAndInvited, `{"u8sConferenceID":"$meeting","bNotify":false}`, ""),
		{request: "asnJoinConference  as a moderator", may: ownerAndInvited, do: func(p *person) bool {
			p.vars["name"] = "somebody"
			p.vars["room"], p.vars["publisher"] = p.vars["meeting"], "true"
			header := http.Header{}
			if p.name != anonymous {
				p.request("POST /rest/asnRequestAuthToken", basic(p.name), `{}`)
				p.capture("account", `"u8sToken":"([^"]+)"`)
			}
			p.dial("/ws", header)
			if p.name == anonymous {
				asnJoin(p, "")
			} else {
				asnJoin(p, `,"u8sToken":"$account"`)
			}
			return p.learned(`"eRole":1`)
		}},
	}
}
