package recording

import (
	"strings"

	"dragoman/bridge"
)

// The usual parts of a recording's Reason, which "; " separates. A part may continue with ": " and a detail. The store and
// the APIs have these texts, so they must not change.
const (
	ReasonEmpty       = "no audio or video was captured"
	ReasonDiskFull    = "the server's disk is almost full (recorder.min_free)"
	ReasonDiskWasFull = "nothing was captured while the disk was full (recorder.min_free)"
	ReasonDuration    = "the recording has reached its maximum duration (recorder.max_duration)"
	ReasonShutDown    = "the node that was recording has shut down"
	ReasonNodeFailed  = "the node that was recording has failed"
	ReasonPartMissing = "a part of the recording is missing until the node that captured it returns"
	ReasonPartLost    = "a part of the recording was lost with its node"
	ReasonUnavailable = "the files are unavailable until their node returns"
	ReasonWrite       = "cannot write the recording"
	ReasonCapture     = "the capture was interrupted"
	ReasonStart       = "the recording could not start"
	ReasonUnannounced = "the room no longer shows that it is being recorded"
	ReasonSubjectLeft = "the recorded participant or track has left"
	ReasonEnded       = "the meeting has ended"
	ReasonPicture     = "the server could not encode the stream"

	ReasonMediaMissing = "some audio or video is missing" // see Recording.Losses
)

var reasonKinds = map[string]bridge.NoticeKind{
	ReasonEmpty:       "notice.reason.empty",
	ReasonDiskFull:    "notice.reason.diskFull",
	ReasonDiskWasFull: "notice.reason.diskWasFull",
	ReasonDuration:    "notice.reason.duration",
	ReasonShutDown:    "notice.reason.shutDown",
	ReasonNodeFailed:  "notice.reason.nodeFailed",
	ReasonPartMissing: "notice.reason.partMissing",
	ReasonPartLost:    "notice.reason.partLost",
	ReasonUnavailable: "notice.reason.unavailable",
	ReasonWrite:       "notice.reason.write",
	ReasonCapture:     "notice.reason.capture",
	ReasonStart:       "notice.reason.start",
	ReasonUnannounced: "notice.reason.unannounced",
	ReasonSubjectLeft: "notice.reason.subjectLeft",
	ReasonEnded:       "notice.reason.ended",
	ReasonPicture:     "notice.reason.picture",

	ReasonMediaMissing: "notice.reason.mediaMissing",
}

// DescribeReasons returns a recording's Reason as part of a notice. Details, such as FFmpeg's errors, stay English.
func DescribeReasons(stored string) bridge.Notice {
	var parts []bridge.Notice
	for part := range strings.SplitSeq(stored, "; ") {
		reason, detail, hasDetail := strings.Cut(part, ": ")
		switch n := bridge.NewNotice(reasonKinds[reason]); {
		case n.IsZero():
			parts = append(parts, bridge.Verbatim(part))
		case hasDetail:
			parts = append(parts, bridge.NewNotice("notice.withDetail", "what", n, "detail", detail))
		default:
			parts = append(parts, n)
		}
	}
	return bridge.JoinNotices("notice.list.semicolon", parts...)
}
