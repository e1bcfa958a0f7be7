//go:build long && !race

package browser

import (
	"testing"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/media/live/output/outputtest"
)

// TestDashboardStreams starts, changes, stops and deletes a stream, and revokes its watch link.
func TestDashboardStreams(t *testing.T) {
	t.Parallel()
	destination := outputtest.NewServer(t)
	destination.Set(outputtest.Behavior{RefusedKey: "planted-refused"})
	server := "rtmp://" + destination.Listen(t) + "/app/"
	n := node.Start(t, node.Options{Config: node.FakeStreams})
	client := node.Operator(n.Admin())
	_, err := client.Create(t.Context(), admin.Spec{ID: "townhall"})
	check(t, err)
	operator := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, operator.Open(t.Context(), n.Admin()))
	operator.run("window.confirm = () => true")
	operator.opensRoom("townhall")
	operator.presses("#room-actions button", "Stream")
	operator.waitFor(`document.getElementById("stream-room").value === "townhall"`)
	goLive := func(url string) {
		operator.types("stream-room", "townhall")
		operator.types("stream-url", url)
		operator.presses("#stream-start button", "Go live")
	}

	goLive("https://example.org/planted")
	operator.shows("#problem", "must start with rtmp://")
	goLive(server + "planted-accepted")
	operator.shows("#stream-list .output", "{pla...ted}")
	operator.shows("#stream-link a", "http")
	goLive(server + "planted-refused")
	operator.shows("#stream-list", "check the stream key")
	operator.visits("rooms")
	operator.shows("#rooms", "public stream")
	operator.visits("media")
	operator.waitFor(`!document.body.innerHTML.includes("planted") && !document.getElementById("stream-url").value`)
	operator.run(`document.querySelector("main").prepend(document.getElementById("stream-title").parentNode)`) // into the screenshots
	operator.checkAccessibility("streams")

	operator.run(`window.revoked = document.getElementById("stream-link-url").innerText`)
	operator.presses("#stream-link button", "Revoke")
	operator.waitFor(`![window.revoked, ""].includes(document.getElementById("stream-link-url").textContent)`)
	operator.run(`((e) => { e.value = "speaker"; e.dispatchEvent(new Event("change")); })(document.querySelector("#stream-list select"))`)
	operator.waitFor(`document.querySelector("#stream-list option[selected]").value === "speaker"`)
	operator.presses("#stream-list button", "Remove rtmp:")
	operator.shows("#stream-list", "finished")
	operator.presses("#stream-list button", "Stop")
	operator.presses("#stream-list button", "Delete")
	operator.waitFor(`!document.querySelector("#stream-list table")`)
}
