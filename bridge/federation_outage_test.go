package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func joinFromSite(r *bridgetest.Room, name string, kind bridge.Kind) *bridgetest.Member {
	req := puppetRequest(name, "a")
	req.Kind = kind
	req.Attrs[bridge.AttrSites] = "east"
	return r.Join(req)
}

func setAway(t *testing.T, away bool, members ...*bridgetest.Member) {
	t.Helper()
	for _, m := range members {
		equal(t, "Away", m.Away(t.Context(), away, 20*time.Second), nil)
	}
}

// expectNoticeAfter checks the members' only new notice. An empty kind stands for none.
func expectNoticeAfter(t *testing.T, wait time.Duration, want bridge.NoticeKind, members ...*bridgetest.Member) {
	t.Helper()
	time.Sleep(wait) // virtual time
	synctest.Wait()
	for _, m := range members {
		var got bridge.NoticeKind
		for _, e := range m.Unread() {
			if data, ok := e.(bridge.Data); ok {
				got += data.AsNotice().Kind
			}
		}
		equal(t, "the notices of "+m.At.Self.Name, got, want)
	}
}

func TestOutageOfConnectingSite(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*bridgetest.Room)
		want bridge.NoticeKind
	}{
		"a puppet returns":          {func(r *bridgetest.Room) { joinFromSite(r, "Ann", bridge.Guest) }, bridge.NoticeSiteRestored},
		"only the observer returns": {func(r *bridgetest.Room) { joinFromSite(r, "Server", bridge.Service) }, bridge.NoticeSiteRestored},
		"the route is reversed":     {func(r *bridgetest.Room) { r.Join(importRequest("Ann", "a")) }, bridge.NoticeSiteRestored},
		"another site joins":        {func(r *bridgetest.Room) { r.Join(importRequest("Ann", "b")) }, bridge.NoticeSiteAbandoned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bridgetest.NewRoom(t, bridge.Spec{})
				mo := r.Enter("Mo", bridge.Moderator)
				ann, observer := joinFromSite(r, "Ann", bridge.Guest), joinFromSite(r, "Server", bridge.Service)
				setAway(t, true, ann)
				expectNoticeAfter(t, 10*time.Second, "", mo)
				setAway(t, true, observer)
				expectNoticeAfter(t, 4*time.Second, "", mo)
				setAway(t, false, ann, observer)
				expectNoticeAfter(t, time.Minute, "", mo)

				setAway(t, true, ann, observer)
				expectNoticeAfter(t, 5*time.Second, bridge.NoticeSiteInterrupted, mo)
				expectNoticeAfter(t, time.Minute, "", mo, ann)
				late := r.Enter("Late", bridge.Speaker)
				expectNoticeAfter(t, 0, bridge.NoticeSiteInterrupted, late)
				c.end(r)
				expectNoticeAfter(t, 10*time.Minute, c.want, mo, late)
			})
		})
	}
}

func TestOutageOfListedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		report := func(state string) bridge.SetAttrs {
			return bridge.SetAttrs{Attrs: map[string]string{bridge.AttrVia: "here", bridge.AttrFederationLink: state}}
		}
		r := bridgetest.NewRoom(t, bridge.Spec{})
		mo, first, second := r.Enter("Mo", bridge.Moderator), r.Service(), r.Service()
		r.Enter("No service", bridge.Speaker).Does(report(bridge.FederationDown))
		expectNoticeAfter(t, 0, "", mo)
		first.Does(report(bridge.FederationDown))
		second.Does(report(bridge.FederationDown))
		first.Does(report(bridge.FederationUp))
		expectNoticeAfter(t, time.Hour, bridge.NoticeSiteInterrupted, mo)

		var err error
		mo.Session, err = r.Resume(t.Context(), mo.Detach(t.Context(), time.Minute))
		equal(t, "Resume", err, nil)
		expectNoticeAfter(t, 0, bridge.NoticeSiteInterrupted, mo)
		second.Leaves()
		expectNoticeAfter(t, 0, bridge.NoticeSiteRestored, mo)

		first.Does(report(bridge.FederationDown))
		mo.Unread()
		first.Does(report(""))
		expectNoticeAfter(t, 0, bridge.NoticeSiteAbandoned, mo)
	})
}
