package egress

import (
	"path"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// A RoomEgress has two forms of each kind: an older one, and one with the outputs of StartEgress. The functions in this
// file return the request for either form, or nil if it has neither.

func checkOneFormEach(e *livekit.RoomEgress) error {
	if e.GetRoom() != nil && e.GetRoomEgress() != nil || e.GetParticipant() != nil && e.GetParticipantEgress() != nil ||
		e.GetTracks() != nil && e.GetTrackEgress() != nil {
		return twirp.InvalidArgumentError("egress", "must not have both room and room_egress, participant and participant_egress, or tracks and track_egress")
	}
	return nil
}

func roomEgress(e *livekit.RoomEgress, room string) egressRequest {
	if q := proto.CloneOf(e.GetRoomEgress()); q != nil {
		q.RoomName = room
		return q
	}
	if q := proto.CloneOf(e.GetRoom()); q != nil {
		q.RoomName = room
		return q
	}
	return nil
}

func participantEgress(e *livekit.RoomEgress, room, identity string) egressRequest {
	if c := e.GetParticipantEgress(); c != nil {
		return mediaEgress(c, room, &livekit.MediaSource{
			Video: &livekit.MediaSource_ParticipantVideo{ParticipantVideo: &livekit.ParticipantVideo{Identity: identity}},
			Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: identity}}}},
		})
	}
	auto := e.GetParticipant()
	if auto == nil {
		return nil
	}
	q := &livekit.ParticipantEgressRequest{RoomName: room, Identity: identity, FileOutputs: auto.GetFileOutputs(), SegmentOutputs: auto.GetSegmentOutputs()}
	switch o := auto.GetOptions().(type) {
	case *livekit.AutoParticipantEgress_Preset:
		q.Options = &livekit.ParticipantEgressRequest_Preset{Preset: o.Preset}
	case *livekit.AutoParticipantEgress_Advanced:
		q.Options = &livekit.ParticipantEgressRequest_Advanced{Advanced: o.Advanced}
	}
	return q
}

// trackEgress returns the request for one track. The names of its files always contain the track's sid.
func trackEgress(e *livekit.RoomEgress, room, sid string, t bridge.Track) egressRequest {
	if c := proto.CloneOf(e.GetTrackEgress()); c != nil {
		for _, o := range c.GetOutputs() {
			if f := o.GetFile(); f != nil {
				f.Filepath = withTrackID(f.GetFilepath())
			} else if s := o.GetSegments(); s != nil {
				addTrackIDToSegments(s)
			}
		}
		if t == bridge.Video {
			return mediaEgress(c, room, &livekit.MediaSource{Video: &livekit.MediaSource_VideoTrackId{VideoTrackId: sid}})
		}
		return mediaEgress(c, room, &livekit.MediaSource{
			Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{{Match: &livekit.AudioRoute_TrackId{TrackId: sid}}}},
		})
	}
	auto := e.GetTracks()
	if auto == nil {
		return nil
	}
	file := &livekit.DirectFileOutput{Filepath: withTrackID(auto.GetFilepath())}
	if auto.GetS3() != nil {
		file.Output = &livekit.DirectFileOutput_S3{S3: auto.GetS3()}
	}
	return &livekit.TrackEgressRequest{RoomName: room, TrackId: sid, Output: &livekit.TrackEgressRequest_File{File: file}}
}

func addTrackIDToSegments(s *livekit.SegmentedFileOutput) {
	if lacksName(s.GetFilenamePrefix()) && lacksName(s.GetPlaylistName()) { // otherwise one is named after the other
		s.PlaylistName = withTrackID(s.GetPlaylistName())
	}
	for _, template := range []*string{&s.FilenamePrefix, &s.PlaylistName, &s.LivePlaylistName} {
		if !lacksName(*template) {
			*template = withTrackID(*template)
		}
	}
}

func withTrackID(template string) string {
	if lacksName(template) {
		return template + "{track_id}-{time}"
	}
	if strings.Contains(template, "{track_id}") {
		return template
	}
	return strings.TrimSuffix(template, path.Ext(template)) + "-{track_id}" + path.Ext(template)
}

// mediaConfig is a ParticipantEgressConfig or a TrackEgressConfig.
type mediaConfig interface {
	encodedRequest
	GetOutputs() []*livekit.Output
	GetStorage() *livekit.StorageConfig
	GetWebhooks() []*livekit.WebhookConfig
}

func mediaEgress(c mediaConfig, room string, source *livekit.MediaSource) *livekit.StartEgressRequest {
	q := &livekit.StartEgressRequest{
		RoomName: room, Source: &livekit.StartEgressRequest_Media{Media: source}, Encoding: &livekit.StartEgressRequest_Preset{Preset: c.GetPreset()},
		Outputs: c.GetOutputs(), Storage: c.GetStorage(), Webhooks: c.GetWebhooks(),
	}
	if c.GetAdvanced() != nil {
		q.Encoding = &livekit.StartEgressRequest_Advanced{Advanced: c.GetAdvanced()}
	}
	return q
}
