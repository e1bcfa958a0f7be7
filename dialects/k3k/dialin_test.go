package k3k_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

const telephone = "+49301234000"

func TestDialInOfAnEvent(t *testing.T) {
	withPlanner(t, func(*k3k.Config) {}, func(p *planner) {
		t := p.t
		event, room := p.createSeries()
		p.do("PUT "+room+"/sip", `{"password":"0148622352"}`)
		if doc := p.do("GET "+event, ""); !strings.Contains(doc, `"sip_password":"0148622352","call_in":{"tel":"`+telephone) {
			t.Errorf("the event is %s", doc)
		}
		p.do("POST "+event+"/invites", `{"email":"gus@example.org"}`)
		calendar := strings.ReplaceAll(p.mails[0].Calendar, "\r\n ", "")
		if pin := p.mailed().pin; pin == "0148622352" || !strings.Contains(calendar, "PIN: "+pin) {
			t.Errorf("the mail is %+v", p.mails[0])
		}
		for _, body := range []string{`{}`, `{"password":"123"}`} {
			if _, err := p.try("PUT "+room+"/sip", body); codeOf(err) != "validation_failed" {
				t.Errorf("%s: %v", body, err)
			}
		}
		p.do("DELETE "+room+"/sip", "")
		if doc := p.do("GET "+event, ""); strings.Contains(doc, "sip_") {
			t.Errorf("the event is %s", doc)
		}
		for body, want := range map[string]string{`{}`: "not_found", `{"enable_sip":true}`: ""} {
			var created struct{ ID string }
			must(t, json.Unmarshal([]byte(p.do("POST /rooms", body)), &created))
			if _, err := p.try("GET /rooms/"+created.ID+"/sip", ""); codeOf(err) != want {
				t.Errorf("%s: %v", body, err)
			}
		}
	})
}

func TestGatewayJoinsForACaller(t *testing.T) {
	withPlanner(t, func(*k3k.Config) {}, func(p *planner) {
		t := p.t
		ctx, secrets := t.Context(), map[bridge.Role]bridge.Secret{bridge.Speaker: "s", bridge.Listener: "s"}
		must(t, p.Env.Host.Create(ctx, bridge.Spec{ID: "r", Invited: true, Secrets: secrets}))
		number, _, err := p.Env.Store.DialIns().Put(ctx, "r", nil)
		must(t, err)
		var pass client.Pass
		start := func(token, pin bridge.Secret) error {
			return p.rest(token).Do(ctx, http.MethodPost, "/services/call_in/start", map[string]string{"id": number.ID, "pin": string(pin)}, &pass)
		}
		if wrong, expired := start("gateway", "0"), start("bad", number.PIN); codeOf(wrong) != "invalid_credentials" || codeOf(expired) != "unauthorized" {
			t.Errorf("a wrong PIN: %v; an expired token: %v", wrong, expired)
		}
		if start("ann", number.PIN) == nil {
			t.Error("a user without the role gets a ticket")
		}
		must(t, start("gateway", number.PIN))
		c, err := client.Join(ctx, client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(p.world), Name: "+49 30 1234567"}, pass)
		must(t, err)
		defer c.Close()
		s, err := p.Env.Host.Join(ctx, bridge.JoinRequest{Room: "r", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		must(t, err)
		if got := s.At.Participants[0]; got.Kind != bridge.Phone || got.Name != "Phone ***567" || got.Role != bridge.Speaker {
			t.Errorf("the caller is %+v", got)
		}
	})
}

func TestOnlyModeratorsGetTheDialInNumber(t *testing.T) {
	withPlanner(t, func(*k3k.Config) {}, func(p *planner) {
		t, ctx := p.t, p.t.Context()
		place, err := p.rest("ann").Meet(ctx, "Board", "")
		must(t, err)
		p.do("PUT /rooms/"+place.Room+"/sip", `{"password":"0148622352"}`)
		responses := func(pass client.Pass, err error) (all string) {
			must(t, err)
			c, err := client.Join(ctx, client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(p.world), Name: "A"}, pass)
			must(t, err)
			defer c.Close()
			must(t, c.Act(ctx, "moderation", "get_call_in", nil))
			synctest.Wait()
			log, err := c.Log(ctx)
			must(t, err)
			for _, m := range log {
				all += string(m.Raw)
			}
			return all
		}
		if got := responses(p.rest("ann").Start(ctx, place.Room, "")); !strings.Contains(got, telephone) || !strings.Contains(got, "0148622352") {
			t.Errorf("the moderator got %s", got)
		}
		if got := responses(p.rest("").StartInvited(ctx, place.Invite, "", "")); strings.Contains(got, "0148622352") {
			t.Errorf("the guest got %s", got)
		}
	})
}

// credentials are the contents of an invitation mail.
type credentials struct{ code, id, pin string }

// mailed returns the credentials in the last request's first mail.
func (p *planner) mailed() (c credentials) {
	for prefix, to := range map[string]*string{"/invite/": &c.code, "Meeting ID: ": &c.id, "PIN: ": &c.pin} {
		_, rest, _ := strings.Cut(p.mails[0].Text, prefix)
		*to, _, _ = strings.Cut(rest, "\n")
	}
	return c
}
