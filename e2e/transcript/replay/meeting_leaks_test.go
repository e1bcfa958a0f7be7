package replay

import (
	"testing"

	"dragoman/dialects/transcript/quirks"
)

func TestNoticeMayQuoteAPrivateMessageToItsSender(t *testing.T) {
	const text = "between the two of us"
	const notice = `Your private message "` + text + `" may not have arrived, because its recipient was disconnected.`
	run := &trial{meeting: &meeting{said: map[string][]chatLine{text: {{sender: "Carla", private: true}}}}}
	frame := &receivedFrame{value: map[string]any{"chat": map[string]any{"text": notice}}}
	for who, want := range map[string]string{"Carla": "", "David": text} {
		if got := run.leakedText(&trialConn{who: who, quirks: quirks.ForMeeting("spreed")}, frame); got != want {
			t.Errorf("%s: got %q, want %q", who, got, want)
		}
	}
}
