package guards

import (
	"net/http"
	"regexp"
)

func ahoyTable() *dialectTable {
	return &dialectTable{name: "ahoy", enter: ahoyEnter, react: ahoyReact, routes: ahoyRoutes(), idle: map[string]string{
		"CONFERENCE_CREATE_request": "creates a new room",
		"CONFERENCE_JOIN_request":   "joins the room",
		"CONFERENCE_LEAVE_request":  "only affects the sender's membership",
		"MEDIA_RECEIVE_response":    "only affects the sender's peer connection",
		"SDP_response":              "only affects the sender's peer connection",
	}}
}

func ahoyEnter(p *person) {
	p.dial("/", http.Header{"Sec-WebSocket-Protocol": {"conference-protocol"}})
	p.vars["room"], p.vars["name"], p.vars["secret"] = string(p.s.room), p.name, p.secret
	p.send(`{"messageType":"CONFERENCE_JOIN_request","conferenceID":"$room","name":"$name","password":"$secret","transactionID":"1"}`)
	p.capture("winnie", `"name":"Winnie[^"]*","memberID":"(\w+)"`)
}

var ahoyOffer = regexp.MustCompile(`"messageType":"(MEDIA_RECEIVE|SDP)_request".*"transactionID":"(\w+)".*"sdp":"([^"]+)"`)

// ahoyReact answers the server's SDP offers.
func ahoyReact(_ *person, frame string) []string {
	m := ahoyOffer.FindStringSubmatch(frame)
	if m == nil {
		return nil
	}
	return []string{`{"messageType":"` + m[1] + `_response","transactionID":"` + m[2] + `","status":200,"sdp":"` + answer(m[3]) + `"}`}
}

func ahoyRoutes() []route {
	ask := func(kind, fields string) func(*person) {
		return func(p *person) { p.send(`{"messageType":"` + kind + `_request","transactionID":"2"` + fields + `}`) }
	}
	return []route{
		{request: "MEDIA_SHARE_request", does: []*action{speaks, films}, do: ask("MEDIA_SHARE", `,"audio":true,"video":true`)},
		{request: "MEDIA_request", does: []*action{receives}, do: ask("MEDIA", `,"members":[{"memberID":"$winnie","audio":true,"video":true}]`)},
		{request: "CHAT_MESSAGE_request", does: []*action{says}, do: ask("CHAT_MESSAGE", `,"message":{"text":"{\"chat\":\"`+actorText+`\"}"}`)},
		{request: "CHAT_MESSAGE_request  with consent", does: []*action{consents}, do: ask("CHAT_MESSAGE", `,"message":{"text":"{\"chat\":\"/consent yes\"}"}`)},
		{request: "CONFERENCE_KICK_request", does: []*action{kicks}, do: ask("CONFERENCE_KICK", `,"memberID":"$winnie"`)},
		{request: "CONFERENCE_LOCK_request", does: []*action{locks}, do: ask("CONFERENCE_LOCK", `,"lock":true`)},
		{request: "CONFERENCE_DESCRIPTION_request", does: []*action{describes}, do: ask("CONFERENCE_DESCRIPTION", `,"description":"`+actorText+`"`)},
		{request: "CONFERENCE_DESTROY_request", does: []*action{endsRoom}, do: ask("CONFERENCE_DESTROY", ``)},
	}
}
