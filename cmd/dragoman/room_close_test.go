package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRoomCloseAndDelete(t *testing.T) {
	url := "--url=" + startNode(t).Admin
	want(t, exitOK, "room", "create", "board", "--keep", "--password-file="+write(t, "pw", "sesame\n"), url)
	want(t, exitOK, "room", "close", "board", url)
	contains(t, want(t, exitOK, "room", "show", "board", url), "the next join opens it", "listener, speaker")
	want(t, exitOK, "room", "create", "brief", url)
	for _, room := range []string{"board", "brief"} {
		want(t, exitOK, "room", "delete", room, url)
		want(t, exitNotFound, "room", "show", room, url)
	}
}

func TestRoomCloseNeverFallsBackToDelete(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			t.Error("room close has sent DELETE")
		}
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"error":{"code":"not_found","message":"unknown API path"}}`)
	}))
	defer old.Close()
	contains(t, want(t, exitFailed, "room", "close", "board", "--url="+old.URL), "too old", "second signal")
}
