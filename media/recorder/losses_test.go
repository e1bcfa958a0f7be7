package recorder

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/timeline"
)

func (w *world) withTimelines(c *Config) {
	c.Timelines = timeline.New(timeline.Config{Store: w.db.Timelines(), Log: c.Log})
	w.Cleanup(c.Timelines.Close)
}

func (w *world) get(s *Service, id bridge.UUID) recording.Recording {
	w.Helper()
	r, err := s.Get(w.Context(), id)
	w.ok(err)
	return r
}

func (w *world) wantLoss(r recording.Recording, name string, cause recording.Cause) {
	w.Helper()
	if len(r.Losses) != 1 || r.Losses[0].Name != name || r.Losses[0].Cause != cause {
		w.Fatalf("the losses are %+v, want one of %q with %s", r.Losses, name, cause)
	}
}

// addToIndex changes the captured files of a recording that has ended.
func (w *world) addToIndex(s *Service, id bridge.UUID, events ...capture.Event) {
	f, err := s.dir.root.OpenFile(capturePath(id, capture.IndexFile), os.O_WRONLY|os.O_APPEND, 0)
	w.ok(err)
	for _, e := range events {
		w.ok(json.NewEncoder(f).Encode(e))
	}
	w.ok(f.Close())
}

func TestLossOfRunningRecording(t *testing.T) {
	for name, person := range map[string]store.Person{"guest": {Guests: []string{"Ann"}}, "user": {Users: []bridge.UserID{"file:ann"}}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{})
			a, b, ann := w.node("a", w.withTimelines), w.node("b"), w.join("Ann")
			id := w.start(a, recording.Request{})
			j, report := a.findJob(id), capture.LossReport{Loss: recording.Loss{
				Participant: ann.At.Self.ID, Name: "Ann", Track: "video", Start: time.Now(), Length: time.Minute, Cause: recording.NoKeyFrame,
			}}
			if len(person.Users) > 0 {
				report.User = person.Users[0]
			}
			await := func(length time.Duration) recording.Recording {
				report.Length = length
				j.reportMediaLoss(room, report)
				j.storeLosses(t.Context(), nil)
				w.await("the loss is stored", func() bool { l := w.get(b, id).Losses; return len(l) == 1 && l[0].Length == length })
				return w.get(b, id)
			}
			w.wantLoss(await(time.Minute), "Ann", recording.NoKeyFrame)
			w.wantLoss(j.current().Recording, "", recording.NoKeyFrame) // for webhooks
			_, _, err := w.db.Erase(t.Context(), person)
			w.ok(err)
			w.wantLoss(await(time.Hour), "", recording.NoKeyFrame)
		})
	}
}

// withoutVideo is an FFmpeg that rejects captured video until the file ffmpeg.fixed exists.
const withoutVideo = `case "$*" in *source-9-1*) [ -e "$0.fixed" ] || exit 1;; esac; ` + writeOutput

// addUnreadableVideo adds the source that withoutVideo rejects, and returns its participant.
func (w *world) addUnreadableVideo(s *Service, id bridge.UUID) bridge.Participant {
	audio, err := s.dir.root.ReadFile(capturePath(id, "source-1-1.ogg"))
	w.ok(err)
	w.ok(s.dir.root.WriteFile(capturePath(id, "source-9-1.ogg"), audio, fileMode)) // the repair deletes a file without media
	ben := bridge.Participant{ID: bridge.NewParticipantID(), User: "file:ben"}
	w.ok(w.db.Timelines().Update(w.Context(), id, nil, []recording.Note{recording.NewAccountNote(ben)}))
	w.addToIndex(s, id,
		capture.Event{Type: capture.EventSource, Source: 9, Participant: ben.ID, Name: "Ben", Video: "live"},
		capture.Event{Type: capture.EventFile, Source: 9, File: "source-9-1.ogg", Video: "VP8"},
		capture.Event{Type: capture.EventSize, Source: 9, Width: 640, Height: 360})
	return ben
}

// Such a recording cannot be retried or downloaded, and its application cannot delete the captured files.
func TestRequestersBucketLeavesNoUnreadableVideo(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	s := w.node("a", w.withTimelines, w.withFFmpeg(`[ -e "$0.works" ] || exit 1; `+withoutVideo), func(c *Config) { c.S3Endpoints = []string{s3.URL} })
	id := w.record(s, w.join("Ann"), recording.Request{Path: "x", S3: s3.bucket("good")}).ID
	w.addUnreadableVideo(s, id)
	w.ok(os.WriteFile(s.cfg.FFmpeg+".works", nil, 0o600))
	w.control(s, id, recording.Retry)
	r := w.finished(s, id)
	w.wantState(r, recording.Complete, recording.ReasonMediaMissing)
	if r.Retryable || len(r.Files) != 1 || s3.count() != 1 || len(filesIn(s)) > 0 {
		t.Errorf("%+v, %d objects, files %v", r, s3.count(), filesIn(s))
	}
}

func TestUnreadableVideoKeepsTheCapturedFiles(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s := w.node("a", w.withTimelines, w.withFFmpeg(`[ -e "$0.works" ] || exit 1; `+withoutVideo), func(c *Config) { c.DiscardTracks = true })
	id := w.record(s, w.join("Ann"), recording.Request{Path: "x"}).ID
	ben := w.addUnreadableVideo(s, id)
	video := filepath.Join(s.dir.name, capturePath(id, "source-9-1.ogg"))
	retry := func(marker string) recording.Recording {
		w.ok(os.WriteFile(s.cfg.FFmpeg+marker, nil, 0o600))
		w.control(s, id, recording.Retry)
		return w.finished(s, id)
	}

	r := retry(".works")
	w.wantState(r, recording.Complete, recording.ReasonMediaMissing)
	w.wantLoss(r, "Ben", recording.Unreadable)
	if _, err := os.Stat(video); err != nil || !r.Retryable || !r.RetryAt.IsZero() || strings.Contains(r.Reason, "Ben") || w.read(s, id, "") != "composed\n" {
		t.Fatalf("%+v, %v", r, err)
	}
	_, _, err := w.db.Erase(t.Context(), store.Person{Users: []bridge.UserID{ben.User}})
	w.ok(err)
	w.wantLoss(retry(".works"), "", recording.Unreadable)

	r = retry(".fixed")
	if w.wantResult(s, r); len(r.Losses) > 0 || len(filesIn(s)) != 1 {
		t.Errorf("%+v, files %v", r, filesIn(s))
	}
}

func TestEncryptedPublicationsOfConsentingParticipants(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann, ben := w.node("a"), w.join("Ann"), w.join("Ben")
	w.ok(ben.Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentNo}))
	e := recording.Entry{Recording: w.get(s, w.start(s, recording.Request{}))}
	e.ID = bridge.NewUUID()
	session, err := s.joinRoom(t.Context(), e)
	w.ok(err)
	for _, p := range []*speaker{ben, ann} {
		w.ok(p.Do(t.Context(), bridge.Publish{Publication: bridge.Publication{ID: bridge.NewEncryptedPublicationID(), Source: bridge.Screen, Video: bridge.Live}}))
	}
	w.await("only Ann's publication is listed", func() bool {
		events, err := session.Drain(t.Context())
		for _, e := range events {
			if is, ok := e.(bridge.Published); err != nil || ok && is.Pub.ID.Encrypted() {
				t.Fatal(e, err)
			}
		}
		all := session.ListEncrypted()
		return len(all) == 1 && all[0].Owner == ann.At.Self.ID
	})
}

// oneEntry is a store with one entry.
type oneEntry struct {
	recording.Store
	updates chan time.Time
	entry   recording.Entry
}

func (s *oneEntry) Change(_ context.Context, _ bridge.UUID, change func(*recording.Entry) error) (recording.Entry, error) {
	err := change(&s.entry)
	s.updates <- s.entry.Updated
	return s.entry, err
}

func TestUpdatedAdvancesDuringOneStep(t *testing.T) {
	for _, step := range []recording.Step{"", recording.Queued, recording.Composing} {
		synctest.Test(t, func(t *testing.T) {
			db, last := &oneEntry{updates: make(chan time.Time, 1000)}, time.Now()
			db.entry.State, db.entry.Updated = recording.Ending, last
			j := (&Service{cfg: Config{Store: db}, ctx: t.Context(), log: slog.New(slog.DiscardHandler)}).newJob(db.entry)
			stop := j.storeProgress()
			j.setProgress(func() recording.Progress { return recording.Progress{Step: step} })
			time.Sleep(10 * time.Minute) // virtual time
			stop()
			db.updates <- time.Now()
			if close(db.updates); len(db.updates) > 50 {
				t.Errorf("%d writes", len(db.updates))
			}
			for at := range db.updates {
				if at.Sub(last) > 20*time.Second {
					t.Fatalf("step %q: no update for %s", step, at.Sub(last))
				}
				last = at
			}
		})
	}
}
