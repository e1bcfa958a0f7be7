//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dragoman/config"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestDashboardShowsTheWire records a room from the dashboard, finds a refused client in the list of failures, and
// watches one client's signalling with its password redacted.
func TestDashboardShowsTheWire(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Transcripts.VerbatimChat = true // the chat text checks that the view escapes HTML
		c.Transcripts.Dir, c.Rooms = dir, []config.Room{{Name: "board", Secrets: config.Secrets{Speaker: "s3same"}}}
	}})
	b := chromium.tab(t, "dashboard")
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, b.Console())
		}
	}
	shows := func(part, text string) {
		t.Helper()
		must(b.Wait(ctx, fmt.Sprintf("document.querySelector(%q).innerText.includes(%q)", part, text)))
	}
	clicks := func(part, label string) {
		t.Helper()
		must(b.Wait(ctx, fmt.Sprintf("[...document.querySelectorAll(%q)].some((b) => b.checkVisibility() && !b.disabled && b.textContent === %q && !b.click())", part+" button", label)))
	}
	fits := func(what, part string) {
		t.Helper()
		for name, screen := range screens {
			must(b.Show(ctx, screen))
			must(b.Wait(ctx, fmt.Sprintf("((e) => e.scrollWidth <= e.clientWidth)(document.querySelector(%q))", part)))
			if pictures() {
				must(b.Save(ctx, filepath.Join(os.TempDir(), "dragoman-e2e", t.Name()), what+"-"+name))
			}
		}
	}
	must(b.Open(ctx, n.Admin()+"/#diagnostics"))
	must(b.Wait(ctx, "(document.querySelector('#record-room').value = 'board', true)"))
	clicks("#record", "Record")
	shows("#recordings", "board")

	ahoy := client.Config{URL: "ws://" + n.Ports().HTTP + "/ahoy/"}
	if _, err := client.Join(ctx, ahoy, client.Ticket{Room: "board", Name: "Eve", Password: "guess"}); err == nil {
		t.Fatal("a wrong password was accepted")
	}
	ann, err := client.Join(ctx, ahoy, client.Ticket{Room: "board", Name: "Ann", Password: "s3same"})
	must(err)
	defer ann.Close()
	shows("#failures", "Eve")
	shows("#files", "ahoy-board")
	fits("page", "html")

	operator := &guest{T: t, Tab: b, name: "the operator"}
	operator.opensRoom("board")
	clicks("#participants", "Wire")
	shows("#frames", `"password":"‹password1›"`)
	wireButton := `[...document.querySelectorAll("#participants button")].find((b) => b.textContent === "Wire")`
	_, err = Eval[bool](ctx, b, fmt.Sprintf(reopenScript, "#wire", `document.getElementById("wire-close")`, wireButton))
	must(err)
	must(ann.Say(ctx, "good <b>morning</b>"))
	shows("#frames", "morning")
	must(b.Wait(ctx, "!document.querySelector('#frames b') && !document.body.innerHTML.includes('s3same')"))
	fits("wire", "#frames")
	clicks("#wire", "Close")

	operator.visits("diagnostics")
	clicks("#recordings", "Stop")
	must(b.Wait(ctx, "!document.querySelector('#recordings table')"))
	shows("#files", "Download")
	if thrown := b.Thrown(); len(thrown) > 0 {
		t.Errorf("the page has thrown %q", thrown)
	}
}
