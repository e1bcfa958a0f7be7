package ctl

import "testing"

func TestMoveRoomToQuery(t *testing.T) {
	for target, want := range map[string]string{
		roomPath("..") + "/close":       "/api/v1/rooms/-/close?room=..",
		roomPath(".") + "?strict=true":  "/api/v1/rooms/-?room=.&strict=true",
		roomPath("/"):                   "/api/v1/rooms/-?room=%2F",
		roomPath("a/..") + "?departed=": "/api/v1/rooms/a%2F..?departed=",
		"/api/v1/rooms?unlisted=true":   "/api/v1/rooms?unlisted=true",
	} {
		if got := moveRoomToQuery(target); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}
