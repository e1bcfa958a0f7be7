package k3k_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

func TestJoinOfFrontend2(t *testing.T) {
	for v, want := range map[string][]string{
		"1.22": {"!livekit\":", "invalid_namespace", "!guests_allowed", `!"reason"`, "!moderator_role"},
		"2.0":  {`"room_history":[]`, `"microphone_restriction_state":{"type":"disabled"}`, `"credentials"`, "!moderator_role"},
		"2.5":  {`"room_history":[]`, "moderator_role_granted", "moderator_role_revoked", "popout_stream_access_token"},
		"2.6":  {`"room_history":{"messages":[],"next_index":null}`, `["guests_allowed"]`, `["record"]`, `"reason":"quit"`, `"reason":"kicked"`},
	} {
		atSite(t, func(s *site) {
			ann, got := s.connect(s.asUser("ann"), "Ann")
			s.admits(s.asGuest(s.Invite, fields{})).hangUp()
			gus := fields{"target": s.admits(s.asGuest(s.Invite, fields{})).id}
			got += ann.act("livekit", "create_new_access_token", fields{})
			got += ann.act("livekit", "request_popout_stream_access_token", fields{})
			got += ann.act("control", "grant_moderator_role", gus)
			got += ann.act("control", "revoke_moderator_role", gus)
			s.contains(got+ann.act("moderation", "kick", gus), want...)
		}, version(v))
	}
}

func TestCredentialsFollowAResumption(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.drop()
		gus = s.admits(s.asGuest(s.Invite, fields{"resumption": gus.resumption}), "!credentials")
		<-time.After(3 * time.Second)
		s.contains(gus.read(), "credentials")
		s.contains(ann.read(), "!credentials")
	}, version("2.8"))
}

func TestLiveKitModeration(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		q := fields{"participants": []string{gus.id}, "unrestricted_participants": []string{}}
		for _, step := range []struct{ action, want string }{
			{"force_mute", `"force_muted","moderator":"` + ann.id},
			{"revoke_screen_share_permission", `"is_presenter":false`},
			{"grant_screen_share_permission", `"is_presenter":true`},
			{"enable_microphone_restrictions", `"microphone_restrictions_enabled","unrestricted_participants":[`},
			{"disable_microphone_restrictions", "microphone_restrictions_disabled"},
		} {
			ann.read()
			s.contains(gus.act("livekit", step.action, q), "insufficient_permissions", "message_sent")
			s.contains(ann.act("livekit", step.action, q)+gus.read(), step.want, `!"namespace":"media"`)
		}
		ann.act("livekit", "enable_microphone_restrictions", q)
		s.admits(s.asGuest(s.Invite, fields{}), `{"type":"enabled","unrestricted_participants":[`)
		s.contains(ann.act("moderation", "send_to_waiting_room", fields{"target": gus.id}), "waiting_room_enabled")
	}, version("2.8"))
}

// watchMicrophoneSource opens the media connection of a join_success. The result reports whether it may publish a microphone.
func (c *tab) watchMicrophoneSource(joinSuccess string) func() bool {
	token := regexp.MustCompile(`"token":"([^"]+)`).FindStringSubmatch(joinSuccess)[1]
	ws, _, err := dialecttest.Dialer(c.site.world).Dial("ws://k3k.test/livekit/rtc?protocol=15&access_token="+token, nil)
	must(c.site.t, err)
	c.site.t.Cleanup(func() { ws.Close() })
	var permitted atomic.Bool
	go func() {
		for {
			var r livekit.SignalResponse
			if _, data, err := ws.ReadMessage(); err != nil || proto.Unmarshal(data, &r) != nil {
				return
			}
			for _, p := range append(r.GetUpdate().GetParticipants(), r.GetJoin().GetParticipant()) {
				if p.GetIdentity() == c.id {
					permitted.Store(slices.Contains(p.GetPermission().GetCanPublishSources(), livekit.TrackSource_MICROPHONE))
				}
			}
		}
	}()
	return func() bool {
		<-time.After(time.Second)
		synctest.Wait()
		return permitted.Load()
	}
}

func TestRestrictedMicrophoneSource(t *testing.T) {
	for v, want := range map[string]string{"2.7": "true false false true true", "2.8": "true true true true true"} {
		atSite(t, func(s *site) {
			join := func(a attempt) (*tab, func() bool) {
				c, got := s.connect(a, "Alex")
				return c, c.watchMicrophoneSource(got)
			}
			ann, moderator := join(s.asUser("ann"))
			_, early := join(s.asGuest(s.Invite, fields{}))
			ann.act("livekit", "enable_microphone_restrictions", fields{"unrestricted_participants": []string{ann.id}})
			_, late := join(s.asGuest(s.Invite, fields{}))
			got := fmt.Sprint(moderator(), early(), late(), " ")
			ann.act("livekit", "disable_microphone_restrictions", fields{})
			s.contains(got+fmt.Sprint(early(), late()), want)
		}, version(v))
	}
}

func TestChatPagesAndSearch(t *testing.T) {
	atSite(t, func(s *site) {
		ann := s.admits(s.asUser("ann"))
		for i := range 101 {
			ann.act("chat", "send_message", fields{"scope": "global", "content": fmt.Sprintf("Line %d.", i)})
			<-time.After(time.Second)
		}
		gus := s.admits(s.asGuest(s.Invite, fields{}), "Line 100.", "Line 1.", "!Line 0.", `"next_index":1}`)
		ann.act("chat", "send_message", fields{"scope": "global", "content": "Later"})
		q := fields{"scope": "global", "message_index": 1, "term": "lINE 0"}
		for _, action := range []string{"get_history_chunk", "search_history"} {
			s.contains(gus.act("chat", action, q), "Line 0.", "!Line 1.", `"next_index":null`)
		}
		ann.act("chat", "clear_history", fields{})
		for _, action := range []string{"get_history_chunk", "search_history"} {
			s.contains(gus.act("chat", action, q), `"messages":[]`)
		}
	}, version("2.8"))
}

func TestUnsupportedFeaturesAreRefused(t *testing.T) {
	atSite(t, func(s *site) {
		s.contains(fmt.Sprint(s.asGuest(s.Invite, fields{"device_secret": "of frontend 2.9"}).err), "bad_request")
		s.contains(fmt.Sprint(s.post("ann", "/rooms", fields{"e2e_encryption": true}).err), "validation_failed")
		must(s.t, s.post("ann", "/rooms", fields{"e2e_encryption": false}).err)
	}, version("2.8"))
	atSite(t, func(s *site) { must(s.t, s.post("ann", "/rooms", fields{"e2e_encryption": true}).err) })
}

func TestDownloadLink(t *testing.T) {
	atSite(t, func(s *site) {
		ann, got := s.connect(s.asUser("ann"), "Ann")
		for _, action := range []string{"start_stream", "stop_stream", "start_stream", "stop_stream"} {
			ann.act("recording", action, fields{"target_ids": []string{idAfter(`"targets":{"`, got)}})
		}
		get := func(user bridge.Secret, path string, out any) error {
			return s.rest(user).Do(s.t.Context(), http.MethodGet, "/rooms/"+s.Room+"/assets"+path, nil, out)
		}
		var assets []struct{ ID string }
		must(s.t, get("ann", "", &assets))
		first, second := "/"+assets[0].ID+"/", "/"+assets[1].ID+"/"
		refused := func(path string) {
			s.t.Helper()
			s.contains(fmt.Sprint(get("", path, new(json.RawMessage))), "403")
		}
		linkOf := func(user bridge.Secret) string {
			var link struct{ URL string }
			must(s.t, get(user, first+"download?redirect=false", &link))
			must(s.t, get("", first+link.URL, nil))
			return link.URL
		}
		must(s.t, get("ann", first+"download", nil))
		s.contains(fmt.Sprint(get("wes", first+"download?redirect=false", nil)), "403")
		s.invite("wes", "user")
		owners, invitees := linkOf("ann"), linkOf("wes")
		s.uninvite("wes")
		refused(first + invitees)
		refused(second + owners)
		refused(first + "file")
		<-time.After(time.Minute + time.Second)
		refused(first + owners)
	})
}
