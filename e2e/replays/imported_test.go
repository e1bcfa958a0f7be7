//go:build long

package replays

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/spreed/client"
	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/media"
)

func withEntry(name, prefix string, settings fields) func(*config.Config) {
	return func(c *config.Config) {
		for _, d := range driver.Dialects() {
			entry := config.Dialect{Name: d.Name, Enabled: true}
			if d.Name == name {
				entry.Prefix, entry.Settings = prefix, settings
			}
			c.Dialects = append(c.Dialects, entry)
		}
	}
}

// joinSpreed joins the room that a Spreed client reaches by a name.
func (s *site) joinSpreed(room, name, pin string) driver.Driver {
	defer func(own string) { s.room = own }(s.room)
	s.room = room
	return s.join("spreed", name, pin)
}

// TestImportedEntries taps a meeting with each value of an imported entry that shows in frames. It learns the file at that
// site, and replays it in development mode.
func TestImportedEntries(t *testing.T) {
	for name, c := range map[string]struct {
		entry          fields
		spelling, code string
		adHoc          bool
	}{
		"type":             {entry: fields{}, spelling: "team"},
		"a client's room":  {entry: fields{}, spelling: "team", adHoc: true},
		"types":            {entry: fields{"types": []any{fields{"match": "^team$", "type": "Conference"}}}, spelling: "team"},
		"ignore_room_case": {entry: fields{"ignore_room_case": true}, spelling: "Team"},
		"default_room":     {entry: fields{"default_room": "team"}},
		"global_room":      {entry: fields{"global_room": "desk"}, spelling: "team"},
		"codes":            {entry: fields{"codes": []any{"sesame"}}, spelling: "team", code: "sesame", adHoc: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.entry["type"] = "Room"
			s := startSite(t, 1, withEntry("spreed", "", c.entry))
			if !c.adHoc {
				_, err := s.operator.Create(s.ctx, admin.Spec{ID: s.room, Keep: true})
				s.must(err)
			}
			dora := s.joinSpreed("desk", "Dora", c.code)
			s.startTap()
			sam, paula := s.joinSpreed(c.spelling, "Sam", c.code), s.join("lobby", "Paula", c.code)
			if name == "type" {
				for i, dialect := range []string{"ahoy", "livekit", "k3k", "asn", "nkmedia"} {
					s.join(dialect, names[i], "")
				}
			}
			s.must(paula.Publish(s.ctx, bridge.Camera))
			s.must(sam.Publish(s.ctx, bridge.Camera))
			if c.entry["types"] == nil {
				s.must(sam.(driver.Caller).Call(s.ctx, "Paula"))
			}
			s.awaitVideo("Sam", bridge.Camera, paula)
			s.awaitVideo("Paula", bridge.Camera, sam)
			s.must(sam.Say(s.ctx, "", "hello"))
			s.await(driver.Sight{What: driver.Said, Text: "hello"}, paula)
			if c.adHoc {
				s.must(sam.Lock(s.ctx, true))
			}
			text := s.stopTap()
			s.must(dora.Leave(s.ctx))
			s.values = map[string]string{"pin1": c.code}
			if r, result := startSite(t, 1).replay(s.learn(text)); !r.Same() {
				t.Error(result)
			}
		})
	}
}

func (s *site) learn(text string) *transcript.Script {
	s.Helper()
	world, err := transcript.Remote(s.nodes[0].URL())
	s.must(err)
	lesson, err := transcript.Learn(s.ctx, s.read(text), 1, func(ctx context.Context, script *transcript.Script, o transcript.Options) *transcript.Report {
		o.Values, o.Admin, o.Sign = s.values, media.Admin(s.nodes[0].Admin(), ""), media.LiveKitSigner("devkey", s.liveKitSecret)
		return media.Try(ctx, script, world, o)
	})
	s.must(err)
	s.expectText(strings.Join(lesson.Notes, "\n"), false, "Name", "Type")
	return lesson.Script
}

// TestNamedSettings requires the report to name each setting that a replay cannot supply.
func TestNamedSettings(t *testing.T) {
	for hint, c := range map[string]struct {
		prefix string
		entry  fields
	}{
		"DRAGOMAN_DIALECTS_SPREED_TYPE=Room":      {"/spreed", fields{"type": "Room"}},
		"DRAGOMAN_DIALECTS_SPREED_PREFIX=/webrtc": {"/webrtc", nil},
		"dialects.spreed.codes":                   {"/spreed", fields{"codes": []any{"sesame"}}},
		"dialects.spreed.users":                   {"/spreed", fields{"users": fields{"enabled": true, "secret": "shared"}}},
	} {
		t.Run(hint, func(t *testing.T) {
			t.Parallel()
			s, plain := startSite(t, 1, withEntry("spreed", c.prefix, c.entry)), startSite(t, 1)
			var link admin.Link
			if c.entry["codes"] != nil { // on such a site, the guests of other dialects need a link
				s.createRoom(s.room)
				var err error
				link, err = s.operator.Link(s.ctx, s.room, admin.LinkRequest{})
				s.must(err)
			}
			s.startTap()
			paula := s.join("lobby", "Paula", link.Key)
			s.visitPage(s.nodes[0].URL()+c.prefix, c.entry)
			s.await(driver.Sight{What: driver.Came, Who: "Sam"}, paula)
			text := s.stopTap()
			s.expectText(text, false, "sesame", loginSecret)
			script := s.read(text)
			s.values = map[string]string{"room": "named", "a1": "sesame", "useridcombo1": loginCombo, "secret1": loginSecret}
			if link.Key != "" {
				delete(s.values, "room") // a temporary room has the link
			}
			if r, result := s.replay(script); !r.Same() {
				t.Error(result, text)
			}
			plain.values = s.values
			_, result := plain.replay(script)
			s.expectText(result, true, hint)
		})
	}
}

// A login for the shared secret "shared".
const loginCombo, loginSecret = "4102444800:sam", "O6KvzscIMoYb3pb8FoALQenn34cywctkqyaIfF7gZFQ="

// visitPage joins as Spreed's page does, with an access code or a login if the entry asks for one.
func (s *site) visitPage(root string, entry fields) {
	request := func(method, path, body string, reply any) (cookie string) {
		req, _ := http.NewRequestWithContext(s.ctx, method, root+"/api/v1/"+path, strings.NewReader(body))
		req.Header.Set("Content-Type", map[string]string{"POST": "application/x-www-form-urlencoded", "PATCH": "application/json"}[method])
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		s.must(err)
		defer resp.Body.Close()
		s.must(json.NewDecoder(resp.Body).Decode(reply))
		cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		return cookie
	}
	header, reply := http.Header{}, fields{}
	if entry["codes"] != nil {
		header.Set("Cookie", request("POST", "tokens", "a=sesame", &reply))
	}
	sam, err := client.Dial(s.ctx, client.Config{URL: "ws" + strings.TrimPrefix(root, "http") + "/ws", Name: "Sam", Header: header, Idle: true})
	s.must(err)
	s.Cleanup(sam.Close)
	if entry["users"] != nil {
		self, err := sam.Self(s.ctx)
		s.must(err)
		request("PATCH", "sessions/"+self.ID+"/", fmt.Sprintf(`{"id":%q,"sid":%q,"useridcombo":%q,"secret":%q}`, self.ID, self.Sid, loginCombo, loginSecret), &reply)
		s.must(sam.SendRaw(s.ctx, fmt.Appendf(nil, `{"Type":"Authentication","Authentication":{"Authentication":{"Userid":"sam","Nonce":%q}}}`, reply["nonce"])))
	}
	s.must(sam.Join(s.ctx, s.room, ""))
}

// TestFrontendVersionIsNamed removes the version from a join, because OpenTalk's page sends none.
func TestFrontendVersionIsNamed(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1, withEntry("k3k", "", fields{"frontend_version": "2.8.0"}))
	s.startTap()
	s.join("lobby", "Paula", "")
	s.join("k3k/"+driver.OpenTalkLiveKit, "Kim", "")
	text := strings.Replace(s.stopTap(), `,"frontend_version":"2.8"`, "", 1)
	if r, result := s.replay(s.read(text)); !r.Same() {
		t.Error(result)
	}
	_, result := startSite(t, 1).replay(s.read(text))
	s.expectText(result, true, "dialects.k3k.frontend_version")
}
