package replay

import (
	"slices"
	"strings"

	"dragoman/dialects/transcript"
)

// ignoreUploadChoice removes the differences in whether a recorded Spreed answer receives the client's media. The server
// takes it on three calls, which depend on timing (dialects/spreed/PROTOCOL.md 14.9); direct calls and some files have it on all.
func ignoreUploadChoice(s *transcript.Step, diffs []transcript.Difference) []transcript.Difference {
	sends := func(direction string) bool { return direction == `"sendrecv"` || direction == `"sendonly"` }
	return slices.DeleteFunc(diffs, func(d transcript.Difference) bool {
		return s.T > 0 && strings.HasPrefix(d.Path, "$.Data.Answer.sdp($sdp).") && sends(d.Want) && sends(d.Got)
	})
}
