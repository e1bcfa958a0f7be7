package doctor

import (
	"context"
	"errors"
	"net/netip"
	"os/exec"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/media/live"
	"dragoman/media/live/output"
)

const streamHostsKey = "recorder.stream_hosts"

// checkStreaming checks FFmpeg and the destinations of live streams. It connects to no destination.
func checkStreaming(ctx context.Context, c *checkup) []Finding {
	r := c.cfg.Recorder
	policy, err := output.ParsePolicy(r.StreamHosts)
	switch {
	case err != nil:
		return []Finding{{streamHostsKey, "fail", err.Error(), "correct the entry"}}
	case !r.Streaming && len(r.StreamHosts) > 0:
		return []Finding{{streamHostsKey, "warn", "has no effect, because streaming is off", "set recorder.streaming"}}
	case !r.Streaming:
		return nil
	}
	return append([]Finding{checkLiveFFmpeg(ctx, r.FFmpeg)}, checkStreamHosts(ctx, policy, r.StreamHosts)...)
}

func checkLiveFFmpeg(ctx context.Context, name string) Finding {
	const what = "recorder.streaming"
	program, err := exec.LookPath(name)
	if err != nil {
		return Finding{what, "fail", "FFmpeg is not found, so every stream is refused", "install ffmpeg, or set recorder.ffmpeg"}
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	switch undecodable, err := live.TryFFmpeg(ctx, program); {
	case errors.Is(err, context.DeadlineExceeded):
		return Finding{what, "warn", program + " did not encode a test stream in time", "repeat the check when the host is less busy"}
	case err != nil:
		return Finding{what, "fail", program + " cannot encode a test stream: " + err.Error(), "install FFmpeg 5.1 or newer with libx264 and aac, or set recorder.ffmpeg"}
	case len(undecodable) > 0:
		return Finding{what, "warn", program + " cannot decode " + strings.Join(undecodable, ", ") + ", so streams lack such video", "install a complete build of FFmpeg"}
	}
	return Finding{what, "ok", program + " encodes a test stream, and has decoders for all forwarded codecs", ""}
}

func checkStreamHosts(ctx context.Context, policy *output.Policy, entries []string) (found []Finding) {
	if len(entries) == 0 {
		return []Finding{{streamHostsKey, "ok", "empty: streams go to the watch page and to HLS files, and RTMP is refused", "for RTMP, list the servers, such as a.rtmp.youtube.com"}}
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for _, entry := range entries {
		entry = strings.TrimSpace(entry)
		if network, err := netip.ParsePrefix(entry); err == nil {
			if network.Bits() == 0 {
				found = append(found, Finding{streamHostsKey, "warn", entry + " lets room owners and applications connect to internal addresses", "use * for all public addresses"})
			}
		} else if d, err := output.ParseURL(bridge.Secret("rtmp://" + entry + "/app")); err == nil { // not a wildcard
			if err := policy.Check(ctx, d); err != nil {
				found = append(found, Finding{streamHostsKey, "warn", bridge.MessageOf(err), "correct the name, or list the host's network too"})
			}
		}
	}
	if len(found) > 0 {
		return found
	}
	return []Finding{{streamHostsKey, "ok", "allows " + strings.Join(entries, ", ") + "; connections are not tested", ""}}
}
