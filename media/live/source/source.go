// Package source turns publications into the raw video and audio of a live picture.
//
// Audio and video that a client has sampled at the same time are presented at the same time, Config.Latency later.
package source

import (
	"image"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/media"
)

// SampleRate is the rate of the mono mix, in Hz.
const SampleRate = 48000

// Media supplies the packets. *media.Engine implements it.
type Media interface {
	NewOutlet(media.OutletConfig) (*media.Outlet, error)
}

// Config configures a Group.
type Config struct {
	Media  Media
	Room   bridge.RoomID // of the publications
	FFmpeg string        // the program's path
	Log    *slog.Logger
	// Latency is the time from the sampling of media to its presentation, without the network's shortest delay. It is the
	// time for retransmissions. The default is 500 ms.
	Latency time.Duration
	// WriteAudio receives each 20 ms of the mix, also silence, 20 ms after the presentation time of its first sample.
	// Frames are missing after a stall of the process. It must not block, retain pcm, or call the Group. Nil: no mix.
	WriteAudio func(at time.Time, pcm []int16)
}

// Publication is a publication that may be seen and heard.
type Publication struct {
	ID          bridge.PublicationID
	Participant bridge.ParticipantID
	Kind        bridge.Source
	// Video is decoded while it is Live. Audio is mixed while it is Live or Muted, because that mute was only inferred from
	// silence. Any other state discards the track's buffered media.
	Audio, Video bridge.TrackState
}

// Image is the newest decoded frame of a video.
type Image struct {
	// YCbCr is I420 with limited range. It has the video's aspect ratio and even dimensions, and fits into the box of Show.
	// After a change of the box, it has its previous size until the next key frame.
	*image.YCbCr
	Serial  uint64    // differs for each image of a Group
	Decoded time.Time // when the decoder delivered it
}

// Stats holds the counters of a Group.
type Stats struct {
	Decoders int           // running processes
	CPUTime  time.Duration // of all decoders, including those that have exited
	Failures uint64        // decoders that died or fell silent
	Skips    uint64        // skips to a key frame because a decoder was behind
	Gaps     uint64        // interruptions of video by lost or damaged packets
}

// Group holds the sources of one picture. Its methods are safe for concurrent use, and only Close waits for a process.
type Group struct{}

// New creates a group without publications. The caller must call Close.
func New(Config) (*Group, error) { return &Group{}, nil }

// Set adds a publication, or updates its track states. Media from before the call is not used. Encrypted publications
// are ignored.
func (g *Group) Set(Publication) error { return nil }

// Remove discards a publication with its buffered media. No image or audio of it is passed on after Remove returns.
func (g *Group) Remove(bridge.PublicationID) {}

// Show sets the box of a publication's video. A zero box, which is the default, stops the decoder and the subscription.
// Repeating a box is cheap. Show returns the simulcast layer that fills the box; see media.Outlet.Fit.
func (g *Group) Show(id bridge.PublicationID, box image.Point) (rid string) { return "" }

// Advance lets the decoders produce the images for a presentation time. The caller composes a frame, and then passes the
// time of its next one.
func (g *Group) Advance(next time.Time) {}

// View calls a function with the newest image of a publication, and reports whether there is one. The image is valid only
// during the call, which must not use the Group.
func (g *Group) View(id bridge.PublicationID, use func(Image)) bool { return false }

// Stats returns the group's counters.
func (g *Group) Stats() Stats { return Stats{} }

// Close removes all publications, and waits for the decoders to exit. It is idempotent.
func (g *Group) Close() {}
