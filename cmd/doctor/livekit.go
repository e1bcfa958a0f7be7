package doctor

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
)

// maxLiveKitSkew is the tolerated clock skew of a LiveKit server, which validates tokens issued by this node.
const maxLiveKitSkew = 30 * time.Second

// checkLiveKit checks that each LiveKit server accepts the API key and a media connection, and that the webhook URL is reachable.
func checkLiveKit(ctx context.Context, c *checkup) []Finding {
	var found []Finding
	for i, s := range c.cfg.LiveKit {
		what := fmt.Sprintf("livekit[%d]", i)
		found = append(found, checkServer(ctx, what, s)...)
	}
	if len(found) > 0 {
		found = append(found, checkWebhook(ctx, c))
	}
	return found
}

func checkServer(ctx context.Context, what string, s livekit.Settings) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	got, err := livekit.Reach(ctx, s)
	var found []Finding
	if got.Skew.Abs() > maxLiveKitSkew {
		found = append(found, Finding{
			what, "fail", fmt.Sprintf("the clock of %s is %s off from this host's", s.Name, got.Skew),
			"the server checks token times against its own clock: synchronize both clocks with NTP (chrony, systemd-timesyncd)",
		})
	}
	switch bridge.CodeOf(err) {
	case 0:
		version := got.Version
		if version == "" {
			version = "version unknown"
		}
		found = append(found, Finding{what, "ok", fmt.Sprintf("%s (LiveKit %s) is reachable and accepts the key; rooms: %d", s.Name, version, got.Rooms), ""})
		found = append(found, describeMediaPath(what, s.Name, got))
	case bridge.Unauthenticated:
		found = append(found, Finding{
			what, "fail", s.Name + ": " + bridge.MessageOf(err),
			"correct livekit[].key and livekit[].secret: they must match an entry under keys in the server's configuration",
		})
	default:
		found = append(found, Finding{
			what, "fail", s.Name + ": " + errorCause(err),
			"start the server, or correct livekit[].url; set livekit[].api_url if its API has a different address",
		})
	}
	if isUnencrypted(s.URL) {
		found = append(found, Finding{what, "warn", "tokens are sent to " + s.Name + " unencrypted", "use wss:// in livekit[].url, unless the network is trusted"})
	}
	return found
}

func describeMediaPath(what, server string, got livekit.Reached) Finding {
	const openUDP = "allow UDP from this host to the server's media ports (LiveKit: rtc.udp_port or rtc.port_range_start to _end; Dragoman: media.udp)"
	switch {
	case got.NoMedia:
		return Finding{
			what, "fail", "signalling with " + server + " works, but media connects over neither UDP nor ICE-TCP",
			openUDP + ", and check the address that it advertises",
		}
	case got.JoinError != nil:
		return Finding{
			what, "warn", "the media path to " + server + " is untested, because joining a test room failed: " + got.JoinError.Error(),
			"check livekit[].url; if the server creates no rooms automatically, run dragoman room peerings during a meeting",
		}
	case got.Path == bridge.PathTCP:
		return Finding{what, "warn", "media reaches " + server + " over ICE-TCP, but not over UDP; packet loss will delay it", openUDP}
	case got.Path == bridge.PathTURN:
		return Finding{what, "ok", "media reaches " + server + " through TURN", ""}
	}
	return Finding{what, "ok", "media reaches " + server + " over UDP", ""}
}

// isUnencrypted reports whether traffic to a URL leaves the host without TLS.
func isUnencrypted(to string) bool {
	u, err := url.Parse(to)
	if err != nil || u.Scheme == "wss" || u.Scheme == "https" || u.Hostname() == "localhost" {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return err != nil || !ip.IsLoopback()
}

// checkWebhook reports the URL for LiveKit's webhooks and, if a node is running, checks that it is reachable.
func checkWebhook(ctx context.Context, c *checkup) Finding {
	const what = "livekit webhook"
	at := c.publicEndpoints().Shared(nil).String() + "livekit/webhook"
	hint := "to detect departures and restarts sooner, add this to LiveKit's configuration: webhook: {api_key: …, urls: [" + at + "]}"
	if c.cfg.HTTP.PublicURL == "" && !c.cfg.Dev {
		return Finding{what, "warn", "the URL at which LiveKit servers reach this node is unknown", "set http.public_url; " + hint}
	}
	if !c.running {
		return Finding{what, "ok", at + ", once a node is running", hint}
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	answer, err := request(ctx, http.MethodPost, at)
	switch {
	case err != nil:
		return Finding{what, "warn", at + " is not reachable from this host: " + err.Error(), "make the reverse proxy forward it to the shared listener, or correct http.public_url; " + hint}
	case answer.StatusCode != http.StatusUnauthorized: // the node's response to an unsigned webhook
		return Finding{what, "warn", fmt.Sprintf("%s is served by something other than Dragoman: status %d", at, answer.StatusCode), "make the reverse proxy forward it to the shared listener; " + hint}
	}
	return Finding{what, "ok", at + " is reachable", hint}
}
