package node

import "dragoman/config"

// fakeFFmpeg is a program that exists, and fails to compose a recording.
const fakeFFmpeg = "false"

// FakeStreams is a Config that enables streaming to 127.0.0.1. The node's pictures use the fake FFmpeg of package livetest.
func FakeStreams(c *config.Config) {
	r := &c.Recorder
	r.Streaming, r.StreamHosts, r.FFmpeg = true, []string{"127.0.0.1"}, fakeFFmpeg
}
