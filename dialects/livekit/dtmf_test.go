package livekit_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
)

func TestKeysOfTelephonesBecomePackets(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for _, kind := range []bridge.Kind{bridge.Guest, bridge.Phone} {
			sender := w.guest("Pat", func(r *bridge.JoinRequest) { r.Kind = kind })
			for _, key := range []string{"", "12", "x", "#"} {
				if err := sender.Do(w.T.Context(), bridge.Send{Topic: dialects.TopicKey, Data: []byte(key)}); err != nil {
					w.T.Fatal(err)
				}
			}
		}
		settle()
		got := ann.packets()
		if len(got) != 1 || got[0].GetSipDtmf().GetDigit() != "#" || got[0].GetSipDtmf().GetCode() != 11 || got[0].GetParticipantIdentity() == "" {
			w.T.Errorf("the packets are %v", got)
		}
	})
}
