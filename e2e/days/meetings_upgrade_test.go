//go:build long && !race

package days

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
)

// TestMeetingsThroughAnUpgrade starts meetings on the previous release, and hands them over.
func TestMeetingsThroughAnUpgrade(t *testing.T) {
	const rooms = `rooms: [{name: board, max: %d, password: members, secrets: {moderator: chair}}]`
	far := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(far.Close)
	c := installCluster(t, "old", "new")
	old, current := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	c.configure(`{drain: {spread: 0s}}`)
	c.configure(rooms, 20)
	c.configure(`livekit: [{name: far, url: "ws://%s", key: key, secret: a-secret-of-at-least-32-characters, rooms: [board]}]`, far.Listener.Addr())
	old.addProvider()
	doctor := old.start().browser("Doctor", "192.0.2.3")
	doctor.signOn()
	practice, code := doctor.createWithLink("rooms", fields{"title": "Practice", "waiting_room": true})
	doctor.is(inside, doctor.join(practice, ""))
	doctor.do("say", fields{"text": "about the first patient"})
	c.owner("board")
	old.run("room", "unpeer", "board")
	current.start()
	awaitCluster(old, current)

	chair, stranger := current.browser("Chair", "192.0.2.1"), current.browser("Stranger", "198.51.100.1")
	chair.is(inside, chair.join("board", "chair"))
	chair.do("waitingRoom", fields{"on": true})
	nurse, patient := current.browser("Nurse", "192.0.2.4"), current.browser("Patient", "198.51.100.2")
	nurse.is(inside, nurse.join(practice, current.link(practice, "--moderator")))
	doctor.leave()
	old.drain()

	patient.is(waiting, patient.joinWith(fields{"invite": code}))
	nurse.admit(patient)
	patient.findsChat()
	nurse.is(inside, nurse.reload())
	nurse.findsChat("about the first patient")

	current.configure(rooms, 50)
	current.run("node", "reload")
	current.prints(current.run("room", "show", "board", "-o", "json"), `"max": 50`)
	stranger.is(waiting, stranger.join("board", "members"))
	chair.try("end", nil)
	stranger.sees("ended", "")
	_, err = current.try("room", "unpeer", "board")
	current.prints(fmt.Sprint(err), "not peered")
	current.stop()
}
