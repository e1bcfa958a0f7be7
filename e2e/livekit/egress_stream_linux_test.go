//go:build long && !race

package livekit

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	protocol "github.com/livekit/protocol/livekit"
	"github.com/minio/minio-go/v7"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/seaweedfs"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/live/output/outputtest"
)

// streamScript is the argument of stream.mjs.
type streamScript struct {
	Nodes                              []string
	Key, Secret, Room, WebhookAddr, S3 string
	First, Second, Refused             string // RTMP URLs
	SecondFile                         string // receives what mediamtx plays
}

// TestEgressStreams streams to nginx-rtmp, mediamtx, the directory and S3 with LiveKit's server SDKs for Node and Go.
func TestEgressStreams(t *testing.T) {
	nginx, webhookAddr := outputtest.StartNginx(t), vacant.Addr(t)
	s := newEgressStage(t, "http://"+webhookAddr)
	s.streamWithNode(nginx, outputtest.StartMediamtx(t), webhookAddr)
	s.streamAutomatically(nginx)
	s.streamToNoReceiver()
	s.checkLogs()
}

func (s *egressStage) streamWithNode(nginx, mediamtx *outputtest.Receiver, webhookAddr string) {
	const firstKey = "one-planted-111"
	for _, identity := range []string{"ann", "bob"} {
		c, _, _ := s.publish("r", identity)
		defer c.Leave()
	}
	script := streamScript{
		Nodes: []string{s.url(1), s.url(0)}, Key: "peer", Secret: peerSecret, Room: "r", WebhookAddr: webhookAddr,
		S3: protojson.Format(s.bucket(s.s3.EndpointURL().String(), seaweedfs.Secret)), SecondFile: filepath.Join(s.dir, "second.flv"),
		First: nginx.URL(firstKey), Second: mediamtx.URL("two-planted-222"), Refused: mediamtx.URL(outputtest.RefusedKey),
	}
	argument, err := json.Marshal(script)
	s.must(err, "encode the argument")
	output := s.run("node", "../browser/livekit/stream.mjs", string(argument))
	var result struct {
		Room, Participant string
		Events            []json.RawMessage
	}
	if err := json.Unmarshal(output, &result); err != nil || strings.Contains(string(output), "planted") {
		s.Fatalf("%v: %s", err, output)
	}

	const one, all = ` \{one...111\}:`, ` \{one...111\}:FINISHED \{two...222\}:%s \{pla...key\}:%s\n`
	room := s.checkHistory(result.Events, result.Room, "egress_started STARTING"+one+"ACTIVE\n(egress_updated ACTIVE"+one+"ACTIVE\n){1,2}"+
		"(egress_updated ACTIVE"+fmt.Sprintf(all, "ACTIVE", "ACTIVE")+"){0,2}"+ // mediamtx refuses a key only after the first frames
		"egress_updated ACTIVE"+fmt.Sprintf(all, "ACTIVE", "FAILED")+
		"egress_updated ENDING"+fmt.Sprintf(all, `\w+`, "FAILED")+"egress_ended COMPLETE"+fmt.Sprintf(all, "FINISHED", "FAILED"))
	if first, refused := room.GetStreamResults()[0], room.GetStreamResults()[2]; time.Duration(first.GetDuration()) < 10*time.Second || refused.GetError() == "" {
		s.Errorf("the results are %v", room.GetStreamResults())
	}
	if files := nginx.Recordings(firstKey); len(files) != 1 {
		s.Errorf("nginx has received %q", files)
	} else {
		s.checkEnd(files[0], "two tiles and a tone")
	}
	s.checkEnd(script.SecondFile, "one tile and a tone")
	s.checkSegments(room.GetSegmentResults()[0], "r/all.m3u8", room.GetSegmentResults()[0].GetPlaylistLocation())
	s.checkEnd(room.GetSegmentResults()[0].GetLivePlaylistLocation(), "one tile and a tone")
	s.run("ffmpeg", "-xerror", "-i", room.GetFileResults()[0].GetLocation(), "-f", "null", "-")

	segments := s.checkHistory(result.Events, result.Participant,
		"egress_started STARTING\n(egress_updated ACTIVE\n){1,2}egress_updated ENDING\negress_ended COMPLETE\n").GetSegmentResults()[0]
	if want := s.s3.EndpointURL().JoinPath(seaweedfs.Bucket, "hls/ann.m3u8").String(); segments.GetPlaylistLocation() != want {
		s.Errorf("the playlist is at %s, want %s", segments.GetPlaylistLocation(), want)
	}
	for o := range s.s3.ListObjects(s.ctx, seaweedfs.Bucket, minio.ListObjectsOptions{Recursive: true}) {
		s.must(s.s3.FGetObject(s.ctx, seaweedfs.Bucket, o.Key, filepath.Join(s.dir, o.Key), minio.GetObjectOptions{}), "download "+o.Key)
	}
	s.checkSegments(segments, "hls/ann.m3u8", filepath.Join(s.dir, "hls/ann.m3u8"))
}

// checkHistory compares the webhooks of an egress, one on each line, with a regular expression. It returns the last EgressInfo.
func (s *egressStage) checkHistory(events []json.RawMessage, id, want string) (info *protocol.EgressInfo) {
	s.Helper()
	var history strings.Builder
	for _, raw := range events {
		e := &protocol.WebhookEvent{}
		if s.must(protojson.Unmarshal(raw, e), "decode a webhook"); e.GetEgressInfo().GetEgressId() != id {
			continue
		}
		info = e.GetEgressInfo()
		fmt.Fprint(&history, e.GetEvent(), " ", strings.TrimPrefix(info.GetStatus().String(), "EGRESS_"))
		for _, r := range info.GetStreamResults() {
			fmt.Fprint(&history, " ", filepath.Base(r.GetUrl()), ":", r.GetStatus())
		}
		history.WriteByte('\n')
	}
	if s.Logf("webhooks:\n%s%v", &history, info); !regexp.MustCompile("^" + want + "$").MatchString(history.String()) {
		s.Fatalf("want the webhooks\n%s", want)
	}
	return info
}

// checkSegments compares a result with the playlist in a local file, and decodes the segments.
func (s *egressStage) checkSegments(info *protocol.SegmentsInfo, name, file string) {
	s.Helper()
	playlist, err := os.ReadFile(file)
	s.must(err, "read the playlist")
	if info.GetPlaylistName() != name || info.GetSize() == 0 || int(info.GetSegmentCount()) != strings.Count(string(playlist), "#EXTINF") ||
		!strings.Contains(string(playlist), "#EXT-X-ENDLIST") {
		s.Errorf("the result is %v, and the playlist\n%s", info, playlist)
	}
	video := outputtest.Decode(s, file).Video
	if len(video) == 0 || (video[len(video)-1]-video[0]-time.Duration(info.GetDuration())).Abs() > 4*time.Second {
		s.Errorf("%s has %d frames at 15 fps, but the result is %v", name, len(video), info)
	}
	s.checkEnd(file, "one tile and a tone")
}

// checkEnd describes the last second of a file. The cameras show colour bars, on a grey background. One tile fills the frame;
// two tiles leave its top empty.
func (s *egressStage) checkEnd(file, want string) {
	s.Helper()
	const width, height = 32, 18
	decode := func(args string) []byte {
		return s.run("ffmpeg", slices.Concat([]string{"-xerror", "-threads", "1", "-i", file}, strings.Fields(args))...)
	}
	got := "no tile"
	if len(outputtest.Decode(s, file, "-t", "1").Video) > 0 {
		frames := decode(fmt.Sprintf("-an -vf fps=1,scale=%d:%d -pix_fmt rgb24 -f rawvideo -", width, height))
		frame := frames[max(len(frames)-2*3*width*height, 0):]
		hasColour := func(row, fromColumn int) bool {
			pixels := slices.Collect(slices.Chunk(frame[3*(row*width+fromColumn):][:3*width/2], 3))
			return slices.ContainsFunc(pixels, func(rgb []byte) bool { return slices.Max(rgb)-slices.Min(rgb) > 128 })
		}
		if hasColour(height/2, 0) && hasColour(height/2, width/2) {
			got = map[bool]string{true: "one tile", false: "two tiles"}[hasColour(1, 0)]
		}
	}
	const rate = 8000
	samples, peak := decode(fmt.Sprintf("-vn -ac 1 -ar %d -f s16le -", rate)), int16(0)
	for sample := range slices.Chunk(samples[max(len(samples)-2*rate, 0):], 2) {
		peak = max(peak, int16(binary.LittleEndian.Uint16(sample)))
	}
	if peak > 500 {
		got += " and a tone"
	}
	if got != want {
		s.Errorf("%s ends with %s, want %s", file, got, want)
	}
}

// streamAutomatically creates a room that streams its audio from the first join until it is deleted.
func (s *egressStage) streamAutomatically(nginx *outputtest.Receiver) {
	const key = "auto-planted-333"
	_, err := s.rooms.CreateRoom(s.ctx, &protocol.CreateRoomRequest{Name: "auto", Egress: &protocol.RoomEgress{RoomEgress: &protocol.StartEgressRequest{
		Source:  &protocol.StartEgressRequest_Template{Template: &protocol.TemplateSource{AudioOnly: true}},
		Outputs: []*protocol.Output{{Config: &protocol.Output_Stream{Stream: &protocol.StreamOutput{Urls: []string{nginx.URL(key)}}}}},
	}}})
	s.must(err, "CreateRoom")
	s.publish("auto", "cy")
	var list *protocol.ListEgressResponse
	s.until(2*testkit.Timeout, "the stream has outlasted the notice", func() (err error) {
		list, err = s.egress.ListEgress(s.ctx, &protocol.ListEgressRequest{RoomName: "auto", Active: true})
		for _, info := range list.GetItems() {
			if at := info.GetStreamResults()[0].GetStartedAt(); at != 0 && time.Since(time.Unix(0, at)) > 10*time.Second {
				return nil
			}
		}
		return fmt.Errorf("got %v: %w", list, err)
	})
	_, err = s.rooms.DeleteRoom(s.ctx, &protocol.DeleteRoomRequest{Room: "auto"})
	s.must(err, "DeleteRoom")
	info, _ := s.waitForWebhook(list.GetItems()[0].GetEgressId(), "egress_ended:EGRESS_COMPLETE")
	files := nginx.Recordings(key)
	if len(files) != 1 || len(list.GetItems()) != 1 || len(info.GetFileResults()) > 0 || info.GetStreamResults()[0].GetStatus() != protocol.StreamInfo_FINISHED {
		s.Fatalf("nginx has received %q from %v", files, info)
	}
	s.checkEnd(files[0], "no tile and a tone")
}

// streamToNoReceiver checks that an egress fails with its only output.
func (s *egressStage) streamToNoReceiver() {
	_, mic, cam := s.publish("k", "dee")
	id := s.started(s.egress.StartTrackCompositeEgress(s.ctx, &protocol.TrackCompositeEgressRequest{
		RoomName: "k", AudioTrackId: mic, VideoTrackId: cam,
		StreamOutputs: []*protocol.StreamOutput{{Urls: []string{"rtmp://" + vacant.Addr(s) + "/live/lost-planted-444"}}},
	}))
	info, _ := s.waitForWebhook(id, "egress_ended:EGRESS_FAILED")
	if r := info.GetStreamResults()[0]; info.GetError() == "" || r.GetStatus() != protocol.StreamInfo_FAILED || r.GetError() == "" {
		s.Errorf("got %v", info)
	}
}

func (s *egressStage) must(err error, what string) {
	s.Helper()
	if err != nil {
		s.Fatalf("%s: %v", what, err)
	}
}
