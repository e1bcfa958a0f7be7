package k3k_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/dialects/k3k"
)

func (p *planner) readID(user bridge.Secret) string {
	var me struct{ ID string }
	must(p.t, p.rest(user).Do(p.t.Context(), http.MethodGet, "/users/me", nil, &me))
	return me.ID
}

func TestSearchCanBeTurnedOff(t *testing.T) {
	var log strings.Builder
	withPreparedPlanner(t, func(p *planner, _ *store.DB) {
		p.Env.Log = slog.New(slog.NewTextHandler(&log, nil))
		p.configure(func(c *k3k.Config) { c.UserSearch = false })
	}, func(p *planner) {
		if found, err := p.try("GET /users/find?q=ben", ""); err == nil {
			t.Errorf("the search has found %s", found)
		}
		if found, err := p.try("GET /users/"+p.readID("ben"), ""); err == nil {
			t.Errorf("an ID has revealed %s", found)
		}
		p.do("GET /users/"+p.readID("ann"), "")
		event, _ := p.createSeries()
		p.do("POST "+event+"/invites", `{"email":"ben@example.org"}`)
	})
	if !strings.Contains(log.String(), "dialects.k3k.user_search") {
		t.Errorf("the log does not name the key:\n%s", &log)
	}
}

func TestAvatarsNeedAPrefix(t *testing.T) {
	const hash = "8b5a6a28fc840441be692d74a81ccd1a" // of ann@example.org
	for prefix, want := range map[string]string{"": "", "https://avatars.example/": "https://avatars.example/" + hash} {
		atSite(t, func(s *site) {
			var me struct {
				Avatar *string `json:"avatar_url"`
			}
			must(s.t, s.rest("ann").Do(s.t.Context(), http.MethodGet, "/users/me", nil, &me))
			if me.Avatar == nil || *me.Avatar != want {
				s.t.Errorf("the profile's avatar is not %q", want)
			}
			s.admits(s.asUser("ann"), `"avatar_url":"`+want+`"`)
			s.admits(s.asGuest(s.Invite, fields{}), `"avatar_url":"`+want+`"`)
		}, func(c *k3k.Config) { c.AvatarPrefix += prefix })
	}
}
