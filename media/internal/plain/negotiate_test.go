package plain

import (
	"net/netip"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/mix"
	"dragoman/media/sdp"
)

const (
	head     = "v=0\no=- 1 1 IN IP4 192.0.2.7\ns=-\nc=IN IP4 192.0.2.7\nt=0 0\n"
	pcma     = "m=audio 4000 RTP/AVP 18 8 0 96\na=rtpmap:96 telephone-event/8000\n"
	testKey  = "inline:MTIzNDU2Nzg5MDEyMzQ1Njc4OTAxMjM0NTY3ODkw"
	cryptoCM = "a=crypto:7 AES_CM_128_HMAC_SHA1_80 " + testKey + "|2^31\n"
	onlyCM   = "m=audio 4000 RTP/SAVP 0\na=crypto:1 AES_CM_128_HMAC_SHA1_80 " + testKey
	secure   = "m=audio 4000 RTP/SAVP 0\na=crypto:1 AES_CM_128_HMAC_SHA1_32 " + testKey + "\n" + cryptoCM
)

func newNegotiator(mode bridge.SRTPMode) *Negotiator {
	return &Negotiator{Options: bridge.PlainOptions{Address: netip.MustParseAddr("192.0.2.1"), SRTP: mode}, Port: 5000, ID: 9}
}

func answer(t *testing.T, n *Negotiator, media string) (string, *Agreement) {
	t.Helper()
	text, a, err := n.Answer(head + media)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(text, "\r\n", "\n"), a
}

func TestAnswer(t *testing.T) {
	const session = "v=0\no=- 9 1 IN IP4 192.0.2.1\ns=-\nc=IN IP4 192.0.2.1\nt=0 0\n"
	for offer, want := range map[string]string{
		"m=audio 4000 RTP/AVP 9 8\na=rtcp-mux\n": "m=audio 5000 RTP/AVP 9\na=rtpmap:9 G722/8000\na=rtcp-mux\na=ptime:20\na=sendrecv\n",
		pcma + "a=ptime:30\n":                    "m=audio 5000 RTP/AVP 8 96\na=rtpmap:8 PCMA/8000\na=rtpmap:96 telephone-event/8000\na=fmtp:96 0-15\na=ptime:30\na=sendrecv\n",
		"m=video 4002 RTP/AVP 97\na=mid:v\nm=audio 4000 RTP/AVP 0\na=recvonly\na=ptime:9999\nm=audio 4004 RTP/AVP 8\n": "m=video 0 RTP/AVP 97\na=mid:v\n" +
			"m=audio 5000 RTP/AVP 0\na=rtpmap:0 PCMU/8000\na=ptime:120\na=sendonly\nm=audio 0 RTP/AVP 8\n",
		"m=audio 4000 RTP/AVP 96 8 100 101\na=rtpmap:96 OPUS/48000/2\na=rtpmap:100 telephone-event/8000\na=rtpmap:101 telephone-event/48000\n": "m=audio 5000 RTP/AVP 96 101\n" +
			"a=rtpmap:96 opus/48000/2\na=fmtp:96 useinbandfec=1\na=rtpmap:101 telephone-event/48000\na=fmtp:101 0-15\na=ptime:20\na=sendrecv\n",
	} {
		if got, _ := answer(t, newNegotiator(bridge.NoSRTP), offer); got != session+want {
			t.Errorf("the answer to\n%s\nis\n%s", offer, got)
		}
	}
}

func TestRefusedOffers(t *testing.T) {
	for _, c := range []struct {
		mode  bridge.SRTPMode
		media string
		want  bridge.Code
	}{
		{bridge.NoSRTP, "not SDP", bridge.BadRequest},
		{bridge.NoSRTP, "", bridge.NotSupported},
		{bridge.NoSRTP, "m=audio 4000 RTP/AVP 3 18\n", bridge.NotSupported},
		{bridge.NoSRTP, "m=audio 0 RTP/AVP 0\n", bridge.NotSupported},
		{bridge.NoSRTP, "m=audio 4000 RTP/AVP 72\na=rtpmap:72 PCMU/8000\n", bridge.NotSupported},
		{bridge.NoSRTP, secure, bridge.NotSupported},
		{bridge.RequireSRTP, pcma, bridge.NotSupported},
		{bridge.AllowSRTP, "m=audio 4000 UDP/TLS/RTP/SAVPF 0\n", bridge.NotSupported},
		{bridge.AllowSRTP, "m=audio 4000 RTP/SAVP 0\n", bridge.NotSupported},
		{bridge.AllowSRTP, onlyCM + "|256:1\n", bridge.NotSupported},
		{bridge.AllowSRTP, onlyCM + "|1:129\n", bridge.NotSupported},
		{bridge.AllowSRTP, onlyCM + ";" + testKey + "\n", bridge.NotSupported},
		{bridge.AllowSRTP, onlyCM + "|1:1;inline:MTIz|2:1\n", bridge.NotSupported},
		{bridge.AllowSRTP, onlyCM + " UNENCRYPTED_SRTP\n", bridge.NotSupported},
		{bridge.AllowSRTP, strings.ReplaceAll(secure, "MTIz", ""), bridge.NotSupported},
	} {
		if _, _, err := newNegotiator(c.mode).Answer(head + c.media); bridge.CodeOf(err) != c.want || strings.Contains(err.Error(), "NDU2") {
			t.Errorf("%q in mode %d: %v", c.media, c.mode, err)
		}
	}
}

func TestRenegotiation(t *testing.T) {
	n := newNegotiator(bridge.AllowSRTP)
	first, a := answer(t, n, secure)
	if !strings.Contains(first, "a=crypto:7 AES_CM_128_HMAC_SHA1_80 inline:") || strings.Contains(first, testKey) || !a.Sends || !a.Receives {
		t.Fatal(first)
	}
	if _, _, err := n.Answer(head + "m=audio 4000 RTP/AVP 18\n"); err == nil {
		t.Fatal("G.729 was accepted")
	}
	if again, _ := answer(t, n, secure); again != first || strings.ReplaceAll(n.Offer(), "\r\n", "\n") != first {
		t.Errorf("a session refresh changed the SDP to\n%s", again)
	}
	for _, hold := range []string{"a=sendonly\n", "a=inactive\n", "c=IN IP4 0.0.0.0\n"} {
		if _, a := answer(t, n, secure+hold); !a.Hold || a.Sends || a.Receives {
			t.Errorf("%q is not a hold", hold)
		}
	}
	if text, a := answer(t, n, secure); a.Hold || !strings.Contains(text, "o=- 9 4 ") {
		t.Errorf("after the hold:\n%s", text)
	}
	if _, a := answer(t, newNegotiator(bridge.NoSRTP), pcma+"a=sendonly\n"); a.Hold || !a.Receives {
		t.Error("a session that starts as sendonly is on hold")
	}
}

func TestOffer(t *testing.T) {
	n := newNegotiator(bridge.RequireSRTP)
	if _, err := n.Accept(head + secure); bridge.CodeOf(err) != bridge.BadRequest {
		t.Error("an answer without an offer:", err)
	}
	if offer := n.Offer(); !strings.Contains(offer, "m=audio 5000 RTP/SAVP 111 8 0 9 101 110\r\n") || !strings.Contains(offer, "a=crypto:1 ") {
		t.Error(offer)
	}
	if _, err := n.Accept(head + pcma); bridge.CodeOf(err) != bridge.NotSupported {
		t.Error("an answer without encryption:", err)
	}
	a, err := n.Accept(head + "m=audio 4000 RTP/SAVP 97\na=rtpmap:97 opus/48000/2\n" + cryptoCM)
	if err != nil || a.Codec != mix.Opus || a.payloadType != 97 || !a.incoming[111].audio || !a.incoming[101].event || a.localKey.Suite == "" {
		t.Errorf("%+v, %v", a, err)
	}
	n = newNegotiator(bridge.NoSRTP)
	n.Codecs = []string{"pcmu"}
	if _, a := answer(t, n, pcma); a.Codec != mix.PCMU || a.incoming[8].audio {
		t.Errorf("Codecs is ignored: %+v", a)
	}
}

func FuzzNegotiate(f *testing.F) {
	f.Add(head+pcma, head+secure, uint8(1))
	f.Add(head+secure+"m=image 1 udptl t38\n", head+pcma+"a=sendonly\n", uint8(2))
	f.Add(head+onlyCM+"|2^20|1:4;"+testKey+"|2:4\na=rtcp-mux\n", head+secure+"a=rtcp:53020 IN IP4 192.0.2.8\n", uint8(1))
	f.Fuzz(func(t *testing.T, offer, reply string, mode uint8) {
		n, c := newNegotiator(bridge.SRTPMode(mode%3)), &Conn{}
		check := func(local string, a *Agreement) {
			if lines, err := sdp.ParsePlain(local); len(local) < sdp.MaxLine && (err != nil || activeLine(lines) < 0) {
				t.Fatalf("invalid local SDP %q: %v", local, err)
			}
			if err := c.Apply(a); err != nil || n.Options.SRTP == bridge.RequireSRTP && (c.encrypter == nil || c.decrypter == nil) {
				t.Fatalf("%+v cannot be applied: %v", a, err)
			}
		}
		if text, a, err := n.Answer(offer); err == nil {
			check(text, a)
		}
		text := n.Offer()
		if a, err := n.Accept(reply); err == nil {
			check(text, a)
		}
	})
}
