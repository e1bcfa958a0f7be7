package serve

import (
	"net/netip"
	"slices"
	"time"

	"dragoman/cluster/load"
	"dragoman/cluster/membership"
	"dragoman/config"
	"dragoman/media/live/output"
	"dragoman/media/recorder"
)

// pictureCores is the expected CPU use of a live picture whose cost was not measured yet.
const pictureCores = 0.5

// StreamDestinations returns the policy of recorder.stream_hosts. Unlike that of a node, it does not know a cluster's addresses.
func StreamDestinations(r config.Recorder) (*output.Policy, error) {
	policy, err := output.ParsePolicy(r.StreamHosts)
	if err != nil {
		return nil, config.Problems{{Path: "recorder.stream_hosts", Text: err.Error()}}
	}
	return policy, nil
}

// isOwnAddress reports whether an address is one that this node advertises, or that of a node of its cluster.
func (s *Server) isOwnAddress(a netip.Addr) bool {
	for advertised := range s.engine.AdvertisedAddrs() {
		if advertised.Addr().Unmap() == a {
			return true
		}
	}
	isSame := func(hostPort string) bool {
		parsed, err := netip.ParseAddrPort(hostPort)
		return err == nil && parsed.Addr().Unmap() == a
	}
	return s.node != nil && slices.ContainsFunc(s.node.Gossip.View().Nodes, func(n membership.Node) bool {
		return slices.ContainsFunc([]string{n.Gossip, n.Link, n.Media}, isSame)
	})
}

// admitsPicture implements recorder.Config.AdmitPicture.
func (m *monitor) admitsPicture(starting int, isRunning bool) bool {
	return hasRoomForPicture(m.load.Status(), m.loadLimits(), starting, isRunning)
}

// hasRoomForPicture treats a new stream like a new meeting, and a running one like a late joiner.
func hasRoomForPicture(status load.Status, limits load.Limits, starting int, isRunning bool) bool {
	level, threshold := load.Busy, limits.Busy
	if isRunning {
		level, threshold = load.Full, limits.Full
	}
	return status.Level < level && (limits.Cores <= 0 || status.CPU+float64(starting)*pictureCores/limits.Cores < threshold)
}

// mustDegradePictures reports whether live pictures must use less CPU time. They yield before the node refuses late joiners.
func (m *monitor) mustDegradePictures() bool {
	limits := m.loadLimits()
	return m.engine.VideoLimit() > 0 || m.load.Status().CPU >= (limits.Busy+limits.Full)/2
}

func streamMetrics() []metric[recorder.StreamStats] {
	type r = recorder.StreamStats
	return []metric[r]{
		newMetric(gauge, "stream_active", "Streams that this node produces.", func(s r) int64 { return s.Streams }),
		newMetric(gauge, "stream_outputs", "Running outputs of those streams.", func(s r) int64 { return s.Outputs }),
		newMetric(counter, "stream_refused_total", "Streams refused because the node was busy.", func(s r) uint64 { return s.Refused }),
		newMetric(counter, "stream_outputs_failed_total", "Outputs that ended in the state failed.", func(s r) uint64 { return s.FailedOutputs }),
		newMetric(counter, "stream_output_retries_total", "Attempts to reconnect an output, or to store its files again.", func(s r) uint64 { return s.Retries }),
		newMetric(counter, "stream_output_bytes_total", "Bytes that outputs have sent, or stored as segments.", func(s r) uint64 { return s.SentBytes }),
		newMetric(counter, "stream_output_frames_dropped_total", "Frames that an output skipped, because its destination was too slow.",
			func(s r) uint64 { return s.DroppedByOutputs }),
		newMetric(counter, "stream_frames_dropped_total", "Frames that were not composed or encoded in time.", func(s r) uint64 { return s.DroppedByPictures }),
		newMetric(counter, "stream_encoder_restarts_total", "Restarts of a stream's encoder.", func(s r) uint64 { return s.EncoderRestarts }),
		newMetric(counter, "stream_decoder_restarts_total", "Decoders of a stream's tiles that died or hung.", func(s r) uint64 { return s.DecoderRestarts }),
	}
}

func childMetrics() []metric[time.Duration] {
	const help = "CPU time of the encoders and decoders of live pictures. It counts towards the node's load."
	return []metric[time.Duration]{newMetric(counter, "stream_cpu_seconds_total", help, time.Duration.Seconds)}
}
