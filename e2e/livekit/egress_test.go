//go:build long && !race

package livekit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	protocol "github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/webhook"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/minio/minio-go/v7"
	"github.com/pion/webrtc/v4/pkg/media/oggreader"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/cluster/livekit/guest"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/seaweedfs"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/synth"
)

// egressStage is a cluster of two nodes with a recorder, an S3 server and a webhook receiver. Participants join at
// the first node, and egresses start at the second.
type egressStage struct {
	*testCluster
	s3          *minio.Client
	unreachable string // a listed S3 endpoint without a server
	egress      *lksdk.EgressClient
	rooms       *lksdk.RoomServiceClient
	media       guest.JoinOptions

	mu     sync.Mutex
	events []*protocol.WebhookEvent
}

func newEgressStage(t *testing.T, otherWebhooks ...string) *egressStage {
	t.Helper()
	s := &egressStage{s3: seaweedfs.Start(t), unreachable: "http://" + vacant.Addr(t)}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		e, err := webhook.ReceiveWebhookEvent(r, auth.NewSimpleKeyProvider("peer", peerSecret))
		if err != nil || strings.Contains(e.String(), "planted") {
			t.Errorf("webhook %v: %v", e, err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if !slices.ContainsFunc(s.events, func(o *protocol.WebhookEvent) bool { return o.GetId() == e.GetId() }) {
			s.events = append(s.events, e)
		}
	}))
	t.Cleanup(receiver.Close)
	webhooks := strings.Join(append(otherWebhooks, receiver.URL), `"}, {url: "`)
	s.testCluster = startTestCluster(t, 2, fmt.Sprintf(`
load: {cores: -1} # other tests must not make the node refuse a stream
recorder: {dir: %q, s3_endpoints: [%q, %q], streaming: true, stream_hosts: [127.0.0.1/32]}
dialects: [{name: ahoy}, {name: asn}, {name: k3k}, {name: nkmedia}, {name: spreed}, {name: livekit, keys: [{key: peer, secret: %q}], webhooks: [{url: "%s"}]}]
`, t.TempDir(), s.s3.EndpointURL(), s.unreachable, peerSecret, webhooks))
	s.egress, s.rooms = lksdk.NewEgressClient(s.url(1), "peer", peerSecret), lksdk.NewRoomServiceClient(s.url(1), "peer", peerSecret)
	s.encodeMedia()
	return s
}

// url returns the dialect's own listener, because the SDK for Node drops a path.
func (s *egressStage) url(node int) string { return "ws://" + s.nodes[node].Ports.Dialects["livekit"] }

func (s *egressStage) run(name string, args ...string) []byte {
	s.Helper()
	cmd, stderr := exec.CommandContext(s.ctx, name, args...), &bytes.Buffer{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		s.Fatalf("%s %q: %v\n%s", name, args, err, stderr)
	}
	return out
}

// encodeMedia creates a VP8 key frame and a tone in Opus packets.
func (s *egressStage) encodeMedia() {
	const ivfHeaders = 32 + 12
	s.media.Media = synth.Config{FPS: 10}
	s.media.Picture = s.run("ffmpeg", strings.Fields("-f lavfi -i testsrc=s=320x180 -frames:v 1 -c:v libvpx -f ivf -")...)[ivfHeaders:]
	tone := s.run("ffmpeg", strings.Fields("-f lavfi -i sine=440:d=1:r=48000 -c:a libopus -page_duration 20000 -f ogg -")...)
	pages, _, err := oggreader.NewWith(bytes.NewReader(tone))
	for err == nil {
		var packet []byte
		if packet, _, err = pages.ParseNextPage(); err == nil && !bytes.HasPrefix(packet, []byte("OpusTags")) {
			s.media.Sound = append(s.media.Sound, packet)
		}
	}
	if !errors.Is(err, io.EOF) {
		s.Fatal(err)
	}
}

// publish joins with a microphone and a camera, and returns the sids of the tracks.
func (s *egressStage) publish(room, identity string) (c *guest.Client, mic, cam string) {
	s.Helper()
	s.do(identity+" publishes", func(ctx context.Context) (err error) {
		if c, err = (guest.Door{URL: s.url(0), Key: "peer", Secret: peerSecret}).Dial(ctx, room, identity, s.media); err != nil {
			return err
		}
		s.Cleanup(c.Leave)
		return errors.Join(c.Publish(guest.Microphone), c.Publish(guest.Camera))
	})
	s.until(testkit.Timeout, "the room has the tracks", func() error {
		p, err := s.rooms.GetParticipant(s.ctx, &protocol.RoomParticipantIdentity{Room: room, Identity: identity})
		if err != nil || len(p.GetTracks()) != 2 {
			return errors.Join(err, fmt.Errorf("got %v", p))
		}
		mic, cam = p.GetTracks()[0].GetSid(), p.GetTracks()[1].GetSid()
		return nil
	})
	return c, mic, cam
}

func (s *egressStage) started(info *protocol.EgressInfo, err error) string {
	s.Helper()
	if err != nil || info.GetStatus() != protocol.EgressStatus_EGRESS_STARTING {
		s.Fatalf("start: %v, %v", info, err)
	}
	return info.GetEgressId()
}

// waitForWebhook waits for the event egress_ended, or for a status. It returns the last EgressInfo and the statuses
// of all events.
func (s *egressStage) waitForWebhook(id, what string) (info *protocol.EgressInfo, history string) {
	s.Helper()
	s.until(testkit.Timeout, id+": "+what, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		history = ""
		for _, e := range s.events {
			if e.GetEgressInfo().GetEgressId() == id {
				info, history = e.GetEgressInfo(), history+" "+e.GetEvent()+":"+e.GetEgressInfo().GetStatus().String()
			}
		}
		if !strings.Contains(history, what) {
			return fmt.Errorf("got%s: %v", history, info)
		}
		return nil
	})
	return info, history
}

// checkResult waits for the end of an egress, and compares its file's name and codecs with a regular expression.
func (s *egressStage) checkResult(id, want string) {
	s.Helper()
	info, history := s.waitForWebhook(id, "egress_ended")
	if history != " egress_started:EGRESS_STARTING egress_updated:EGRESS_ACTIVE egress_updated:EGRESS_ENDING egress_ended:EGRESS_COMPLETE" {
		s.Errorf("%s: the webhooks are%s: %v", want, history, info)
		return
	}
	file := info.GetFileResults()[0]
	local := file.GetLocation()
	if strings.HasPrefix(local, "http") {
		if at := s.s3.EndpointURL().JoinPath(seaweedfs.Bucket, file.GetFilename()).String(); local != at {
			s.Errorf("the location is %s, want %s", local, at)
		}
		local = filepath.Join(s.dir, id)
		s.do("download", func(ctx context.Context) error {
			return s.s3.FGetObject(ctx, seaweedfs.Bucket, file.GetFilename(), local, minio.GetObjectOptions{})
		})
	}
	fields := strings.FieldsFunc(string(s.run("ffprobe", "-show_entries", "stream=codec_name,profile,width,height,sample_rate:format=duration,size", "-of", "csv=p=0", local)),
		func(c rune) bool { return c == ',' || c == '\n' })
	fields = slices.DeleteFunc(fields, func(f string) bool { return slices.Contains([]string{"unknown", "0", "High", "LC", "48000"}, f) }) // the defaults
	n := len(fields) - 2
	if got := file.GetFilename() + " " + strings.Join(fields[:n], " "); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		s.Errorf("the file is %q, want %q", got, want)
	}
	seconds, _ := strconv.ParseFloat(fields[n], 64) // 0 if the file has no duration
	if reported := time.Duration(file.GetDuration()).Seconds(); seconds < 1 || seconds < reported-2 || seconds > reported+1 || fields[n+1] != fmt.Sprint(file.GetSize()) {
		s.Errorf("the file has the duration and size %s, but the server reports %v", fields[n:], file)
	}
	s.run("ffmpeg", "-xerror", "-i", local, "-f", "null", "-")
}

func (s *egressStage) bucket(endpoint, secret string) *protocol.S3Upload {
	return &protocol.S3Upload{Endpoint: endpoint, Region: "us-east-1", Bucket: seaweedfs.Bucket, AccessKey: seaweedfs.AccessKey, Secret: secret, ForcePathStyle: true}
}

func fileOutput(t protocol.EncodedFileType, name string, bucket *protocol.S3Upload) []*protocol.EncodedFileOutput {
	out := &protocol.EncodedFileOutput{FileType: t, Filepath: name}
	if bucket != nil {
		out.Output = &protocol.EncodedFileOutput_S3{S3: bucket}
	}
	return []*protocol.EncodedFileOutput{out}
}

func (s *egressStage) startAudio(room string, t protocol.EncodedFileType, name string, bucket *protocol.S3Upload) string {
	s.Helper()
	return s.started(s.egress.StartRoomCompositeEgress(s.ctx, &protocol.RoomCompositeEgressRequest{
		RoomName: room, AudioOnly: true, FileOutputs: fileOutput(t, name, bucket),
	}))
}

func (s *egressStage) stop(id string) {
	s.Helper()
	if _, err := s.egress.StopEgress(s.ctx, &protocol.StopEgressRequest{EgressId: id}); err != nil {
		s.Errorf("stop %s: %v", id, err)
	}
}

func (s *egressStage) waitForRecordingFlag(c *guest.Client, want bool) {
	s.Helper()
	s.until(testkit.Timeout, fmt.Sprint("active_recording is ", want), func() error {
		if c.Room.IsRecording() != want {
			return errors.New("no room update")
		}
		return nil
	})
}

// TestEgress uses LiveKit's server SDKs for Go and Node, and a real S3 server.
func TestEgress(t *testing.T) {
	s := newEgressStage(t)
	s.recordEachType()
	s.recordAutomatically()
	s.killRecordingNode()
	s.checkLogs()
}

// checkLogs stops the nodes.
func (s *egressStage) checkLogs() {
	for _, n := range s.nodes {
		if n.Kill(); strings.Contains(n.Log.String(), "planted") {
			s.Errorf("%s has logged a credential", n.name)
		}
	}
}

func (s *egressStage) recordEachType() {
	ann, mic, cam := s.publish("r", "ann")
	bucket, mp4 := s.bucket(s.s3.EndpointURL().String(), seaweedfs.Secret), protocol.EncodedFileType_MP4
	track := func(sid string) string {
		return s.started(s.egress.StartTrackEgress(s.ctx, &protocol.TrackEgressRequest{RoomName: "r", TrackId: sid, Output: &protocol.TrackEgressRequest_File{
			File: &protocol.DirectFileOutput{Filepath: "{publisher_identity}/{track_source}.mp4", Output: &protocol.DirectFileOutput_S3{S3: bucket}},
		}}))
	}
	stopped := map[string]string{
		s.started(s.egress.StartRoomCompositeEgress(s.ctx, &protocol.RoomCompositeEgressRequest{
			RoomName: "r", Layout: "speaker-light", FileOutputs: fileOutput(0, "rooms/", bucket),
		})): `rooms/r-\d{4}-\d\d-\d\dT\d{6}\.mp4 h264 1280 720 aac`,
		s.startAudio("r", protocol.EncodedFileType_MP3, "/out/mix", nil): `out/mix\.mp3 mp3`,
		s.startAudio("r", mp4, "mix.ogg", bucket):                        `mix\.mp4 aac`,
	}
	endWithAnn := map[string]string{
		track(mic): `ann/microphone\.ogg opus`,
		track(cam): `ann/camera\.webm vp8 320 180`,
		s.started(s.egress.StartParticipantEgress(s.ctx, &protocol.ParticipantEgressRequest{
			RoomName: "r", Identity: "ann", FileOutputs: fileOutput(mp4, "{publisher_identity}", nil),
			Options: &protocol.ParticipantEgressRequest_Preset{Preset: protocol.EncodingOptionsPreset_PORTRAIT_H264_720P_30},
		})): `ann\.mp4 h264 720 1280 aac`,
		s.started(s.egress.StartTrackCompositeEgress(s.ctx, &protocol.TrackCompositeEgressRequest{
			RoomName: "r", AudioTrackId: mic, VideoTrackId: cam, FileOutputs: fileOutput(mp4, "both", bucket),
			Options: &protocol.TrackCompositeEgressRequest_Advanced{Advanced: &protocol.EncodingOptions{
				Width: 640, Height: 360, Framerate: 10, VideoBitrate: 500, VideoCodec: protocol.VideoCodec_H264_MAIN, AudioFrequency: 44100,
			}},
		})): `both\.mp4 h264 Main 640 360 aac 44100`,
	}
	failing := []string{s.startAudio("r", 0, "denied", s.bucket(bucket.Endpoint, "planted-wrong")), s.startAudio("r", 0, "lost", s.bucket(s.unreachable, seaweedfs.Secret))}
	s.waitForRecordingFlag(ann, true)

	fromNode := s.run("node", "../browser/livekit/egress.mjs", s.url(0), "peer", peerSecret, "r", protojson.Format(bucket))
	for id := range stopped {
		s.stop(id)
	}
	stopped[strings.TrimSpace(string(fromNode))] = `node/r-.*\.ogg opus`
	for _, id := range failing {
		s.stop(id)
	}
	bob, _, _ := s.publish("r", "bob")
	s.waitForRecordingFlag(bob, true)
	ann.Leave()
	s.waitForRecordingFlag(bob, false)
	bob.Leave()
	for _, all := range []map[string]string{stopped, endWithAnn} {
		for id, want := range all {
			s.checkResult(id, want)
		}
	}
	for _, id := range failing {
		info, _ := s.waitForWebhook(id, "egress_ended")
		if s.Log(info.GetError()); info.GetStatus() != protocol.EgressStatus_EGRESS_FAILED || !strings.Contains(info.GetError(), "S3") {
			s.Errorf("after a failed upload: %v", info)
		}
	}
}

// recordAutomatically creates a room with an egress for the room, each participant and each track.
func (s *egressStage) recordAutomatically() {
	bucket := s.bucket(s.s3.EndpointURL().String(), seaweedfs.Secret)
	_, err := s.rooms.CreateRoom(s.ctx, &protocol.CreateRoomRequest{Name: "auto", Egress: &protocol.RoomEgress{
		Room:        &protocol.RoomCompositeEgressRequest{AudioOnly: true, FileOutputs: fileOutput(0, "auto/room", bucket)},
		Participant: &protocol.AutoParticipantEgress{FileOutputs: fileOutput(0, "auto/{publisher_identity}", bucket)},
		Tracks:      &protocol.AutoTrackEgress{Filepath: "auto/{track_type}", Output: &protocol.AutoTrackEgress_S3{S3: bucket}},
	}})
	if err != nil {
		s.Fatal(err)
	}
	s.publish("auto", "cy")
	var list *protocol.ListEgressResponse
	s.until(testkit.Timeout, "four egresses have run for three seconds", func() (err error) {
		list, err = s.egress.ListEgress(s.ctx, &protocol.ListEgressRequest{RoomName: "auto", Active: true})
		if all := list.GetItems(); err == nil && (len(all) != 4 || time.Since(time.Unix(0, all[0].GetStartedAt())) < 3*time.Second) {
			err = fmt.Errorf("got %v", all)
		}
		return err
	})
	if _, err := s.rooms.DeleteRoom(s.ctx, &protocol.DeleteRoomRequest{Room: "auto"}); err != nil {
		s.Fatal(err)
	}
	for _, info := range list.GetItems() {
		s.checkResult(info.GetEgressId(), `auto/(room\.ogg opus|cy\.mp4 h264 1280 720 aac|audio-TR_\w+\.ogg opus|video-TR_\w+\.webm vp8 320 180)`)
	}
}

// killRecordingNode checks that the remaining node continues the egress.
func (s *egressStage) killRecordingNode() {
	dee, _, _ := s.publish("k", "dee")
	id := s.startAudio("k", 0, "killed", nil)
	s.waitForWebhook(id, "EGRESS_ACTIVE")
	s.waitForRecordingFlag(dee, true)
	s.nodes[1].Kill()
	s.egress = lksdk.NewEgressClient(s.url(0), "peer", peerSecret)
	s.until(testkit.Timeout, "the remaining node stops the egress", func() error {
		_, err := s.egress.StopEgress(s.ctx, &protocol.StopEgressRequest{EgressId: id})
		return err
	})
	if info, _ := s.waitForWebhook(id, "egress_ended"); info.GetStatus() != protocol.EgressStatus_EGRESS_COMPLETE {
		s.Errorf("after the loss of the node: %v", info)
	}
	s.waitForRecordingFlag(dee, false)
}
