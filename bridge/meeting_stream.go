package bridge

import (
	"encoding/json"
	"slices"
)

// AttrStream marks a recording service that streams the room to the public. Its value is StreamOnly or StreamWithFile.
// The service's session has only the publications that may be streamed.
const AttrStream = "recording/stream"

// The values of AttrStream.
const (
	StreamOnly     = "only"
	StreamWithFile = "file" // the service also records what it streams
)

// AttrOutputs holds the outputs of a service with AttrStream, in the form of FormatOutputs. The service updates it.
const AttrOutputs = "recording/outputs"

// Stream describes the public streams of a room. RoomChanged reports its changes.
type Stream struct {
	Only    bool           `json:"only,omitempty"` // the room is streamed, but not recorded
	Outputs []StreamOutput `json:"-"`              // of all streams, with those that have ended
	ID      StreamID       `json:"id"`
	Remote  bool           `json:"remote,omitempty"` // only a federated server streams
}

// StreamID identifies a period in which a room is public without interruption. Notices and consent apply to one period.
type StreamID Stamp

// Equal reports whether two states are the same. Either may be nil.
func (s *Stream) Equal(o *Stream) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s.ID == o.ID && s.Only == o.Only && s.Remote == o.Remote && slices.Equal(s.Outputs, o.Outputs)
}

// IsStreamed reports whether the room is public.
func (i Info) IsStreamed() bool { return i.Recording && i.Stream != nil }

// IsRecorded reports whether the room is being recorded to a file. Info.Recording is also true for a stream without one.
func (i Info) IsRecorded() bool { return i.Recording && (i.Stream == nil || !i.Stream.Only) }

// StreamID returns zero unless the room is streamed.
func (i Info) StreamID() StreamID {
	if !i.IsStreamed() {
		return 0
	}
	return i.Stream.ID
}

// The limits of AttrOutputs, which keep it below MaxAttrs.
const (
	maxOutputs      = 32
	maxOutputReason = 256
)

// FormatOutputs returns the value of AttrOutputs. It truncates long reasons, and omits the oldest ended outputs above 32.
func FormatOutputs(outputs []StreamOutput) string {
	var kept []StreamOutput
	excess := len(outputs) - maxOutputs
	for _, o := range outputs {
		if excess > 0 && !o.State.Running() {
			excess--
			continue
		}
		o.Reason = Truncate(o.Reason, maxOutputReason)
		kept = append(kept, o)
	}
	text, _ := json.Marshal(kept) // strings cannot fail
	return string(text)
}

func parseOutputs(text string) (outputs []StreamOutput) {
	_ = json.Unmarshal([]byte(text), &outputs) // a federated server's stream has no attribute
	return outputs
}

// StreamOutput is the public state of a stream's output.
type StreamOutput struct {
	ID     string
	State  OutputState
	Reason string // why it has failed
}

// OutputState is the phase of a stream's output.
type OutputState string

// The states. The last two are final.
const (
	OutputStarting OutputState = "starting"
	OutputActive   OutputState = "active" // also while it reconnects
	OutputPaused   OutputState = "paused"
	OutputFinished OutputState = "finished"
	OutputFailed   OutputState = "failed"
)

// Running reports whether the state is not final.
func (s OutputState) Running() bool { return s != OutputFinished && s != OutputFailed }
