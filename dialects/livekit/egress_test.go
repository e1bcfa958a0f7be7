package livekit_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// stubRecorder stores requests and plans, and captures nothing. Its pages have two entries.
type stubRecorder struct {
	recording.Service
	recording.Streamer
	mu      sync.Mutex
	all     []recording.Recording
	plans   map[bridge.RoomID][]byte
	refusal error // of SetPlan

	cannotStream error
}

func (s *stubRecorder) Start(_ context.Context, req recording.Request) (recording.Recording, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, recording.Recording{Request: req, ID: bridge.NewUUID(), State: recording.Starting, Created: time.Now(), Updated: time.Now()})
	return s.all[len(s.all)-1], nil
}

// update changes a recording and returns it.
func (s *stubRecorder) update(id bridge.UUID, change func(*recording.Recording) error) (recording.Recording, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.all, func(r recording.Recording) bool { return r.ID == id })
	if i < 0 {
		return recording.Recording{}, bridge.Errorf(bridge.NotFound, "no such recording")
	}
	err := change(&s.all[i])
	return s.all[i], err
}

func (s *stubRecorder) Get(_ context.Context, id bridge.UUID) (recording.Recording, error) {
	return s.update(id, func(*recording.Recording) error { return nil })
}

func (s *stubRecorder) Control(_ context.Context, id bridge.UUID, _ recording.Action) (recording.Recording, error) {
	return s.update(id, func(r *recording.Recording) error {
		if !r.State.Running() {
			return bridge.Errorf(bridge.Closed, "the capture has ended")
		}
		r.State = recording.Ending
		return nil
	})
}

func (s *stubRecorder) List(_ context.Context, f recording.Filter) ([]recording.Recording, int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(s.all), func(r recording.Recording) bool {
		return f.Room != "" && r.Room != f.Room || f.Dialect != "" && r.Dialect != f.Dialect || f.Unfinished && r.State.Finished()
	})
	return found[f.Offset:min(f.Offset+2, len(found))], len(found), nil
}

func (s *stubRecorder) SetPlan(_ context.Context, room bridge.RoomID, _ string, plan []byte, _ ...recording.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plans[room] = plan
	return s.refusal
}

func (s *stubRecorder) last() recording.Recording {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[len(s.all)-1]
}

func (s *stubRecorder) plan(room bridge.RoomID) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.plans[room]
}

const listedWebhook = "http://app.test/hook?planted"

// withRecorder is like inBubble, for a node with a recorder and outside development mode. The room r is open.
func withRecorder(t *testing.T, f func(t *testing.T, w *world, rec *stubRecorder), configure ...func(*dialect.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w, rec := &world{dialecttest.New(t, dialecttest.Options{})}, &stubRecorder{plans: map[bridge.RoomID][]byte{}}
		w.Engine.Connects, w.Env.Dev, w.Env.Recorder = true, false, rec
		w.Env.Config = dialecttest.Section(func(c *dialect.Config) {
			c.Keys, c.OpenRooms, c.Webhooks = []dialect.Key{{Key: "devkey", Secret: "secret"}}, []string{"r"}, []dialect.Webhook{{URL: listedWebhook}}
			for _, change := range configure {
				change(c)
			}
		})
		w.Open(dialect.New())
		defer func() {
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		}()
		f(t, w, rec)
	})
}

// egressClient calls the Egress service with a grant.
type egressClient struct {
	w     *world
	grant *auth.VideoGrant
}

func (w *world) egress() egressClient { return egressClient{w, &auth.VideoGrant{RoomRecord: true}} }

// Do implements livekit.HTTPClient.
func (c egressClient) Do(r *http.Request) (*http.Response, error) {
	token, err := auth.NewAccessToken("devkey", "secret").SetVideoGrant(c.grant).ToJWT()
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	return dialecttest.HTTPClient(c.w.Local).Transport.RoundTrip(r)
}

func (c egressClient) api() livekit.Egress {
	return livekit.NewEgressProtobufClient("http://dragoman.test", c)
}

// call sends the JSON members of a request for the room r.
func (c egressClient) call(method, members string) (*livekit.EgressInfo, error) {
	c.w.T.Helper()
	body := strings.NewReader(`{"room_name":"r",` + members + `}`)
	r, err := http.NewRequestWithContext(c.w.T.Context(), http.MethodPost, "http://dragoman.test"+livekit.EgressPathPrefix+method, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	resp, err := c.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var raw json.RawMessage
	var failure struct{ Code, Msg string }
	if err := json.NewDecoder(resp.Body).Decode(&raw); err != nil {
		return nil, err
	}
	if json.Unmarshal(raw, &failure) == nil && failure.Code != "" {
		return nil, twirp.NewError(twirp.ErrorCode(failure.Code), failure.Msg)
	}
	info := &livekit.EgressInfo{}
	return info, protojson.Unmarshal(raw, info)
}

// publishBoth joins with a camera and a microphone, and returns a replacer for $mic and $cam.
func (w *world) publishBoth(identity string) *strings.Replacer {
	p := w.join(identity)
	p.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
	p.do(addTrack("cam", livekit.TrackSource_CAMERA))
	p.do(offer("audio 0 mic", "video 1 cam"))
	tracks := p.participantNamed(strings.ToUpper(identity)).GetTracks()
	return strings.NewReplacer("$mic", tracks[0].GetSid(), "$cam", tracks[1].GetSid())
}

// summarize lists the fields of a request that are set.
func summarize(r recording.Request) string {
	words := []string{string(r.Scope), string(r.Format), string(r.Layout)}
	for word, set := range map[string]bool{
		"+audio": !r.Audio.IsZero(), "+video": !r.Video.IsZero(), "+participant": !r.Participant.IsZero(), "+screen": r.Source == bridge.Screen,
		"+audio_only": r.AudioOnly, "+video_only": r.VideoOnly, "+s3": r.S3 != nil,
	} {
		if set {
			words = append(words, word)
		}
	}
	slices.Sort(words[3:])
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ") + ": " + r.Path
}

func TestEgressRequests(t *testing.T) {
	const room, track, composite, participant = "StartRoomCompositeEgress", "StartTrackEgress", "StartTrackCompositeEgress", "StartParticipantEgress"
	const file, output, now = `"file_outputs":[{"filepath":"f"}]`, `"outputs":[{"file":{"filepath":"f"}}]`, "2000-01-01T000000"
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("Captures")
		sids := w.publishBoth("../ann")
		for _, c := range [][3]string{
			{room, `"layout":"single-speaker-dark","file_outputs":[{}]`, "room mp4 single-speaker: r-" + now},
			{room, `"audio_only":true,"file":{"filepath":"a/"}`, "room ogg +audio_only: a/r-" + now},
			{room, `"audio_only":true,"file":{},"file_outputs":[{"file_type":"MP3","filepath":"{utc}"}]`, "room mp3 +audio_only: 20000101000000500"},
			{participant, `"identity":"Captures","file_outputs":[{"filepath":"{publisher_identity}/f"}]`, "participant mp4 +participant: _Captures/f"},
			{room, `"video_only":true,"webhooks":[{"url":"` + listedWebhook + `"}],` + file, "room mp4 +video_only: f"},
			{participant, `"identity":"../ann","screen_share":true,"file_outputs":[{}]`, "participant mp4 +participant +screen: _._ann-" + now},
			{composite, `"audio_track_id":"$mic","video_track_id":"$cam",` + file, "tracks mp4 +audio +video: f"},
			{composite, `"audio_track_id":"$mic",` + file, "tracks ogg +audio +audio_only: f"},
			{track, `"track_id":"$mic","file":{"s3":{"bucket":"b"}}`, "tracks native +audio +s3: $mic-" + now},
			{
				track, `"track_id":"$cam","file":{"filepath":"{room_name}/{publisher_identity}/{track_type}-{track_source}-{track_id}"}`,
				"tracks native +video: r/_._ann/video-camera-$cam",
			},
			{"StartEgress", `"template":{"layout":"grid"},"storage":{"s3":{"bucket":"b"}},` + output, "room mp4 grid +s3: f"},
			{"StartEgress", `"media":{"audio":{"capture_all":true}},` + output, "room ogg +audio_only: f"},
			{"StartEgress", `"media":{"video_track_id":"$cam","audio":{"routes":[{"track_id":"$mic"}]}},` + output, "tracks mp4 +audio +video: f"},
			{"StartEgress", `"media":{"participant_video":{"identity":"../ann"}},` + output, "participant mp4 +participant +video_only: f"},
			{"StartEgress", `"media":{"audio":{"routes":[{"participant_identity":"../ann"}]}},` + output, "participant ogg +audio_only +participant: f"},
		} {
			if _, err := w.egress().call(c[0], sids.Replace(c[1])); err != nil {
				t.Errorf("%s: %v", c[1], err)
			} else if got, want := summarize(rec.last().Request), sids.Replace(c[2]); got != want {
				t.Errorf("%s:\ngot  %s\nwant %s", c[1], got, want)
			}
		}
		accepted := rec.last().ID
		for _, c := range [][4]string{
			{"StartWebEgress", file, "unimplemented", "StartWebEgress"},
			{room, `"custom_base_url":"https://app.test",` + file, "unimplemented", "custom_base_url"},
			{room, `"advanced":{"video_codec":"VP8"},` + file, "unimplemented", "advanced.video_codec"},
			{room, `"advanced":{"audio_codec":"OPUS"},` + file, "unimplemented", "advanced.audio_codec"},
			{room, `"audio_only":true,"advanced":{"audio_bitrate":64},` + file, "unimplemented", "advanced.audio_bitrate"},
			{room, `"file_outputs":[{"gcp":{}}]`, "unimplemented", "file_outputs[0].gcp"},
			{room, `"file":{"s3":{"bucket":"b","proxy":{}}}`, "unimplemented", "file.s3.proxy"},
			{track, `"track_id":"$mic","websocket_url":"ws://app.test"`, "unimplemented", "websocket_url"},
			{"StartEgress", `"template":{},"outputs":[{"images":{}}]`, "unimplemented", "outputs[0].images"},
			{"StartEgress", `"media":{"video_track_id":"$cam","audio":{"routes":[{"participant_identity":"a"}]}},` + output, "unimplemented", "routes[0]"},
			{"StartEgress", `"media":{"participant_video":{},"audio":{"routes":[{"track_id":"$mic"}]}},` + output, "invalid_argument", "identity"},
			{"StartEgress", `"media":{"audio":{"routes":[{"track_id":"$mic","exclude":true}]}},` + output, "unimplemented", "routes[0].exclude"},
			{"StartEgress", output, "invalid_argument", "template"},
			{room, `"layout":"grid"`, "invalid_argument", "file_outputs"},
			{room, `"file_outputs":[{},{}]`, "invalid_argument", "file_outputs"},
			{room, `"layout":"mosaic",` + file, "invalid_argument", "layout"},
			{room, `"file":{"file_type":"OGG"}`, "invalid_argument", "file_type"},
			{room, `"file":{"s3":{"bucket":"b","endpoint":"https://a:b@s3.test"}}`, "invalid_argument", "endpoint"},
			{room, `"file":{"filepath":"` + strings.Repeat("x", recording.MaxMeta) + `"}`, "invalid_argument", "at most"},
			{room, `"webhooks":[{"url":"http://other.test"}],` + file, "permission_denied", "dialects.livekit.webhooks"},
			{participant, `"identity":"bob",` + file, "not_found", "participant"},
			{composite, `"audio_track_id":"$cam",` + file, "not_found", "audio track"},
			{track, `"track_id":"TR_x","file":{}`, "not_found", "track"},
		} {
			_, err := w.egress().call(c[0], sids.Replace(c[1]))
			wantTwirpError(t, c[1][:min(len(c[1]), 80)], err, twirp.ErrorCode(c[2]), c[3])
		}
		if rec.last().ID != accepted {
			t.Error("a refused request has started a recording")
		}
	})
}

func TestEgressEncoding(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		for members, want := range map[string]recording.Encoding{
			`"preset":"PORTRAIT_H264_1080P_60"`: {Width: 1080, Height: 1920, FrameRate: 60, VideoBitrate: 6000},
			`"advanced":{"width":640,"depth":24,"framerate":15,"audio_codec":"AAC","audio_bitrate":64,"audio_frequency":44100,` +
				`"video_codec":"H264_MAIN","video_bitrate":900,"key_frame_interval":0.5}`: {
				Width: 640, Height: 720, FrameRate: 15, VideoBitrate: 900, KeyFrameSeconds: 0.5, Profile: "main", AudioBitrate: 64, SampleRate: 44100,
			},
		} {
			if _, err := w.egress().call("StartRoomCompositeEgress", `"file":{},"layout":"grid-light",`+members); err != nil {
				t.Fatal(err)
			}
			if got := rec.last(); got.Encoding != want || !got.Light {
				t.Errorf("%s: got %+v, light: %t", members, got.Encoding, got.Light)
			}
		}
	})
}

func TestEgressAuthorization(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		info, err := w.egress().call("StartRoomCompositeEgress", `"file":{}`)
		if err != nil {
			t.Fatal(err)
		}
		methods := livekit.File_livekit_egress_proto.Services().ByName("Egress").Methods()
		for i := range methods.Len() {
			name, id := string(methods.Get(i).Name()), `"egress_id":"`+info.GetEgressId()+`"`
			_, err := egressClient{w, &auth.VideoGrant{RoomAdmin: true, RoomCreate: true, RoomList: true, Room: "r"}}.call(name, id)
			wantTwirpError(t, name+" without roomRecord", err, twirp.Unauthenticated, "denied")
		}
		other := egressClient{w, &auth.VideoGrant{RoomRecord: true, Room: "other"}}
		_, err = other.call("StartRoomCompositeEgress", `"file":{}`)
		wantTwirpError(t, "start in another room", err, twirp.Unauthenticated, "denied")
		_, err = other.api().ListEgress(t.Context(), &livekit.ListEgressRequest{})
		wantTwirpError(t, "list all rooms", err, twirp.Unauthenticated, "denied")
		_, err = other.api().StopEgress(t.Context(), &livekit.StopEgressRequest{EgressId: info.GetEgressId()})
		wantTwirpError(t, "stop in another room", err, twirp.NotFound, "egress")

		w.guest("Gus", func(r *bridge.JoinRequest) { r.Room, r.Create.Creator.Client = "strangers", true })
		for room, code := range map[string]twirp.ErrorCode{"strangers": twirp.FailedPrecondition, "absent": twirp.NotFound, "": twirp.InvalidArgument} {
			_, err = w.egress().api().StartRoomCompositeEgress(t.Context(), &livekit.RoomCompositeEgressRequest{RoomName: room, FileOutputs: []*livekit.EncodedFileOutput{{}}})
			wantTwirpError(t, room, err, code, "room")
		}
		foreign, _ := rec.Start(t.Context(), recording.Request{Room: "r", Dialect: "k3k"})
		_, err = w.egress().api().StopEgress(t.Context(), &livekit.StopEgressRequest{EgressId: fmt.Sprintf("EG_%x", foreign.ID.Bytes())})
		wantTwirpError(t, "stop the recording of another dialect", err, twirp.NotFound, "egress")
		if list, err := w.egress().api().ListEgress(t.Context(), &livekit.ListEgressRequest{}); err != nil || len(list.GetItems()) != 1 {
			t.Errorf("ListEgress: %v, %v", list, err)
		}
		if got := dialect.New().RenderRecordingWebhook(foreign); got != nil {
			t.Errorf("the recording of another dialect is reported: %v", got)
		}
	}, func(c *dialect.Config) { c.OwnRoomsOnly = false })
}

func TestEgressListAndStop(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		ctx, api, stop := t.Context(), w.egress().api(), &livekit.StopEgressRequest{}
		for range 3 {
			info, _ := w.egress().call("StartRoomCompositeEgress", `"file":{}`)
			stop.EgressId = info.GetEgressId()
		}
		for range 2 {
			if info, err := api.StopEgress(ctx, stop); info.GetStatus() != livekit.EgressStatus_EGRESS_ENDING {
				t.Errorf("StopEgress: %v, %v", info, err)
			}
		}
		_, _ = rec.update(rec.last().ID, func(r *recording.Recording) error { r.State = recording.Complete; return nil })
		_, err := api.StopEgress(ctx, stop)
		wantTwirpError(t, "ended", err, twirp.FailedPrecondition, "EGRESS_COMPLETE")
		_, err = api.StopEgress(ctx, &livekit.StopEgressRequest{EgressId: "EG_x"})
		wantTwirpError(t, "unknown", err, twirp.NotFound, "egress")
		for q, want := range map[*livekit.ListEgressRequest]string{
			{}: "2 2", {PageToken: &livekit.TokenPagination{Token: "2"}}: "1 ", {Active: true}: "2 ", {RoomName: "other"}: "0 ", {EgressId: stop.EgressId}: "1 ",
		} {
			list, err := api.ListEgress(ctx, q)
			if got := fmt.Sprint(len(list.GetItems()), " ", list.GetNextPageToken().GetToken()); err != nil || got != want {
				t.Errorf("ListEgress(%v): items and next token are %q, want %q: %v", q, got, want, err)
			}
		}
	})
}

func TestEgressWebhooksWithoutCredentials(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		const bucket = `{"s3":{"bucket":"films","access_key":"planted1","secret":"planted2","session_token":"planted3"}}`
		info, err := w.egress().call("StartRoomCompositeEgress", `"file":`+bucket+`,"file_outputs":[`+bucket+`],"webhooks":[{"url":"`+listedWebhook+`"}]`)
		r := rec.last()
		if err != nil || strings.Contains(info.String()+string(r.Meta), "planted") || r.S3.Secret != "planted2" {
			t.Fatalf("got %v, %v", info, err)
		}
		r.Location, r.Files, r.Reason = "https://s3.test/films/f.mp4", []recording.File{{Size: 7}}, "why"
		ids := map[string]bool{}
		for state, want := range map[recording.State]string{
			recording.Starting: "egress_started EGRESS_STARTING 0 ", recording.Active: "egress_updated EGRESS_ACTIVE 0 ",
			recording.Ending: "egress_updated EGRESS_ENDING 0 ", recording.Complete: "egress_ended EGRESS_COMPLETE 7 ",
			recording.Failed: "egress_ended EGRESS_FAILED 0 why", recording.Aborted: "egress_ended EGRESS_ABORTED 0 why",
			recording.LimitReached: "egress_ended EGRESS_LIMIT_REACHED 7 why",
		} {
			r.State = state
			body, e := dialect.New().RenderRecordingWebhook(r)[0].Body, &livekit.WebhookEvent{}
			if err := protojson.Unmarshal(body, e); err != nil || strings.Contains(string(body), "planted") || ids[e.GetId()] {
				t.Fatalf("%s: %v", body, err)
			}
			i := e.GetEgressInfo()
			ids[e.GetId()] = true
			got := fmt.Sprint(e.GetEvent(), " ", i.GetStatus(), " ", i.GetFileResults()[0].GetSize(), " ", i.GetError())
			if got != want || i.GetEgressId() != info.GetEgressId() || i.GetRoomComposite().GetFileOutputs()[0].GetS3().GetBucket() != "films" {
				t.Errorf("got %q, want %q: %s", got, want, body)
			}
		}
	})
}
