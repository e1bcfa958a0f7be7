package guards

import (
	"context"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/e2e/dialecttest"
)

// k3kCreate creates a meeting and invites one user by account and one by email address.
func k3kCreate(p *person) {
	me := "Bearer " + p.name
	k3kEnsureLogin(p, allAccounts...)
	p.request("GET /v1/users/me", "Bearer "+invited, "")
	p.capture("user", `"id":"([^"]+)"`)
	p.request("POST /v1/events", me, `{"title":"`+liveText+`","description":"","is_time_independent":false,"is_all_day":false,"waiting_room":false,`+
		`"starts_at":{"datetime":"2099-01-05T09:00:00Z","timezone":"UTC"},"ends_at":{"datetime":"2099-01-05T10:00:00Z","timezone":"UTC"},`+
		`"recurrence_pattern":["RRULE:FREQ=WEEKLY"],"is_adhoc":false}`)
	p.capture("event", `^\{"id":"([^"]+)"`)
	p.capture("room", `"room":\{"id":"([^"]+)"`)
	p.request("POST /v1/events/$event/invites", me, `{"invitee":"$user"}`)
	p.request("POST /v1/events/$event/invites", me, `{"email":"`+mallory+`@example.org"}`)
	p.request("POST /v1/rooms/$room/invites", me, `{}`)
	p.capture("code", `"invite_code":"([^"]+)"`)
	p.vars["asset"] = p.s.node.recorder.Add(bridge.RoomID(p.vars["room"])).String()
	p.vars["foreign"] = p.s.node.recorder.Add("another room").String()
	target := persist.StreamingTarget{ID: bridge.NewUUID(), Name: "Channel", PublicURL: "https://example.org", Endpoint: "rtmp://example.org/app", Key: "stream-key"}
	p.vars["target"] = target.ID.String()
	// A request that needs the target fails if this does.
	_, _ = p.s.node.db.StreamingTargets().Change(context.Background(), bridge.RoomID(p.vars["room"]),
		func([]persist.StreamingTarget) ([]persist.StreamingTarget, error) {
			return []persist.StreamingTarget{target}, nil
		})
}

func k3kResources() []resource {
	ask := func(request string, may []string, body, tells string) resource {
		return resource{request: request, may: may, do: func(p *person) bool {
			login := ""
			if p.name != anonymous {
				login = "Bearer " + p.name
			}
			method, path, _ := strings.Cut(request, " ")
			for _, name := range []string{"room", "event", "code", "user", "asset", "target"} {
				path = strings.ReplaceAll(path, "{"+name+"}", "$"+name)
			}
			path = strings.ReplaceAll(path, "{instance}", "20990112T090000Z")
			path, query, _ := strings.Cut(path, "  ")
			status := p.request(method+" /v1"+path+query, login, body)
			return status/100 == 2 && p.learned(p.fill(tells))
		}}
	}
	return []resource{
		ask("GET /users/me", allAccounts, "", "display_name"),
		ask("PATCH /users/me", allAccounts, `{"title":"Dr"}`, "Dr"),
		ask("GET /users/me/assets", allAccounts, "", ""),
		ask("GET /users/me/tariff", allAccounts, "", ""),
		ask("GET /users/find  ?q=Ivan", allAccounts, "", "$user"),
		ask("GET /users/{user}", allAccounts, "", "$user"),
		ask("PUT /users/me/event_favorites/{event}", ownerAndInvited, "", ""),
		ask("DELETE /users/me/event_favorites/{event}", ownerAndInvited, "", ""),
		ask("GET /rooms", ownerOnly, "", "$room"),
		ask("POST /rooms", allAccounts, `{}`, ""),
		ask("GET /rooms/{room}", ownerAndInvited, "", "$room"),
		ask("PATCH /rooms/{room}", ownerOnly, `{"password":"1234"}`, ""),
		ask("DELETE /rooms/{room}", ownerOnly, "", ""),
		{request: "DELETE /internal/rooms/{room}", may: ownerOnly, do: func(p *person) bool {
			return p.request("DELETE /internal/rooms/$room", "Bearer "+p.name, "")/100 == 2
		}},
		ask("GET /rooms/{room}/tariff", ownerAndInvited, "", ""),
		ask("GET /rooms/{room}/event", ownerAndInvited, "", liveText),
		ask("GET /rooms/{room}/assets", ownerAndInvited, "", "$asset"),
		ask("GET /rooms/{room}/assets/{asset}", ownerAndInvited, "", dialecttest.RecordedContent),
		ask("GET /rooms/{room}/assets/{asset}/download  ?redirect=false", ownerAndInvited, "", "file?token="),
		ask("GET /rooms/{room}/assets/{asset}/file  ?token=guessed", nil, "", ""),
		ask("DELETE /rooms/{room}/assets/{asset}", ownerOnly, "", ""),
		{request: "GET /rooms/{room}/assets/{asset}  of another room", do: func(p *person) bool {
			return p.request("GET /v1/rooms/$room/assets/$foreign", "Bearer "+p.name, "")/100 == 2
		}},
		ask("GET /rooms/{room}/sip", ownerAndInvited, "", "sip_id"),
		ask("PUT /rooms/{room}/sip", ownerOnly, `{"lobby":true}`, "sip_id"),
		ask("DELETE /rooms/{room}/sip", ownerOnly, "", ""),
		ask("POST /services/call_in/start", nil, `{"id":"1234567890","pin":"1234567890"}`, ""),
		ask("GET /rooms/{room}/streaming_targets", ownerAndInvited, "", "$target"),
		ask("GET /rooms/{room}/streaming_targets  ?keys", ownerOnly, "", "stream-key"),
		{request: "POST /rooms/{room}/streaming_targets", may: ownerOnly, do: func(p *person) bool { // validation follows authorization
			return p.request("POST /v1/rooms/$room/streaming_targets", "Bearer "+p.name, `{}`) == http.StatusUnprocessableEntity
		}},
		ask("GET /rooms/{room}/streaming_targets/{target}", ownerAndInvited, "", "$target"),
		ask("GET /rooms/{room}/streaming_targets/{target}  ?key", ownerOnly, "", "stream-key"),
		ask("PATCH /rooms/{room}/streaming_targets/{target}", ownerOnly, `{"name":"x"}`, "$target"),
		ask("DELETE /rooms/{room}/streaming_targets/{target}", ownerOnly, "", ""),
		ask("GET /events/{event}  ?keys", ownerOnly, "", "stream-key"),
		ask("GET /rooms/{room}/invites", ownerOnly, "", "$code"),
		ask("POST /rooms/{room}/invites", ownerOnly, `{}`, "$room"),
		ask("GET /rooms/{room}/invites/{code}", ownerOnly, "", "$room"),
		ask("PUT /rooms/{room}/invites/{code}", ownerOnly, `{"expiration":null}`, "$room"),
		ask("DELETE /rooms/{room}/invites/{code}", ownerOnly, "", ""),
		ask("GET /events", ownerAndInvited, "", liveText),
		ask("POST /events", allAccounts, `{"title":"x","description":"","is_time_independent":true}`, ""),
		ask("GET /events/{event}", ownerAndInvited, "", liveText),
		ask("PATCH /events/{event}", ownerOnly, `{"title":"x"}`, ""),
		ask("DELETE /events/{event}", ownerOnly, "", ""),
		ask("GET /events/{event}/invites", ownerAndInvited, "", "$user"),
		ask("POST /events/{event}/invites", ownerOnly, `{"email":"x@example.org"}`, ""),
		ask("DELETE /events/{event}/invites/{user}", ownerOnly, "", ""),
		ask("DELETE /events/{event}/invites/email", ownerOnly, `{"email":"`+mallory+`@example.org"}`, ""),
		ask("PATCH /events/{event}/invites/{user}", ownerOnly, `{"role":"moderator"}`, ""),
		ask("GET /events/{event}/instances", ownerAndInvited, "", liveText),
		ask("GET /events/{event}/instances/{instance}", ownerAndInvited, "", liveText),
		ask("PATCH /events/{event}/instances/{instance}", ownerOnly, `{"status":"cancelled"}`, "cancelled"),
		ask("GET /users/me/pending_invites", allAccounts, "", "total_pending_invites"),
		ask("PATCH /events/{event}/invite", []string{invited}, "", ""),
		ask("DELETE /events/{event}/invite", []string{invited}, "", ""),
		ask("POST /rooms/{room}/start", ownerAndInvited, `{"breakout_room":null}`, "ticket"),
		{request: "POST /rooms/{room}/start  as a moderator", may: ownerOnly, do: func(p *person) bool {
			p.request("POST /v1/rooms/$room/start", "Bearer "+p.name, `{"breakout_room":null}`)
			k3kJoin(p)
			return p.learned(`"role":"moderator"`)
		}},
	}
}
