package tap

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/admin"
)

// chatFrames has, for each dialect, a client's message, its delivery, and other frames with users' words. TEXT is the
// message's text, and all other words contain "private".
var chatFrames = map[string][]string{
	"ahoy": {
		`{"messageType":"CHAT_MESSAGE_request","message":{"text":"{\"chat\":\"TEXT\"}"}}`,
		`{"messageType":"CHAT_MESSAGE_indication","message":{"text":"{\"chat\":\"TEXT\"}"}}`,
		`{"messageType":"CHAT_MESSAGE_indication","message":{"text":"{\"chat\":\"private caption\"}"}}`,
		`{"messageType":"CHAT_MESSAGE_indication","message":{"text":"private and plain"}}`,
		`{"messageType":"CONFERENCE_JOIN_indication","member":{"name":"Anna to the waiting room: private"}}`,
	},
	"k3k": {
		`{"namespace":"chat","payload":{"action":"send_message","scope":"private","content":"TEXT"}}`,
		`{"namespace":"chat","payload":{"message":"message_sent","content":"TEXT"}}`,
		`{"namespace":"control","payload":{"message":"join_success","chat":{"room_history":{"messages":[{"content":"private words"}]},` +
			`"private_history":[{"history":[{"content":"private words"}]}],"groups_history":[{"history":[{"content":"private words"}]}]}}}`,
		`{"namespace":"chat","payload":{"message":"message_sent","content":"Your private message \"private words\" may not have arrived, because its recipient was disconnected."}}`,
		`{"namespace":"chat","payload":{"message":"message_sent","content":"The recording has ended. So, private words"}}`,
	},
	"lobby": {
		`{"type":"say","text":"TEXT"}`,
		`{"type":"chat","data":{"text":"TEXT"}}`,
		`{"type":"snapshot","data":{"chat":[{"id":"1","text":"private words"}]}}`,
		`{"type":"caption","data":{"text":"private words"}}`,
		`{"type":"notice","data":{"text":"Anna to all rooms: private words","value":{"args":{"text":{"text":"private words"}}}}}`,
	},
	"nkmedia": {
		`{"cmd":"msglog_send","tid":1,"data":{"msg":{"textMessage":"TEXT","extra":["private words"]}}}`,
		`{"cmd":"event","data":{"type":"msglog_new_msg","body":{"msg_id":1,"textMessage":"TEXT","extra":["private words"]}}}`,
		`{"result":"ok","tid":2,"data":[{"msg_id":2,"anything":"private history"}]}`,
	},
	"spreed": {
		`{"Type":"Chat","Chat":{"To":"b","Chat":{"Message":"TEXT","Status":{"FileInfo":{"name":"private.pdf"},"Geolocation":{"latitude":48.7758}}}}}`,
		`{"Data":{"Type":"Chat","To":"b","Chat":{"Message":"TEXT"}}}`,
		`{"Data":{"Type":"Chat","Chat":{"Message":"private history"}}}`,
	},
}

// exchangeChat returns the live view, the dialect's file and the transcript of the meeting for a dialect's chatFrames.
func (r *rig) exchangeChat(dialect, text string) []string {
	r.tapMeeting(true)
	c, s := r.enter("Anna")
	var view strings.Builder
	watched := make(chan error)
	go func() { watched <- r.Watch(r.t.Context(), s.At.Self.ID.String(), &view) }()
	synctest.Wait()
	for i, frame := range chatFrames[dialect] {
		if frame = strings.ReplaceAll(frame, "TEXT", text); i == 0 {
			sendText(c, frame)
		} else {
			receiveText(c, frame)
		}
	}
	var all []string
	if dialect != "lobby" { // it has no file of its own
		all = append(all, r.text())
	}
	meeting, _ := r.finishMeeting()
	r.must(r.Close())
	r.must(<-watched)
	return append(all, view.String(), meeting)
}

func TestChatBecomesPlaceholders(t *testing.T) {
	for dialect := range chatFrames {
		for text, want := range map[string]string{
			"private words": "(chat text ", "/broadcast private words": "/broadcast (chat text ", "/consent private words": "/consent (chat text ",
			"/Consent nein.": "/Consent nein.", "/captions on": "/captions on", "/camera": "/camera",
		} {
			t.Run(dialect+" "+text, func(t *testing.T) {
				inRig(t, dialect, nil, func(t *testing.T, r *rig) {
					for _, file := range r.exchangeChat(dialect, text) {
						checkWords(t, strings.NewReplacer(`"private":`, "", `"private"`, "", "private_history", "").Replace(file), "", "private 48.7758")
						_, rest, _ := strings.Cut(file, want)
						if sent := want + strings.Trim(rest[:min(1, len(rest))], `\"`); strings.Count(file, sent) < 2 {
							t.Errorf("want %q as sent and as received in\n%s", sent, file)
						}
					}
				})
			})
		}
	}
}

func TestVerbatimChat(t *testing.T) {
	for dialect := range chatFrames {
		inRig(t, dialect, func(c *Config) { c.VerbatimChat = true }, func(t *testing.T, r *rig) {
			for _, file := range r.exchangeChat(dialect, "hello") {
				checkWords(t, file, "hello hello", "(chat")
			}
		})
	}
	inRig(t, "lobby", nil, func(t *testing.T, r *rig) {
		r.tapMeeting(true)
		c, _ := r.enter("Anna")
		sendText(c, `{"type":"say","text":"hello"}`)
		_, err := r.RecordMeeting(t.Context(), admin.TapRequest{Selection: admin.Selection{Room: "team"}, Meeting: true, VerbatimChat: true})
		r.must(err)
		checkWords(t, r.text(), "hello", "(chat")
	})
}

func TestNoticesStayComparable(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "k3k"}, true))
		c := r.dial("/")
		for _, text := range []string{"The recording has ended.", "Anna to all rooms: secret", "Your name is now Bo."} {
			receiveText(c, `{"namespace":"chat","payload":{"content":"`+text+`"}}`)
		}
		sendText(c, `{"namespace":"polls","payload":{"choices":[{"content":"soup"}]}}`)
		sendText(c, `{"namespace":"breakout","payload":{"action":"message","text":"`+strings.Repeat("secret", 200)+`"}}`)
		checkWords(t, r.text(), "ended. command.broadcast.message notice.renamed soup 1)"+strings.Repeat(".", 1187)+`"`, "secret")
	})
}

func TestWordsOutsideTheChat(t *testing.T) {
	inRig(t, "asn", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "asn"}, true))
		receiveText(r.dial("/"), `{"invoke":{"argument":{"party":{"contact":{"u8sDisplayName":"Anna to all rooms: secret"}}}}}`)
		checkWords(t, r.text(), "command.broadcast.message", "secret")
	})
	inRig(t, "livekit", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "livekit"}, true))
		packet := []byte(`{"message":"secret"}`)
		body, _ := json.Marshal(map[string]any{"room": "team", "topic": "lk-chat-topic", "data": packet})
		r.post("/twirp/livekit.RoomService/SendData", string(body), "{}")
		checkWords(t, r.text(), "SendData", base64.StdEncoding.EncodeToString(packet))
	})
}
