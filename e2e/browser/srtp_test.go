//go:build (smoke || long) && !race

package browser

import "slices"

// cipher is an SRTP protection profile.
type cipher struct {
	name   string // as reported by getStats
	script string // makes a page use it
}

// ciphers has one cipher of each family. The DTLS server chooses the cipher (RFC 5764, 4.1.2). That is normally
// the engine, which prefers GCM; the script makes the browser the server, which prefers the other.
var ciphers = []cipher{
	{"SRTP_AEAD_AES_128_GCM", "null"},
	{"SRTP_AES128_CM_HMAC_SHA1_80", `(() => {
		const text = JSON.stringify;
		JSON.stringify = (...args) => text(...args)?.replaceAll("a=setup:actpass", "a=setup:passive");
		const take = RTCPeerConnection.prototype.setRemoteDescription;
		RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
			return take.call(this, { type, sdp: sdp.replaceAll("a=setup:actpass", "a=setup:active") });
		};
	})()`},
}

// checkCipher checks that all peer connections of a guest use its cipher.
func (g *guest) checkCipher() {
	g.Helper()
	used := eval[[]string](g, `(async () => {
		const used = new Set();
		for (const { pc } of window.lobby.connections())
			for (const s of (await pc.getStats()).values()) if (s.type === "transport") used.add(s.srtpCipher);
		return [...used];
	})()`)
	if !slices.Equal(used, []string{g.encrypt.name}) {
		g.Errorf("the media of %s (%s) are encrypted by %q, want %s", g.name, g.dialect, used, g.encrypt.name)
	}
}
