package livekit_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	dialect "dragoman/dialects/livekit"
)

const (
	firstURL, secondURL = "rtmp://live.test/app/one-planted-111", "rtmps://live.test/app/two-planted-222"
	streamOutput        = `{"urls":["` + firstURL + `"]}`
	roomComposite       = "StartRoomCompositeEgress"
)

func (s *stubRecorder) CanStream(recording.OutputKind) error { return s.cannotStream }

func (*stubRecorder) CheckOutput(_ context.Context, o recording.Output) error {
	switch {
	case o.Kind != recording.RTMP, strings.Contains(string(o.URL), "://live.test/"):
		return nil
	case strings.HasPrefix(string(o.URL), "rtmp://"):
		return bridge.Errorf(bridge.Forbidden, "the host is not listed")
	}
	return bridge.Errorf(bridge.BadRequest, "invalid URL")
}

func (s *stubRecorder) ChangeStream(_ context.Context, id bridge.UUID, c recording.Change) (recording.Recording, error) {
	return s.update(id, func(r *recording.Recording) error {
		outputs := slices.Concat(r.Outputs, c.Add)
		for _, url := range c.RemoveURLs {
			i := slices.IndexFunc(outputs, func(o recording.Output) bool { return o.URL == url })
			if i < 0 {
				return bridge.Errorf(bridge.NotFound, "no such output")
			}
			outputs[i].State = bridge.OutputFinished
		}
		r.Outputs, r.Layout = outputs, cmp.Or(c.Layout, r.Layout)
		return nil
	})
}

// summarizeStream is like summarize, with the outputs.
func summarizeStream(r recording.Request) string {
	text := summarize(r)
	if r.WithFile {
		text += " +file"
	}
	for _, o := range r.Outputs {
		if h := o.HLS; o.Kind == recording.Segments {
			text += fmt.Sprint(" | ", h.Prefix, " ", h.Playlist, " ", h.LivePlaylist, " ", h.Seconds, " fmp4:", h.FMP4, " time:", h.TimestampSuffix, " s3:", h.S3 != nil)
		} else {
			text += " | " + string(o.URL)
		}
	}
	return strings.Join(strings.Fields(text), " ")
}

// resultKinds returns the numbers of file, stream and segment results, and the deprecated result's name.
func resultKinds(i *livekit.EgressInfo) string {
	kind := strings.TrimPrefix(fmt.Sprintf("%T", i.GetResult()), "*livekit.EgressInfo_")
	return fmt.Sprint(len(i.GetFileResults()), len(i.GetStreamResults()), len(i.GetSegmentResults()), " ", kind)
}

func TestEgressStreamRequests(t *testing.T) {
	const stream, to, plain = `"stream_outputs":[` + streamOutput + `]`, " | " + firstURL, " 4 fmp4:false time:false s3:false"
	const bucket = `"s3":{"bucket":"b","access_key":"planted","secret":"planted"}`
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		sids := w.publishBoth("../ann")
		for _, c := range [][4]string{
			{roomComposite, `"layout":"speaker",` + stream, "room speaker:" + to, "0 1 0 Stream"},
			{roomComposite, `"stream":` + streamOutput + `,` + stream, "room:" + to, "0 1 0 Stream"},
			{
				roomComposite, `"stream":{"protocol":"RTMP","urls":["` + firstURL + ` live=1","` + secondURL + `","` + firstURL + `"]}`,
				"room:" + to + " | " + secondURL, "0 2 0 Stream",
			},
			{roomComposite, `"segments":{}`, "room: | r-2000-01-01T000000 r-2000-01-01T000000.m3u8" + plain, "0 0 1 Segments"},
			{roomComposite, `"audio_only":true,"file_outputs":[{"filepath":"f"}],` + stream, "room mp4 +audio_only: f +file" + to, "1 1 0 <nil>"},
			{roomComposite, `"file_outputs":[{"filepath":"f"}],"stream_outputs":[{"protocol":"RTMP"}]`, "room mp4: f", "1 0 0 File"},
			{
				"StartParticipantEgress", `"identity":"../ann","segment_outputs":[{"filename_prefix":"{publisher_identity}/s","live_playlist_name":"live",` +
					`"protocol":"HLS_FMP4_PROTOCOL","filename_suffix":"TIMESTAMP","segment_duration":2,` + bucket + `}],` + stream,
				"participant +participant:" + to + " | _._ann/s _._ann/s.m3u8 _._ann/live.m3u8 2 fmp4:true time:true s3:true", "0 1 1 <nil>",
			},
			{"StartTrackCompositeEgress", `"audio_track_id":"$mic","video_track_id":"$cam","stream":` + streamOutput, "tracks +audio +video:" + to, "0 1 0 Stream"},
			{
				"StartEgress", `"template":{},"outputs":[{"segments":{"playlist_name":"p"},"storage":{` + bucket + `}},{"file":{"filepath":"f"}},{"stream":` + streamOutput + `}]`,
				"room mp4: f +file" + to + " | p p.m3u8 4 fmp4:false time:false s3:true", "1 1 1 <nil>",
			},
		} {
			info, err := w.egress().call(c[0], sids.Replace(c[1]))
			if err != nil {
				t.Errorf("%s: %v", c[1], err)
				continue
			}
			r := rec.last()
			if got := summarizeStream(r.Request); got != c[2] || resultKinds(info) != c[3] {
				t.Errorf("%s:\ngot  %s, %s\nwant %s, %s", c[1], got, resultKinds(info), c[2], c[3])
			}
			if text := info.String() + string(r.Meta); strings.Contains(text, "planted") || strings.Contains(c[1], "urls") && strings.Count(text, "app/{one...111}") < 3 {
				t.Errorf("%s: the redaction is wrong: %v", c[1], info)
			}
		}
	})
}

func TestEgressStreamRefusals(t *testing.T) {
	urls := func(list ...string) string { return `"stream":{"urls":["` + strings.Join(list, `","`) + `"]}` }
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		for _, c := range [][3]string{
			{urls("srt://live.test?streamid=planted"), "unimplemented", "srt://"},
			{urls(firstURL, "twitch://planted"), "unimplemented", "twitch://"},
			{urls("mux://planted"), "unimplemented", "mux://"},
			{urls("planted"), "invalid_argument", "invalid URL"},
			{urls(firstURL, "rtmp://other.test/app/planted"), "permission_denied", "not listed"},
			{urls(firstURL, firstURL+"2", firstURL+"3", firstURL+"4", firstURL+"5", firstURL+"6"), "resource_exhausted", "at most 5"},
			{`"stream":{"protocol":"SRT"}`, "unimplemented", "SRT"},
			{`"stream":{"destinations":[{"url":"` + firstURL + `"}]}`, "unimplemented", "stream.destinations"},
			{`"stream":{"protocol":"RTMP"}`, "invalid_argument", "a stream with a URL"},
			{`"stream_outputs":[` + streamOutput + `,` + streamOutput + `]`, "invalid_argument", "only one entry"},
			{`"preset":"H264_720P_60",` + urls(firstURL), "unimplemented", "30 frames per second"},
			{`"advanced":{"audio_codec":"OPUS"},"segments":{}`, "unimplemented", "AAC"},
			{`"image_outputs":[{}],` + urls(firstURL), "unimplemented", "image_outputs"},
			{`"segments":{"protocol":9}`, "unimplemented", "protocol"},
			{`"segments":{"gcp":{"credentials":"planted"}}`, "unimplemented", "segments.gcp"},
			{`"segments":{"s3":{}}`, "invalid_argument", "s3.bucket"},
			{`"segments":{"playlist_name":"a/p","live_playlist_name":"b/live"}`, "invalid_argument", "directory"},
			{`"segments":{"playlist_name":"a/p","live_playlist_name":"p.m3u8"}`, "invalid_argument", "differ"},
		} {
			_, err := w.egress().call(roomComposite, c[0])
			if wantTwirpError(t, c[0], err, twirp.ErrorCode(c[1]), c[2]); strings.Contains(fmt.Sprint(err), "planted") {
				t.Errorf("%s: the error has a key: %v", c[0], err)
			}
		}
		_, err := w.egress().call("StartEgress", `"template":{},"outputs":[{"segments":{}},{"segments":{}}]`)
		wantTwirpError(t, "two segment outputs", err, twirp.InvalidArgument, "outputs")
		rec.cannotStream = bridge.Errorf(bridge.NotSupported, "streaming is off")
		_, err = w.egress().call(roomComposite, urls(firstURL))
		wantTwirpError(t, "disabled", err, twirp.Unimplemented, "streaming is off")
		if len(rec.all) > 0 {
			t.Error("a refused request has started a stream")
		}
	})
}

func TestEgressStreamEncoding(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		for members, want := range map[string]string{
			`"stream":` + streamOutput:                                   "1280x720 30 3000 4 main",
			`"preset":"PORTRAIT_H264_1080P_30","stream":` + streamOutput: "1080x1920 30 4500 4 main",
			`"advanced":{"width":640,"height":360},"segments":{}`:        "640x360 30 3000 4 main",
			`"advanced":{"framerate":15,"video_bitrate":900,"key_frame_interval":2,"video_codec":"H264_HIGH"},"segments":{}`: "1280x720 15 900 2 high",
		} {
			if _, err := w.egress().call(roomComposite, members); err != nil {
				t.Fatal(err)
			}
			if e := rec.last().Encoding; fmt.Sprintf("%dx%d %d %d %v %s", e.Width, e.Height, e.FrameRate, e.VideoBitrate, e.KeyFrameSeconds, e.Profile) != want {
				t.Errorf("%s: got %+v, want %s", members, e, want)
			}
		}
	})
}

// start starts an egress, and returns its id as a JSON member with a comma.
func (c egressClient) start(method, members string) string {
	c.w.T.Helper()
	info, err := c.call(method, members)
	if err != nil {
		c.w.T.Fatal(err)
	}
	return `"egress_id":"` + info.GetEgressId() + `",`
}

func TestEgressUpdates(t *testing.T) {
	const add = `"add_output_urls":["` + secondURL + `"]`
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		app := w.egress()
		file, participant := app.start(roomComposite, `"file":{}`), app.start("StartParticipantEgress", `"identity":"ann","segment_outputs":[{}]`)
		stream := app.start(roomComposite, `"stream":`+streamOutput)
		for _, c := range [][4]string{
			{"UpdateStream", file + add, "invalid_argument", "started with"},
			{"UpdateStream", `"egress_id":"EG_x",` + add, "not_found", "egress"},
			{"UpdateStream", stream + `"add_output_urls":["` + secondURL + `","rtmp://other.test/a/b"]`, "permission_denied", "not listed"},
			{"UpdateStream", stream + `"add_output_urls":["srt://live.test"]`, "unimplemented", "srt:// in add_output_urls"},
			{"UpdateStream", stream + `"add_destinations":[{}]`, "unimplemented", "add_destinations"},
			{"UpdateStream", stream + add + `,"remove_output_urls":["rtmp://live.test/a/b"]`, "not_found", "output"},
			{"UpdateLayout", stream + `"layout":"mosaic"`, "invalid_argument", "layout"},
			{"UpdateLayout", stream + `"layout":""`, "invalid_argument", "layout"},
			{"UpdateLayout", stream + `"layout":"grid-light"`, "unimplemented", "-light"},
			{"UpdateLayout", file + `"layout":"grid"`, "unimplemented", "only a file"},
			{"UpdateLayout", participant + `"layout":"grid"`, "invalid_argument", "room composite"},
		} {
			_, err := app.call(c[0], c[1])
			wantTwirpError(t, c[1], err, twirp.ErrorCode(c[2]), c[3])
		}
		if got := summarizeStream(rec.last().Request); got != "room: | "+firstURL {
			t.Errorf("after the refusals: %s", got)
		}
		app.start("UpdateLayout", stream+`"layout":"speaker-dark"`)
		info, err := app.call("UpdateStream", stream+add+`,"remove_output_urls":["`+firstURL+` live=1"]`)
		const want = "rtmp://live.test/app/{one...111} FINISHED, rtmps://live.test/app/{two...222} ACTIVE"
		if err != nil || describeStreams(info) != want || rec.last().Layout != recording.Speaker {
			t.Errorf("got %v, %v, and the layout %q", info, err, rec.last().Layout)
		}
		app.start("StopEgress", strings.TrimSuffix(stream, ","))
		for _, method := range []string{"UpdateStream", "UpdateLayout"} {
			_, err = app.call(method, stream+add+`,"layout":"grid"`)
			wantTwirpError(t, method, err, twirp.FailedPrecondition, "EGRESS_ENDING cannot be updated")
		}
	})
}

func describeStreams(i *livekit.EgressInfo) string {
	var all []string
	for _, s := range i.GetStreamResults() {
		all = append(all, strings.TrimSpace(fmt.Sprint(s.GetUrl(), " ", s.GetStatus(), " ", s.GetError())))
	}
	return strings.Join(all, ", ")
}

func TestEgressStreamAuthorization(t *testing.T) {
	const change = `"layout":"speaker","add_output_urls":["` + secondURL + `"]`
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		w.guest("Gus", func(r *bridge.JoinRequest) { r.Room, r.Create.Creator.Client = "strangers", true })
		running := func(room bridge.RoomID, by string) string {
			r, _ := rec.Start(t.Context(), recording.Request{Room: room, Scope: recording.Room, Dialect: by, Outputs: []recording.Output{{Kind: recording.Watch}}})
			return fmt.Sprintf(`"egress_id":"EG_%x",`, r.ID.Bytes())
		}
		own, hosts, lost := running("r", dialect.Name), running("r", "k3k"), running("strangers", dialect.Name)
		for _, method := range []string{"UpdateStream", "UpdateLayout", "StopEgress"} {
			_, err := egressClient{w, &auth.VideoGrant{RoomRecord: true, Room: "other"}}.call(method, own+change)
			wantTwirpError(t, method+" in another room", err, twirp.NotFound, "egress")
			_, err = w.egress().call(method, hosts+change)
			wantTwirpError(t, method+" of a host's stream", err, twirp.NotFound, "egress")
		}
		_, err := w.egress().call("UpdateStream", lost+change)
		wantTwirpError(t, "a room that refuses token holders", err, twirp.FailedPrecondition, "open_rooms")
		for _, r := range rec.all {
			if len(r.Outputs) != 1 || r.Layout != "" || !r.State.Running() {
				t.Errorf("a refused call has changed %+v", r)
			}
		}
		egressClient{w, &auth.VideoGrant{RoomRecord: true, Room: "r"}}.start("UpdateStream", own+change)
	}, func(c *dialect.Config) { c.OwnRoomsOnly = false })
}

func TestEgressStreamWebhooks(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		w.join("ann")
		w.egress().start(roomComposite, `"stream_outputs":[`+streamOutput+`],"segment_outputs":[{"playlist_name":"p"}]`)
		r, start, ids := rec.last(), time.Now(), map[string]bool{}
		rtmp, hls := &r.Outputs[0], &r.Outputs[1]
		render := func(want string) *livekit.EgressInfo {
			t.Helper()
			body, e := dialect.New().RenderRecordingWebhook(r)[0].Body, &livekit.WebhookEvent{}
			if err := protojson.Unmarshal(body, e); err != nil || strings.Contains(string(body), "planted") || ids[e.GetId()] {
				t.Fatalf("%s: %v", body, err)
			}
			ids[e.GetId()] = true
			if got := e.GetEvent() + strings.TrimPrefix(describeStreams(e.GetEgressInfo()), "rtmp://live.test/app/{one...111}"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			return e.GetEgressInfo()
		}
		render("egress_started ACTIVE")
		r.State, r.Started = recording.Active, start
		render("egress_updated ACTIVE")
		rtmp.State, rtmp.Started, hls.State, hls.Started = bridge.OutputActive, start, bridge.OutputActive, start
		render("egress_updated ACTIVE")
		rtmp.Retries, rtmp.LastRetry, rtmp.Reason = 2, start.Add(time.Second), "reconnecting"
		if s := render("egress_updated ACTIVE").GetStreamResults()[0]; s.GetRetries() != 2 || s.GetLastRetryAt() != rtmp.LastRetry.UnixNano() || s.GetEndedAt() != 0 {
			t.Errorf("during a retry: %v", s)
		}
		hls.State, hls.Reason, hls.Ended = bridge.OutputFailed, "the disk is full", start.Add(8*time.Second)
		hls.SegmentCount, hls.Size, hls.PlaylistLocation = 2, 7, "/films/p.m3u8"
		info := render("egress_updated ACTIVE")
		if s := info.GetSegmentResults()[0]; !strings.Contains(info.GetDetails(), hls.Reason) ||
			fmt.Sprintln(s.GetPlaylistName(), s.GetPlaylistLocation(), s.GetSegmentCount(), s.GetSize(), time.Duration(s.GetDuration())) != "p.m3u8 /films/p.m3u8 2 7 8s\n" {
			t.Errorf("after the failure of the segments: %v", info)
		}
		r.State, r.Ended = recording.Complete, start.Add(time.Minute)
		if s := render("egress_ended FINISHED").GetStreamResults()[0]; time.Duration(s.GetDuration()) != time.Minute {
			t.Errorf("at the end: %v", s)
		}
		r.State, r.Reason = recording.Failed, "the node has died"
		render("egress_ended FAILED the node has died")
	})
}

func parseRoomEgress(t *testing.T, text string) *livekit.RoomEgress {
	t.Helper()
	e := &livekit.RoomEgress{}
	if err := protojson.Unmarshal([]byte(text), e); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestCreateRoomWithStreams(t *testing.T) {
	const plain, outputs = " 4 fmp4:false time:false s3:false", `{"outputs":[{"segments":{"playlist_name":"p.m3u8"}}]}`
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		p := bridge.Participant{ID: bridge.NewParticipantID()}
		published := bridge.Published{Pub: bridge.Publication{ID: bridge.NewPublicationID(), Owner: p.ID, Audio: bridge.Live}}
		for text, want := range map[string]string{
			`{"room":{"stream_outputs":[` + streamOutput + `]}}`:                          "room: | " + firstURL,
			`{"room_egress":{"template":{},"outputs":[{"stream":` + streamOutput + `}]}}`: "room: | " + firstURL,
			`{"participant":{"segment_outputs":[{"playlist_name":"{room_name}"}]}}`:       "participant +participant: | r r.m3u8" + plain,
			`{"participant_egress":` + outputs + `}`:                                      "participant +participant: | p p.m3u8" + plain,
			`{"track_egress":` + outputs + `}`:                                            "tracks +audio +audio_only: | p-SID p-SID.m3u8" + plain,
		} {
			room, err := w.roomService().CreateRoom(t.Context(), &livekit.CreateRoomRequest{Name: "r", Egress: parseRoomEgress(t, text)})
			all := dialect.New().PlanRecordings(rec.plan("r"), persist.RoomChange{Event: published, Room: bridge.Info{ID: "r"}, Participant: p})
			if err != nil || len(all) != 1 || strings.Contains(room.String()+string(all[0].Meta), "planted") {
				t.Fatalf("%s: %v, %v, %+v", text, room, err, all)
			}
			if got := strings.ReplaceAll(summarizeStream(all[0]), "-"+strings.TrimPrefix(all[0].Key, "livekit/"), "-SID"); got != want {
				t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
			}
		}
		for text, want := range map[string][2]string{
			`{"room":{"stream":{"urls":["rtmp://other.test/a/b"]}}}`:                          {"permission_denied", "not listed"},
			`{"participant":{"file_outputs":[{}]},"participant_egress":` + outputs + `}`:      {"invalid_argument", "both"},
			`{"track_egress":{"outputs":[{"file":{}}],"webhooks":[{"url":"http://a.test"}]}}`: {"permission_denied", "webhooks"},
		} {
			_, err := w.roomService().CreateRoom(t.Context(), &livekit.CreateRoomRequest{Name: "s", Egress: parseRoomEgress(t, text)})
			wantTwirpError(t, text, err, twirp.ErrorCode(want[0]), want[1])
		}
	})
}

func TestParticipantNeedsRoomRecordToPlanAStream(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		create := func(g *auth.VideoGrant) error {
			_, err := livekit.NewRoomServiceProtobufClient("http://dragoman.test", egressClient{w, g}).CreateRoom(t.Context(),
				&livekit.CreateRoomRequest{Name: "r", Egress: parseRoomEgress(t, `{"room":{"stream":`+streamOutput+`}}`)})
			return err
		}
		wantTwirpError(t, "participant", create(&auth.VideoGrant{RoomCreate: true, RoomJoin: true, Room: "r"}), twirp.Unauthenticated, "denied")
		wantTwirpError(t, "other room", create(&auth.VideoGrant{RoomCreate: true, RoomJoin: true, RoomRecord: true, Room: "s"}), twirp.Unauthenticated, "denied")
		if rec.plan("r") != nil {
			t.Error("a refused call has set a plan")
		}
		if err := cmp.Or(create(&auth.VideoGrant{RoomCreate: true, RoomJoin: true, RoomRecord: true, Room: "r"}), create(&auth.VideoGrant{RoomCreate: true})); err != nil {
			t.Error(err)
		}
	})
}

func TestTokenWithStream(t *testing.T) {
	withRecorder(t, func(t *testing.T, w *world, rec *stubRecorder) {
		for room, url := range map[string]string{"allowed": firstURL, "refused": "rtmp://other.test/app/planted"} {
			text, err := auth.NewAccessToken("devkey", "secret").SetIdentity("bob").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: room}).
				SetRoomConfig(&livekit.RoomConfiguration{MaxParticipants: 77, Egress: parseRoomEgress(t, `{"room":{"stream_outputs":[{"urls":["`+url+`"]}]}}`)}).
				SetAllowSensitiveCredentials(true).ToJWT()
			if err != nil {
				t.Fatal(err)
			}
			claims, err := base64.RawURLEncoding.DecodeString(strings.Split(w.connect("bob", "/rtc?protocol=17", text).refreshedToken(), ".")[1])
			if err != nil || strings.Contains(string(claims), "planted") || !strings.Contains(string(claims), `"maxParticipants":77`) {
				t.Errorf("the refreshed token has %s: %v", claims, err)
			}
			got := dialect.New().PlanRecordings(rec.plan(bridge.RoomID(room)), persist.RoomChange{Event: bridge.Joined{}})
			if len(got) != 1 || got[0].IsStream() != (room == "allowed") || (got[0].Refusal == "the host is not listed") != (room == "refused") {
				t.Errorf("the plan of %s starts %+v", room, got)
			}
		}
	})
}
