package config

import (
	"net/url"
	"time"

	"dragoman/bridge"
)

// Recorder is the recording of meetings' audio and video. For transcripts of signalling, see recording.
type Recorder struct {
	// Directory for recordings. Nodes may share it. Empty: recording is disabled, except in development mode,
	// which uses a temporary directory.
	Dir string
	// Age at which finished recordings are deleted. At least 1h. All nodes need the same value. 0: never.
	Keep time.Duration
	// Default lifetime of a link to a recording. Must be positive.
	LinkLife time.Duration
	// Time after which a recording stops. Must be positive.
	MaxDuration time.Duration
	// Maximum number of recordings that this node captures concurrently. Must be positive.
	MaxActive int
	// Maximum number of recordings that wait for composition or upload on this node; at the limit, no recording
	// starts. Must be positive.
	MaxQueued int
	// Free space in dir below which captures and compositions wait, and no recording starts. 0: no limit.
	MinFree Size
	// Name or path of the FFmpeg program, which composes recordings, streams and room pictures. Empty, or not
	// found: the captured files are the result of a recording.
	FFmpeg string `yaml:"ffmpeg"`
	// Delete the captured files of a recording after they have been composed.
	DiscardTracks bool
	S3            RecorderS3 `yaml:"s3"`
	// URLs of the S3 servers to which a request may upload with its own credentials, such as
	// https://s3.amazonaws.com. Empty: such requests are refused.
	S3Endpoints []string `yaml:"s3_endpoints"`
	// Allow public live streams of meetings, by RTMP and HLS. Needs dir and FFmpeg.
	Streaming bool
	// Destinations of RTMP streams: host names, IP addresses, networks such as 10.1.0.0/16, or * for any public address.
	// A private address must be listed as an address or a network. Empty: RTMP is refused.
	StreamHosts []string `yaml:"stream_hosts"`
}

// RecorderS3 is the bucket to which finished recordings are moved from recorder.dir.
type RecorderS3 struct {
	// Name of the bucket. Empty: recordings stay in recorder.dir.
	Bucket string
	// URL of the S3 server, which may have a path. Empty: https://s3.amazonaws.com.
	Endpoint string
	// Region of the bucket. Empty: requested from the server.
	Region string
	// Prefix of all object names, such as meetings/. Empty: none.
	Prefix string
	// Access key ID. Required if bucket is set.
	AccessKey bridge.Secret
	// Secret access key. Required if bucket is set.
	Secret bridge.Secret
	// Put the bucket's name in the URL's path even if the server is known to accept it in the host name.
	PathStyle bool
}

func defaultRecorder() Recorder {
	return Recorder{LinkLife: 7 * 24 * time.Hour, MaxDuration: 12 * time.Hour, MaxActive: 64, MaxQueued: 256, MinFree: 512 << 20, FFmpeg: "ffmpeg"}
}

func (r Recorder) check(p *Problems, dev bool) {
	if r.Keep != 0 && r.Keep < time.Hour {
		p.addf("recorder.keep", "is less than 1h: m means minutes; write days as 90d")
	}
	p.positive("recorder.link_life", int64(r.LinkLife))
	p.positive("recorder.max_duration", int64(r.MaxDuration))
	p.positive("recorder.max_active", int64(r.MaxActive))
	p.positive("recorder.max_queued", int64(r.MaxQueued))
	p.notNegative("recorder.min_free", int64(r.MinFree))
	for _, endpoint := range r.S3Endpoints {
		checkS3Endpoint(p, "recorder.s3_endpoints", endpoint)
	}
	if r.Streaming && r.Dir == "" && !dev {
		p.addf("recorder.streaming", "needs recorder.dir")
	}
	if r.S3.Endpoint != "" {
		checkS3Endpoint(p, "recorder.s3.endpoint", r.S3.Endpoint)
	}
	switch {
	case r.S3 == RecorderS3{}:
	case r.S3.Bucket == "":
		p.addf("recorder.s3.bucket", "is missing: the other keys of recorder.s3 need it")
	case r.S3.AccessKey == "" || r.S3.Secret == "":
		p.addf("recorder.s3.bucket", "needs recorder.s3.access_key and recorder.s3.secret")
	case r.Dir == "" && !dev:
		p.addf("recorder.dir", "is missing: recordings are captured there before they are moved to recorder.s3")
	}
}

func checkS3Endpoint(p *Problems, key, endpoint string) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" {
		p.addf(key, "is invalid: expected a URL without credentials or a query, such as https://s3.example.org")
	}
}
