package bridge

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
	Only    bool           // the room is streamed, but not recorded
	Outputs []StreamOutput // of all streams, with those that have ended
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
