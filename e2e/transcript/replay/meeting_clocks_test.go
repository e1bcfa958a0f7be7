package replay

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/transcript"
)

func TestOnlyExpiredClocksTakeTime(t *testing.T) {
	const meeting = `{"transcript":1,"dialect":"meeting"}
{"who":"a","do":"dial","t":1,"dialect":"lobby"}
{"who":"b","do":"dial","t":1,"dialect":"k3k"}
%s
{"who":"a","do":"close","t":100000}`
	const poll = `{"who":"a","dir":">","t":10,"msg":{"type":"startPoll","seconds":60}}` + "\n"
	const lost = `{"who":"b","do":"close","t":10,"abrupt":true}` + "\n"
	for _, c := range []struct {
		steps string
		want  time.Duration
	}{
		{poll, time.Minute},
		{poll + `{"who":"a","dir":">","t":20,"msg":{"id":2,"type":"startPoll","seconds":30}}
{"who":"a","dir":"<","t":21,"msg":{"type":"result","data":{"id":1}}}
{"who":"a","dir":"<","t":22,"msg":{"type":"result","data":{"id":2,"error":"exists"}}}`, time.Minute},
		{poll + `{"who":"b","dir":">","t":20,"msg":{"namespace":"polls","payload":{"action":"finish"}}}
{"who":"b","dir":"<","t":21,"msg":{"namespace":"polls","payload":{"message":"error"}}}`, time.Minute},
		{poll + `{"who":"b","dir":">","t":50000,"msg":{"namespace":"polls","payload":{"action":"finish"}}}`, 0},
		{`{"who":"b","dir":">","t":10,"msg":{"namespace":"breakout","payload":{"action":"start","duration":90}}}`, 90 * time.Second},
		{`{"who":"a","dir":">","t":10,"msg":{"type":"startTimer","seconds":600}}`, 0},
		{lost + `{"who":"a","dir":"<","t":20010,"msg":{"state":"participant","name":"b","gone":true}}`, 20 * time.Second},
		{lost + `{"who":"b#2","do":"dial","t":8010,"resumes":"b"}`, 2 * time.Second},
	} {
		script, err := transcript.Read(strings.NewReader(fmt.Sprintf(meeting, c.steps)))
		if err != nil {
			t.Fatal(err)
		}
		if got := ClockTime(script); got != c.want {
			t.Errorf("%s: got %s, want %s", c.steps, got, c.want)
		}
	}
}
