package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/e2e/testkit/vacant"
)

// recordVisit records what visit does at the recorder's address. It returns the transcript's file, the recorder's
// output and its error.
func recordVisit(t *testing.T, upstream, dialect string, visit func(at string), flags ...string) (file, output string, err error) {
	t.Helper()
	at, file := vacant.Addr(t), filepath.Join(t.TempDir(), dialect, "meeting.jsonl") // record creates the directory
	c, log := program(t, append([]string{"record", "--listen", at, "--upstream", upstream, "--dialect", dialect, "--out", file}, flags...)...)
	wait(t, "the recorder", func() bool {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", at)
		return err == nil && conn.Close() == nil
	})
	visit(at)
	c.Signal(syscall.SIGTERM)
	err = c.Wait()
	return file, log.String(), err
}

func TestRecordingWithoutSignallingFails(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	file, output, err := recordVisit(t, server.URL, "spreed", func(at string) {
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + at + "/api/v1/config")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	})
	if err == nil {
		t.Error("record succeeded")
	}
	contains(t, output, "has no signalling")
	for _, command := range []string{"learn", "replay"} {
		contains(t, want(t, exitFailed, command, file, "--target", server.URL), "has no signalling", "--http-only")
		want(t, exitOK, command, file, "--target", server.URL, "--http-only")
	}
}

// tokenServer is a LiveKit server that admits the holders of a token and announces them and the others.
func tokenServer(t *testing.T, secret string, others ...*livekit.ParticipantInfo) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var claims *auth.ClaimGrants
		token, err := auth.ParseAPIToken(r.FormValue("access_token"))
		if err == nil {
			_, claims, err = token.Verify(secret)
		}
		if err != nil {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer ws.Close()
		_ = ws.WriteMessage(websocket.BinaryMessage, marshal(t, &livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: &livekit.JoinResponse{
			Room: &livekit.Room{Name: claims.Video.Room}, SubscriberPrimary: true, OtherParticipants: others,
			Participant: &livekit.ParticipantInfo{Sid: "PA_" + claims.Identity, Identity: claims.Identity, Metadata: claims.Metadata},
		}}}))
		for err == nil {
			_, _, err = ws.ReadMessage()
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// recordJoin records a client that joins a tokenServer.
func recordJoin(t *testing.T, upstream, secret string) (file, output string) {
	t.Helper()
	token, err := auth.NewAccessToken("web", secret).SetIdentity("ann").SetMetadata("host").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "team"}).ToJWT()
	if err != nil {
		t.Fatal(err)
	}
	file, output, err = recordVisit(t, upstream, "livekit", func(at string) {
		ws, _, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+at+"/rtc?access_token="+token, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ws.Close() })
		if _, _, err := ws.ReadMessage(); err != nil {
			t.Fatal(err)
		}
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return file, output
}

func TestLiveKitTokensAreSignedAgain(t *testing.T) {
	t.Setenv("LIVEKIT_API_KEY", "")
	old, target := tokenServer(t, "old-secret"), tokenServer(t, "new-secret")
	file, _ := recordJoin(t, old, "old-secret")
	if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "eyJhbGci") {
		t.Errorf("%v, or a token is in\n%s", err, text)
	}
	oldKey := write(t, "keys", "web: old-secret\n")
	contains(t, want(t, exitUsage, "replay", file, "--target", target), "--livekit-key-file")
	contains(t, want(t, exitOK, "learn", file, "--target", old, "--runs", "1", "--livekit-key-file", oldKey), "run 1", "0 varying values")
	for _, command := range []string{"learn", "replay"} {
		contains(t, want(t, exitFailed, command, file, "--target", target, "--livekit-key-file", oldKey), "status 401")
	}
	t.Setenv("LIVEKIT_API_KEY", "web")
	t.Setenv("LIVEKIT_API_SECRET", "new-secret")
	contains(t, want(t, exitOK, "replay", file, "--target", target, "--strict"), "matches")
}

func TestRecordWarnsOfOutsiders(t *testing.T) {
	server := tokenServer(t, "secret", &livekit.ParticipantInfo{Sid: "PA_bob", Identity: "bob"})
	file, output := recordJoin(t, server, "secret")
	contains(t, output, "WARNING", "cannot be replayed: 1 of the meeting's participants")
	for _, command := range []string{"learn", "replay"} {
		contains(t, want(t, exitFailed, command, file, "--target", server, "--livekit-key-file", write(t, "keys", "web: secret")), "record again")
	}
}
