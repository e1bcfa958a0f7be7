//go:build !race || long

package whip

import (
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge/sdpscan"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func timeout(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// send sends a request and checks its status. header lists names and values.
func send(t *testing.T, want int, method, url, body string, header ...string) (http.Header, string) {
	t.Helper()
	r := must(http.NewRequestWithContext(timeout(t), method, url, strings.NewReader(body)))(t)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Close = true
	res := must(http.DefaultClient.Do(r))(t)
	defer res.Body.Close()
	text := string(must(io.ReadAll(res.Body))(t))
	if res.StatusCode != want {
		t.Fatalf("%s %s: status %d, want %d: %s", method, url, res.StatusCode, want, text)
	}
	return res.Header, text
}

func post(t *testing.T, want int, url, token, offer string) (http.Header, string) {
	t.Helper()
	return send(t, want, "POST", url, offer, "Content-Type", "application/sdp", "Authorization", "Bearer "+token)
}

type client struct {
	*synth.Peer
	offer, answer, location string
	source                  uint32
}

// connect starts a session, and waits until it is connected.
func connect(t *testing.T, url, token string) client {
	t.Helper()
	return connectWith(t, synth.Config{Sparse: true, FewCodecs: true}, url, token)
}

func connectWith(t *testing.T, cfg synth.Config, url, token string) client {
	t.Helper()
	devices := synth.NewClient(cfg)
	t.Cleanup(devices.Close)
	c := client{Peer: must(devices.Peer())(t), source: devices.Source()}
	t.Cleanup(func() { _ = c.Close() })
	if strings.Contains(url, "/whep/") {
		check(t, c.Subscribe(1, 1))
	} else {
		check(t, c.Publish(true, true))
	}
	c.offer = must(c.Offer(timeout(t)))(t)
	header, answer := post(t, 201, url, token, c.offer)
	c.answer, c.location = answer, header.Get("Location")
	check(t, c.Accept(timeout(t), answer))
	check(t, c.WaitConnected(timeout(t)))
	return c
}

func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	operator := &ctl.Client{Base: nodes[0].Admin()}
	key := must(operator.CreateStreamKey(t.Context(), admin.StreamKeyRequest{Room: "a/b c", Name: "Stage"}))(t)
	encoder := connect(t, key.URL, key.Key)
	player := connect(t, nodes[1].URL()+"/whep/a/b%20c?name=Foyer", "")
	player.await(t, "video", showing(encoder))
	post(t, 422, key.URL+"2", "", strings.ReplaceAll(encoder.offer, "VP8/", "H261/"))

	// The player's node forwards the encoder's ICE restart.
	restart := sdpscan.Lines(must(encoder.Restart(timeout(t)))(t))
	_, fragment := send(t, 200, "PATCH", nodes[1].URL()+encoder.location,
		"a=ice-ufrag:"+restart.Value("ice-ufrag")+"\r\na=ice-pwd:"+restart.Value("ice-pwd")+"\r\n",
		"Content-Type", "application/trickle-ice-sdpfrag", "If-Match", "*")
	answer := encoder.answer
	for _, name := range []string{"ice-ufrag", "ice-pwd"} {
		value := sdpscan.Lines(fragment).Value(name)
		if value == "" || strings.Contains(answer, value) || !sdpscan.Lines(fragment).Has("candidate") {
			t.Fatalf("the fragment lacks candidates or a new %s:\n%s", name, fragment)
		}
		answer = regexp.MustCompile("a="+name+`:\S+`).ReplaceAllLiteralString(answer, "a="+name+":"+value)
	}
	check(t, encoder.Accept(timeout(t), answer))
	late := connect(t, nodes[0].URL()+"/whep/a/b%20c", "")
	late.await(t, "video", showing(encoder))

	send(t, 200, "DELETE", nodes[1].URL()+late.location, "")
	if keys := must(operator.StreamKeys(t.Context(), "a/b c"))(t); len(keys) != 1 || keys[0].ID != key.ID || keys[0].Key != "" {
		t.Errorf("listed keys: %+v", keys)
	}
	check(t, (&ctl.Client{Base: nodes[1].Admin()}).DeleteStreamKey(t.Context(), key.ID))
	send(t, 404, "DELETE", nodes[0].URL()+encoder.location, "")
	post(t, 401, key.URL, key.Key, encoder.offer)
}

func TestDisabled(t *testing.T) {
	t.Parallel()
	if config.Default().WHIP.Enabled {
		t.Error("WHIP is enabled by default")
	}
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.WHIP.Enabled, c.Lobby.Enabled = false, false }})
	post(t, 404, n.URL()+"/whip/demo", "", "v=0")
	post(t, 501, n.URL()+"/livekit/whip/v1", token(t, &auth.VideoGrant{RoomJoin: true, Room: "demo"}), "v=0")
	send(t, 501, "GET", n.Admin()+"/api/v1/stream-keys", "")
}

func token(t *testing.T, grant *auth.VideoGrant) string {
	return must(auth.NewAccessToken("devkey", "secret").SetIdentity("ann").SetVideoGrant(grant).SetValidFor(time.Hour).ToJWT())(t)
}

func withGrant(t *testing.T, grant *auth.VideoGrant) context.Context {
	return must(twirp.WithHTTPRequestHeaders(timeout(t), http.Header{"Authorization": {"Bearer " + token(t, grant)}}))(t)
}

func fails(t *testing.T, want twirp.ErrorCode) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if e, ok := err.(twirp.Error); !ok || e.Code() != want { //nolint:errorlint // the client does not wrap it
			t.Errorf("error %v, want %s", err, want)
		}
	}
}

func TestLiveKitToken(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	url := n.URL() + "/livekit/whip/v1"
	encoder := connect(t, url, token(t, &auth.VideoGrant{RoomJoin: true, Room: "demo"}))
	post(t, 401, url, "", encoder.offer)
	post(t, 403, url, token(t, &auth.VideoGrant{RoomJoin: true, Room: "demo", CanPublish: new(false)}), encoder.offer)

	rooms := livekit.NewRoomServiceProtobufClient(n.URL()+"/livekit", http.DefaultClient)
	ctx := withGrant(t, &auth.VideoGrant{RoomAdmin: true, Room: "demo"})
	ann := must(rooms.GetParticipant(ctx, &livekit.RoomParticipantIdentity{Room: "demo", Identity: "ann"}))(t)
	if len(ann.GetTracks()) != 2 {
		t.Fatalf("tracks: %v", ann.GetTracks())
	}
	for _, muted := range []bool{true, false} { // an encoder cannot unmute itself, so the application may
		must(rooms.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{Room: "demo", Identity: "ann", TrackSid: ann.GetTracks()[0].GetSid(), Muted: muted}))(t)
	}
	send(t, 200, "DELETE", n.URL()+encoder.location, "")
}

// ingressEvents starts a webhook receiver that passes on the events of ingresses.
func ingressEvents(t *testing.T) (url string, next func() *livekit.WebhookEvent) {
	events := make(chan *livekit.WebhookEvent, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if e := new(livekit.WebhookEvent); protojson.Unmarshal(body, e) == nil && e.GetIngressInfo() != nil {
			events <- e
		}
	}))
	t.Cleanup(receiver.Close)
	return receiver.URL, func() *livekit.WebhookEvent {
		select {
		case e := <-events:
			return e
		case <-timeout(t).Done():
			return nil
		}
	}
}

func TestIngress(t *testing.T) {
	t.Parallel()
	receiver, nextEvent := ingressEvents(t)
	transcripts := t.TempDir()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{"webhooks": []any{map[string]any{"url": receiver}}}}}
		c.Transcripts.Dir, c.Transcripts.Dialects = transcripts, []string{"livekit"}
	}})
	api, ctx := livekit.NewIngressProtobufClient(n.URL()+"/livekit", http.DefaultClient), withGrant(t, &auth.VideoGrant{IngressAdmin: true})
	q := &livekit.CreateIngressRequest{InputType: livekit.IngressInput_WHIP_INPUT, RoomName: "demo", ParticipantIdentity: "obs"}
	fails(t, twirp.Unauthenticated)(api.CreateIngress(withGrant(t, &auth.VideoGrant{RoomCreate: true}), q))
	fails(t, twirp.Unimplemented)(api.CreateIngress(ctx, &livekit.CreateIngressRequest{RoomName: "demo", ParticipantIdentity: "obs"}))
	fails(t, twirp.InvalidArgument)(api.CreateIngress(ctx, &livekit.CreateIngressRequest{InputType: q.GetInputType(), RoomName: "demo"}))
	in := must(api.CreateIngress(ctx, q))(t)
	id := in.GetIngressId()
	fails(t, twirp.NotFound)(api.DeleteIngress(withGrant(t, &auth.VideoGrant{IngressAdmin: true, Room: "other"}), &livekit.DeleteIngressRequest{IngressId: id}))
	must(api.UpdateIngress(ctx, &livekit.UpdateIngressRequest{IngressId: id, Enabled: new(false), ParticipantName: "Stage"}))(t)
	post(t, 403, in.GetUrl(), in.GetStreamKey(), "v=0")
	must(api.UpdateIngress(ctx, &livekit.UpdateIngressRequest{IngressId: id, Enabled: new(true)}))(t)

	expect := func(event string, status livekit.IngressState_Status) {
		t.Helper()
		if e := nextEvent(); e.GetEvent() != event || e.GetIngressInfo().GetIngressId() != id || e.GetIngressInfo().GetStreamKey() != "" {
			t.Fatalf("webhook %v, want %s", e, event)
		}
		all := must(api.ListIngress(ctx, &livekit.ListIngressRequest{RoomName: "demo"}))(t).GetItems()
		if len(all) != 1 || all[0].GetState().GetStatus() != status || all[0].GetStreamKey() != in.GetStreamKey() {
			t.Fatalf("ingresses after %s: %v", event, all)
		}
	}
	encoder := connect(t, in.GetUrl()+"/"+in.GetStreamKey(), "")
	expect("ingress_started", livekit.IngressState_ENDPOINT_PUBLISHING)
	rooms := livekit.NewRoomServiceProtobufClient(n.URL()+"/livekit", http.DefaultClient)
	p := must(rooms.GetParticipant(withGrant(t, &auth.VideoGrant{RoomAdmin: true, Room: "demo"}), &livekit.RoomParticipantIdentity{Room: "demo", Identity: "obs"}))(t)
	if p.GetKind() != livekit.ParticipantInfo_INGRESS || p.GetName() != "Stage" {
		t.Errorf("participant: %v", p)
	}
	send(t, 200, "DELETE", n.URL()+encoder.location, "")
	expect("ingress_ended", livekit.IngressState_ENDPOINT_INACTIVE)

	encoder = connect(t, in.GetUrl(), in.GetStreamKey())
	must(api.UpdateIngress(ctx, &livekit.UpdateIngressRequest{IngressId: id, Enabled: new(false)}))(t)
	send(t, 404, "DELETE", n.URL()+encoder.location, "")
	must(api.UpdateIngress(ctx, &livekit.UpdateIngressRequest{IngressId: id, Enabled: new(true)}))(t)

	basic := base64.StdEncoding.EncodeToString([]byte("any:" + in.GetStreamKey()))
	send(t, 201, "POST", in.GetUrl()+"/", encoder.offer, "Content-Type", "application/sdp", "Authorization", "Basic "+basic)
	encoder = connect(t, in.GetUrl()+"/"+in.GetStreamKey()+"/", "")
	must(api.DeleteIngress(ctx, &livekit.DeleteIngressRequest{IngressId: id}))(t)
	send(t, 404, "DELETE", n.URL()+encoder.location, "")
	post(t, 401, in.GetUrl(), in.GetStreamKey(), encoder.offer)

	check(t, n.Close())
	for _, file := range must(filepath.Glob(filepath.Join(transcripts, "*")))(t) {
		if text, _ := os.ReadFile(file); strings.Contains(string(text), in.GetStreamKey()) || strings.Contains(string(text), basic) ||
			strings.Contains(string(text), filepath.Base(encoder.location)) {
			t.Errorf("a transcript contains a secret:\n%s", text)
		}
	}
}
