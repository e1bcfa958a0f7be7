//go:build long && !race

package browser

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"dragoman/cmd/ctl"
	dragoman "dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit"
)

// TestDashboardRevokesALink lists a room's grants on all screens, and revokes the link of a present participant.
func TestDashboardRevokesALink(t *testing.T) {
	t.Parallel()
	b := chromium.tab(t, "dashboard")
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, b.Console())
		}
	}
	const free = "127.0.0.1:0"
	c := config.Development()
	c.HTTP.Listen, c.Admin.Listen, c.Media.UDP, c.Media.TCP = free, free, free, free
	c.Rooms = []config.Room{{Name: "board", Password: "sesame"}}
	s, err := dragoman.New(c, dragoman.Options{})
	check(err)
	check(s.Start(t.Context()))
	defer s.Close()
	api := &ctl.Client{Base: "http://" + s.Ports().Admin}
	link, err := api.Link(ctx, "board", admin.LinkRequest{Moderator: true})
	check(err)
	mo, err := client.Join(ctx, client.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "<b>Mo</b>", Password: link.Key})
	check(err)
	defer mo.Close()

	const button = "[...document.querySelectorAll('#room-actions button')].find(b => b.innerText === 'Access and links')"
	const row = "[...document.querySelectorAll('#grants-list tr')].find(r => r.innerText.includes('<b>Mo</b>'))"
	check(b.Open(ctx, api.Base+"/#room/board"))
	check(b.Wait(ctx, "!!"+button+" && !"+button+".click()"))
	check(b.Wait(ctx, "!!"+row))
	for name, screen := range screens {
		check(b.Show(ctx, screen))
		if pictures() {
			check(b.Save(ctx, filepath.Join(os.TempDir(), "dragoman-e2e", t.Name()), name))
		}
		check(b.Wait(ctx, "(e => e.scrollWidth <= e.clientWidth)(document.querySelector('#grants-list article'))"))
	}
	check(b.Wait(ctx, "(window.confirm = () => true, !"+row+".querySelector('button').click())"))
	check(b.Wait(ctx, "!document.querySelector('#grants-list').innerText.includes('link-')"))
}
