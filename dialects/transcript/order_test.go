package transcript

import (
	"encoding/json"
	"testing"
)

func TestTypeComesFirstOnlyInFiles(t *testing.T) {
	for _, text := range []string{
		`{"messageType":"CHAT_MESSAGE_request","conferenceID":"<r>","message":{"text":"x"},"$rest":true}`,
		`{"_type":"ROSEMessage","invoke":{"operationName":"asnPartyAdded","_type":"ROSEInvoke","argument":{},"invokeID":1.50}}`,
		`{"namespace":"media","payload":{"message":"sdp_answer","media_session_type":"video"}}`,
		`{"class":"media","subclass":"session","cmd":"create","data":[{"type":"publish","conf_id":null},[]]}`,
		`{"Type":"Hello","Hello":{"Name":"r"},"Iid":"0"}`,
		`{"state":"participant","id":{"$ref":"ann_id"},"name":"Ann","gone":true}`,
	} {
		var v Value
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		if got := Stringify(v); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
	sent, err := Vars{}.Render(map[string]any{"type": "join", "id": "1"}, nil)
	if got := Stringify(sent); err != nil || got != `{"id":"1","type":"join"}` {
		t.Errorf("a replay sends %s: %v", got, err)
	}
}
