//go:build long && !race

package browser

import (
	"slices"
	"testing"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/netline"
)

// timeConnections sets window.connectTime to the milliseconds from a peer connection's answer to the end of its DTLS handshake.
const timeConnections = `(() => {
	const set = RTCPeerConnection.prototype.setLocalDescription;
	RTCPeerConnection.prototype.setLocalDescription = async function (...args) {
		await set.apply(this, args);
		const start = performance.now();
		this.addEventListener("connectionstatechange", () => {
			if (this.connectionState === "connected") window.connectTime ??= Math.round(performance.now() - start);
		});
	};
})()`

// TestConnectTime logs how long ICE and DTLS take across a line if the node is the controlling agent. The binaries take turns.
func TestConnectTime(t *testing.T) {
	row := lineRow{client: "ahoy", pair: true, wan: &wanRow{slides: true}} // without a camera
	servers := row.listServers(t)
	var meetings []*lineMeeting
	for _, server := range servers {
		m := startLineMeeting(t, row, server, playback.Devices{})
		m.sender.join()
		m.viewer.run(timeConnections)
		meetings = append(meetings, m)
	}
	for _, roundTrip := range []time.Duration{20 * time.Millisecond, 60 * time.Millisecond} {
		times := make([][]time.Duration, len(servers))
		for range *netRounds {
			for i, m := range meetings {
				m.line.Set(netline.Shape{Delay: roundTrip / 2})
				times[i] = append(times[i], m.measureConnectTime())
			}
		}
		for i, took := range times {
			slices.Sort(took)
			t.Logf("%s, round trip %s: median %s of %v", servers[i].name, roundTrip, took[len(took)/2], took)
			if took[0] < 2*roundTrip {
				t.Error("a connection has bypassed the line")
			}
		}
	}
}

func (m *lineMeeting) measureConnectTime() time.Duration {
	m.viewer.run("window.connectTime = null, window.lobby.join()")
	check(m.t, m.viewer.Wait(timeoutContext(m.t), "window.connectTime"))
	m.viewer.run("window.lobby.leave()")
	return time.Duration(eval[int](m.viewer.guest, "window.connectTime")) * time.Millisecond
}
