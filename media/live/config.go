package live

import (
	"cmp"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/source"
	"dragoman/media/scene"
)

// LoadRamp is how long a node's load may lack the cost of a new picture.
const LoadRamp = 10 * time.Second

// maxKeyFrameSeconds bounds the length of an HLS segment, and a new viewer's wait.
const maxKeyFrameSeconds = 30

// Config configures a Picture.
type Config struct {
	Media  source.Media
	Room   bridge.RoomID // of the publications
	FFmpeg string        // the program's path
	Log    *slog.Logger  // it should name the room; nil: none

	Layout scene.Layout // default Grid
	Light  bool         // a light background instead of a dark one
	// Encoding defaults to 1280x720, 25 fps, 2500 kbit/s, the profile baseline, a key frame every 2 s, and audio of
	// 96 kbit/s at 48 kHz.
	Encoding             ffmpeg.Encoding
	AudioOnly, VideoOnly bool
	// Interactive is for viewers who take part in the meeting. It implies VideoOnly, and presents each frame on its arrival.
	// Only Renditions encode the picture, and they have no regular key frames.
	Interactive bool

	// Sink receives the frames, one at a time, from before Start returns until Done is closed. It must not block, and may
	// call only RequestKeyFrame.
	Sink func(Frame)
	// Overloaded, if set, reports whether the node is short of CPU time. It is called every two seconds and must not block.
	Overloaded func() bool
	// StartProcess replaces FFmpeg in tests; see package livetest.
	StartProcess ffmpeg.StartFunc
}

// Validate returns BadRequest for an invalid layout or encoding.
func (c Config) Validate() error {
	c.setDefaults()
	if err := cmp.Or(c.Layout.Validate(), c.Encoding.Validate()); err != nil {
		return bridge.Errorf(bridge.BadRequest, "%s", err.Error())
	}
	switch {
	case c.Encoding.KeyFrameSeconds > maxKeyFrameSeconds:
		return bridge.Errorf(bridge.BadRequest, "invalid key frame interval %g; expected at most %d seconds for a stream",
			c.Encoding.KeyFrameSeconds, maxKeyFrameSeconds)
	case c.AudioOnly && c.VideoOnly:
		return bridge.Errorf(bridge.BadRequest, "a stream needs audio or video")
	}
	return nil
}

func (c *Config) setDefaults() {
	c.Layout, c.Log = cmp.Or(c.Layout, scene.Grid), cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.VideoOnly = c.VideoOnly || c.Interactive
	e := &c.Encoding
	e.Width, e.Height = cmp.Or(e.Width, scene.DefaultWidth), cmp.Or(e.Height, scene.DefaultHeight)
	e.FrameRate, e.VideoBitrate, e.KeyFrameSeconds = cmp.Or(e.FrameRate, 25), cmp.Or(e.VideoBitrate, 2500), cmp.Or(e.KeyFrameSeconds, 2)
	e.Profile, e.AudioBitrate, e.SampleRate = cmp.Or(e.Profile, "baseline"), cmp.Or(e.AudioBitrate, 96), cmp.Or(e.SampleRate, source.SampleRate)
}

// Format returns the format of the frames that a picture with this configuration emits.
func (c Config) Format() Format {
	if c.setDefaults(); c.VideoOnly {
		return Format{Video: true}
	}
	return Format{Video: !c.AudioOnly, SampleRate: c.Encoding.SampleRate}
}

// Stats holds the counters of a Picture.
type Stats struct {
	Frames      uint64        // encoded video frames
	Dropped     uint64        // frames of video or audio that the clock or an encoder was too late for
	Restarts    uint64        // of encoders
	Tiles       int           // now visible
	Degradation Degradation   // the present step
	Children    int           // running encoders and decoders
	CPUTime     time.Duration // see Picture.CPUTime
	Sources     source.Stats
}
