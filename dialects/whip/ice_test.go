package whip

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// FuzzFragment checks that an ICE restart changes only the credentials and the candidates of an offer.
func FuzzFragment(f *testing.F) {
	const offer = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=ice-ufrag:old\r\na=ice-pwd:secret\r\na=candidate:1 1 udp 1 192.0.2.1 9 typ host\r\n"
	f.Add(offer, "a=ice-ufrag:new\r\na=ice-pwd:other\r\n")
	f.Add(offer, "a=ice-ufrag:new\rm=video 9 UDP/TLS/RTP/SAVPF 96\na=ice-pwd:other")
	f.Add("m=\n a=ice-pwd\na=candidate", "a=ice-ufrag::\na=ice-pwd:=")
	f.Fuzz(func(t *testing.T, offer, fragment string) {
		if len(iceFragment(bridge.SDP(offer))) > len(offer) {
			t.Error("the response is longer than its SDP")
		}
		ufrag, password := sdpscan.Lines(fragment).Value("ice-ufrag"), sdpscan.Lines(fragment).Value("ice-pwd")
		if !validCredential(ufrag) || !validCredential(password) {
			return
		}
		changed := withCredentials(bridge.SDP(offer), ufrag, password)
		for _, start := range []string{"\nm=", "\rm="} {
			if strings.Count("\n"+string(changed), start) > strings.Count("\n"+offer, start) {
				t.Errorf("the fragment has added an m-line: %q", changed)
			}
		}
		for _, value := range sdpscan.Lines(changed).Values("ice-ufrag") {
			if value != ufrag {
				t.Errorf("ice-ufrag is %q; want %q", value, ufrag)
			}
		}
		if sdpscan.Lines(changed).Has("candidate") {
			t.Errorf("an old candidate remains: %q", changed)
		}
	})
}
