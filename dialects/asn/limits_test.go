package asn_test

import (
	"bufio"
	"bytes"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/dialecttest"
)

// expectRefusal fails the test unless Alice's call is refused with an error that names the limit key.
func (w *world) expectRefusal(t *testing.T, op string, argument rose.Value, key string) {
	t.Helper()
	before := w.Env.Counts.Refused.Load()
	status, _, body := w.post("/rest/"+op, basic("alice"), rose.JSON.Marshal(argument))
	if counted := w.Env.Counts.Refused.Load() - before; status != int(rose.TooMany) || !bytes.Contains(body, []byte(key)) || counted != 1 {
		t.Errorf("%s: status %d, %d refusals counted, body %s", op, status, counted, body)
	}
}

func TestMeetingLimit(t *testing.T) {
	images := &imageCountingTickets{kept: map[bridge.Secret]bool{}}
	inBubble(t, func(w *world) {
		images.Tickets = w.db.Tickets()
		w.Env.Store = imageCountingStore{w.db, images}
		w.configure(func(c *asn.Config) { c.Limits.Meetings = 1 })
	}, func(t *testing.T, w *world) {
		meeting := meetingWith()
		meeting.Image = &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte("GIF89a picture")}
		var first rose.ScheduleMeetingResult
		w.call(t, "alice", "asnScheduleMeeting", meeting, &first)
		w.expectRefusal(t, "asnScheduleMeeting", meeting, "limits.meetings")
		w.call(t, "bob", "asnScheduleMeeting", meetingWith(), new(rose.ScheduleMeetingResult))

		w.call(t, "alice", "asnCancelMeeting", &rose.CancelMeetingArgument{ConferenceID: first.Meeting.ConferenceID}, new(rose.CancelMeetingResult))
		if n := images.imageCount(); n != 0 {
			t.Errorf("%d images are stored after the cancellation", n)
		}
		w.call(t, "alice", "asnScheduleMeeting", meeting, new(rose.ScheduleMeetingResult))
	})
}

func TestListSizeLimit(t *testing.T) {
	inBubble(t, func(w *world) { w.configure(func(c *asn.Config) { c.Limits.ListSize = 6000 }) }, func(t *testing.T, w *world) {
		meeting := meetingWith()
		meeting.Text = new(strings.Repeat("x", 4000))
		list := new(rose.ListScheduledMeetingsArgument)
		w.call(t, "alice", "asnScheduleMeeting", meeting, new(rose.ScheduleMeetingResult))
		w.call(t, "alice", "asnListScheduledMeetings", list, new(rose.ListScheduledMeetingsResult))
		w.call(t, "alice", "asnScheduleMeeting", meeting, new(rose.ScheduleMeetingResult))
		w.expectRefusal(t, "asnListScheduledMeetings", list, "limits.list_size")
	})
}

func TestTCPHeaderAloneAllocatesLittle(t *testing.T) {
	const announced = 2_000_000
	for _, header := range []string{"J2000000{", "\xa1\x83\x1e\x84\x80"} {
		var err error
		n := dialecttest.Allocated(func() { _, err = asn.Framer().Next(bufio.NewReader(strings.NewReader(header)), 2*announced) })
		if err == nil || n > announced/4 {
			t.Errorf("%q: allocated %d bytes, error %v", header, n, err)
		}
	}
}

func TestElements(t *testing.T) {
	for _, c := range []struct {
		encoding rose.Encoding
		data     string
		want     int
	}{
		{rose.JSON, `{"a":[1,2],"b":"x"}`, 5},
		{rose.JSON, `{"a":"\",[{\\","b":1}`, 3},
		{rose.BER, "\x30\x08\x04\x02\x05\x00\x30\x02\x05\x00", 4},
		{rose.BER, "\x30\x7f\x05\x00", 0},
	} {
		if got := c.encoding.Elements([]byte(c.data)); got != c.want {
			t.Errorf("%q has %d elements, want %d", c.data, got, c.want)
		}
	}
}
