//go:build long && !race

package browser

import (
	"fmt"
	"net/url"
	"testing"

	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/node"
)

// screens lists the displays on which the pages must be usable.
var screens = map[string]Screen{
	"wide":       {Width: 1280, Height: 800},
	"wide-dark":  {Width: 1280, Height: 800, Dark: true},
	"phone":      {Width: 390, Height: 844, Phone: true},
	"phone-dark": {Width: 390, Height: 844, Phone: true, Dark: true},
	"lying":      {Width: 844, Height: 390, Phone: true},
}

// layoutProblems is a script that lists the elements which are too small, extend beyond the screen or their tile,
// or are covered at their centre.
const layoutProblems = `(() => {
	const wrong = [];
	const name = (e) => e.tagName + (e.id ? "#" + e.id : "." + e.className) + " " + e.textContent.slice(0, 20);
	for (const e of document.querySelectorAll(%q)) {
		e.scrollIntoView({ block: "nearest" });
		if (!e.checkVisibility()) continue;
		const r = e.getBoundingClientRect(), box = e.closest(".tile")?.getBoundingClientRect();
		if (r.width < 12 || r.height < 12 || box && r.width < 20) wrong.push(name(e) + " is too small: " + JSON.stringify(r));
		if (box && (r.left < box.left || r.right > box.right || r.bottom > box.bottom)) wrong.push(name(e) + " is outside of its tile");
		if (r.left < -1 || r.top < -1 || r.right > innerWidth + 1 || r.bottom > innerHeight + 1) wrong.push(name(e) + " is outside: " + JSON.stringify(r));
		const top = document.elementFromPoint(r.left + r.width / 2, r.top + r.height / 2);
		if (!top || !(e.contains(top) || top.contains(e))) wrong.push(name(e) + " is below " + (top && name(top)));
	}
	if (document.documentElement.scrollWidth > document.documentElement.clientWidth) wrong.push("the page is too wide");
	return wrong;
})()`

// TestLayout checks that every element of the lobby is visible and reachable on wide screens and phones, even with
// many participants with long names.
func TestLayout(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	const room = "the weekly meeting of everybody who has something to say about the new building"
	for i := range 24 {
		name := fmt.Sprintf("Dr. Wilhelmina Featherstonehaugh-Cholmondeley the %dth of Nether Wallop", i)
		if i%3 == 0 {
			name = fmt.Sprintf("Ann%d", i)
		}
		c, err := client.Join(t.Context(), client.Config{URL: "ws" + n.URL()[len("http"):] + "/ahoy/"}, client.Ticket{Room: room, Name: name, Create: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if err := c.Say(t.Context(), "Supercalifragilisticexpialidocious_without_a_blank_anywhere_in_it_"+name); err != nil {
			t.Fatal(err)
		}
	}
	g := open(t, n, "Maximiliana von und zu Hohenlohe-Waldenburg-Schillingsfuerst", "ahoy", url.Values{"room": {room}, "height": {"240"}})
	looks := func(what, parts string) {
		t.Helper()
		for name, screen := range screens {
			if err := g.Show(t.Context(), screen); err != nil {
				t.Fatal(err)
			}
			if pictures() {
				g.save(what + "-" + name)
			}
			if wrong := eval[[]string](g, fmt.Sprintf(layoutProblems, parts)); len(wrong) > 0 {
				t.Errorf("%s, %s: %q", what, name, wrong)
			}
		}
	}
	looks("entrance", "h1, #headline, #what, #join input, #join button")
	g.run("void window.lobby.join()")
	g.waitJoined()
	g.until("sees all", func(s stats) error {
		if len(s.Participants) != 24 {
			return fmt.Errorf("%d participants", len(s.Participants))
		}
		return nil
	})
	looks("meeting", "h1, #room-name, #badge, .tile, .tile .name, .tile .pin, #controls button, [role=tab], #say input, #say button")
}
