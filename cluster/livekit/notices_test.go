package livekit

import (
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/catalog/catalogtest"
)

func TestNoticesThroughLiveKit(t *testing.T) {
	ann, keyAttrs := bridge.NewParticipantID(), map[string]string{attrNoticeKey: "key"}
	sender := &roster{who: identity{attrs: keyAttrs}, language: catalogtest.New(catalogtest.Pseudo).Default()}
	receiver := &roster{cluster: "here", listing: map[string]*livekit.ParticipantInfo{
		"observer": {Permission: &livekit.ParticipantPermission{Hidden: true}, Attributes: keyAttrs},
	}}
	var puppet, client remoteMember
	puppet.info.identity, puppet.info.kind = puppetIdentity("here", ann), livekit.ParticipantInfo_BRIDGE
	send := func(kind bridge.NoticeKind, to *remoteMember) nodeMessage {
		s := sender.buildNoticeStreams(bridge.NewNotice(kind), []*remoteMember{to}, false)[0]
		return nodeMessage{To: ann, Key: s.id, Text: s.text, Notice: signedValue{s.attrs[streamNoticeValue], s.attrs[streamNoticeSignature]}}
	}
	english := catalog.English().Text(noticeGap)
	if got := send(noticeGap, &client).Text; got != catalogtest.Translate(english) {
		t.Errorf("LiveKit's own client gets %q", got)
	}
	gap, other := send(noticeGap, &puppet), send(noticeDeleted, &puppet)
	for name, c := range map[string]struct {
		value signedValue
		want  bridge.NoticeKind
	}{
		"signed":            {gap.Notice, noticeGap},
		"without a value":   {},
		"changed":           {value: signedValue{other.Notice.Value, gap.Notice.Signature}},
		"of another notice": {value: other.Notice},
	} {
		gap.Notice = c.value
		if got, ok := receiver.verifyNotice(gap); !ok || got.Kind != c.want || got.Text != english {
			t.Errorf("a value that is %s: got %+v, %t", name, got, ok)
		}
	}
}
