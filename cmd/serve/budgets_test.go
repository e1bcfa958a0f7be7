package serve

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
	"dragoman/cluster/load"
	"dragoman/config"
	k3k "dragoman/dialects/k3k/client"
	"dragoman/e2e/testkit"
)

func expectErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (s *Server) expectMetric(t *testing.T, line string) {
	t.Helper()
	if !s.metric(t, line) {
		t.Errorf("the metrics lack %q", line)
	}
}

func TestMemoryBudget(t *testing.T) {
	c := free()
	c.Budget.Memory, c.Rooms = 128<<10, []config.Room{{Name: "board"}}
	s := startReloadable(t, &c)
	ctx, line := t.Context(), strings.Repeat("x", 60_000)
	eve, ann := join(t, ahoy(s), "first", "Eve"), join(t, ahoy(s), "board", "Ann")
	noError(t, eve.Say(ctx, line), eve.Say(ctx, line))
	expectErrorText(t, eve.Say(ctx, line), "budget.memory")
	_, err := k3k.REST{Base: "http://" + s.Ports().HTTP + "/k3k", HTTP: plain}.Named(ctx, "second")
	expectErrorText(t, err, "429")
	s.expectMetric(t, "dragoman_budget_memory_refused_total 2")
	noError(t, ann.Say(ctx, line))

	c.Budget.Memory = 1 << 20
	_, err = s.Reload(ctx)
	noError(t, err, eve.Say(ctx, line))
}

func TestMemoryCountsAsLoad(t *testing.T) {
	c := free()
	c.Runtime.Gomemlimit = 64 << 10 // only the command applies it to the runtime
	s := start(t, c)
	wait(t, "the level full", func() bool { return s.monitor.load.Status().Level == load.Full })
	refusalOf(t, s, "daily", "Ann")
}

func TestMailBudget(t *testing.T) {
	c := free()
	c.Mail.Server, _ = smtptest.Start(t)
	c.Budget.CancellationsPerHour = 2
	c.Mail.Security, c.Mail.From, c.Budget.MailsPerHour = notify.Plain, "bridge@example.org", 3
	s, ctx := start(t, c), t.Context()
	ann, at := createEvent(t, s)
	rename := func(title, query string) error {
		return ann.Do(ctx, http.MethodPatch, "/events/"+at.Event+query, map[string]string{"title": title}, nil)
	}
	noError(t, ann.Invite(ctx, at.Event, "a@example.org"), ann.Invite(ctx, at.Event, "b@example.org"), rename("first", ""))
	expectErrorText(t, rename("second", ""), "429")
	expectErrorText(t, ann.Invite(ctx, at.Event, "c@example.org"), "429")
	noError(t, rename("third", "?suppress_email_notification=true"))
	noError(t, ann.Do(ctx, http.MethodPatch, "/events/"+at.Event, map[string]bool{"waiting_room": true}, nil))
	noError(t, ann.Do(ctx, http.MethodDelete, "/events/"+at.Event, nil, nil))
	s.expectMetric(t, "dragoman_budget_mails_refused_total 2")
	s.expectMetric(t, "dragoman_budget_cancellations_refused_total 0")

	// Cancellations for recipients who were never mailed are bounded.
	_, at = createEvent(t, s)
	noError(t, ann.Do(ctx, http.MethodPost, "/events/"+at.Event+"/invites?suppress_email_notification=true", map[string]string{"email": "d@example.org"}, nil))
	noError(t, ann.Do(ctx, http.MethodDelete, "/events/"+at.Event, nil, nil))
	s.expectMetric(t, "dragoman_budget_cancellations_refused_total 1")

	ben := k3k.REST{Base: ann.Base, HTTP: plain, Token: "ben"} // at the same address
	noError(t, ben.Login(ctx, "ben"))
	at, err := ben.Meet(ctx, "another meeting", "")
	noError(t, err, ben.Invite(ctx, at.Event, "a@example.org"))
}

func TestRecordingBudgets(t *testing.T) {
	c := free()
	c.Budget.ActiveRecordings, c.Budget.RecordingsPerHour, c.Rooms = 1, 2, []config.Room{{Name: "board"}}
	c.Recorder.MinFree = 0
	s := start(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	record := func(response string) (end func()) {
		t.Helper()
		rest, at := createEvent(t, s)
		pass, err := rest.Start(ctx, at.Room, "")
		noError(t, err)
		ann, err := k3k.Join(ctx, k3k.Config{URL: "ws://" + s.Ports().HTTP + "/k3k/signaling", Name: "Ann"}, pass)
		noError(t, err)
		t.Cleanup(ann.Close)
		noError(t, ann.Act(ctx, "recording", "start", nil))
		_, err = ann.Wait(ctx, func(m k3k.Message) bool { return strings.Contains(m.Name+m.Content, response) })
		noError(t, err)
		return func() {
			noError(t, rest.Do(ctx, http.MethodDelete, "/events/"+at.Event, nil, nil))
			wait(t, "the end of the recording", s.recorder.service.IsIdle)
		}
	}
	end := record("started")
	record("budget.active_recordings")
	end()
	record("started")()
	record("budget.recordings_per_hour")
	s.expectMetric(t, "dragoman_budget_active_recordings_refused_total 1")
	s.expectMetric(t, "dragoman_budget_recordings_refused_total 1")
	if status := s.adminRequest(t, http.MethodPost, "recorder", map[string]string{"room": "board"}, nil); status != http.StatusCreated {
		t.Errorf("the operator's recording: status %d", status)
	}
}
