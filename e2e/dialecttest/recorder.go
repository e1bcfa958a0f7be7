package dialecttest

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// RecordedContent is the content of every file of a Recorder.
const RecordedContent = "recorded media"

// Recorder is a recording.Service that announces its recordings in their rooms and captures nothing.
type Recorder struct {
	Host bridge.Host

	mu       sync.Mutex
	all      []recording.Recording // newest first
	sessions map[bridge.UUID]*bridge.Session
}

var _ recording.Service = (*Recorder)(nil)

// Add stores a complete recording of a room, and returns its id.
func (r *Recorder) Add(room bridge.RoomID) bridge.UUID {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := r.add(recording.Request{Room: room}).ID
	r.finish(0)
	return id
}

func (r *Recorder) add(req recording.Request) recording.Recording {
	req.Group, req.Path = cmp.Or(req.Group, string(req.Room)), cmp.Or(req.Path, "meeting.mp4")
	r.all = slices.Insert(r.all, 0, recording.Recording{
		Request: req, ID: bridge.NewUUID(), State: recording.Active, Created: time.Now(), Location: "/recordings/" + req.Path,
	})
	return r.all[0]
}

func (r *Recorder) finish(i int) {
	r.all[i].State = recording.Complete
	r.all[i].Files = []recording.File{{Name: r.all[i].Path, Type: "video/mp4", Size: int64(len(RecordedContent))}}
}

func (r *Recorder) find(id bridge.UUID) (int, error) {
	i := slices.IndexFunc(r.all, func(x recording.Recording) bool { return x.ID == id })
	if i < 0 {
		return i, bridge.Errorf(bridge.NotFound, "there is no such recording")
	}
	return i, nil
}

// Start implements recording.Service.
func (r *Recorder) Start(ctx context.Context, req recording.Request) (recording.Recording, error) {
	return r.start(ctx, req, nil)
}

// start joins the room with attributes.
func (r *Recorder) start(ctx context.Context, req recording.Request, attrs map[string]string) (recording.Recording, error) {
	if _, n, _ := r.List(ctx, recording.Filter{Room: req.Room, Key: req.Key}); n > 0 && req.Key != "" {
		return recording.Recording{}, bridge.Errorf(bridge.Exists, "the recording already runs")
	}
	s, err := r.Host.Join(ctx, bridge.JoinRequest{Room: req.Room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}, Attrs: attrs})
	if err != nil {
		return recording.Recording{}, err
	}
	err = s.Do(ctx, bridge.Record{On: true})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sessions == nil {
		r.sessions = map[bridge.UUID]*bridge.Session{}
	}
	started := r.add(req)
	r.sessions[started.ID] = s
	return started, err
}

// Control implements recording.Service.
func (r *Recorder) Control(ctx context.Context, id bridge.UUID, a recording.Action) (recording.Recording, error) {
	r.mu.Lock()
	i, err := r.find(id)
	s := r.sessions[id]
	switch {
	case err != nil:
	case s == nil:
		err = bridge.Errorf(bridge.Closed, "the recording has ended")
	case a == recording.Stop:
		r.finish(i)
		delete(r.sessions, id)
	default:
		r.all[i].Paused = a == recording.Pause
	}
	r.mu.Unlock()
	if err == nil && a == recording.Stop {
		err = s.Leave(ctx, bridge.ByWish)
	}
	if err != nil {
		return recording.Recording{}, err
	}
	return r.Get(ctx, id)
}

// Get implements recording.Service.
func (r *Recorder) Get(_ context.Context, id bridge.UUID) (recording.Recording, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, err := r.find(id)
	if err != nil {
		return recording.Recording{}, err
	}
	return r.all[i], nil
}

// List implements recording.Service.
func (r *Recorder) List(_ context.Context, f recording.Filter) ([]recording.Recording, int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(r.all), func(x recording.Recording) bool {
		named := cmp.Or(f.Room, x.Room) == x.Room && cmp.Or(f.Group, x.Group) == x.Group &&
			cmp.Or(f.Key, x.Key) == x.Key && cmp.Or(f.Dialect, x.Dialect) == x.Dialect && (!f.Streams || x.IsStream())
		if x.State.Running() {
			return !named || f.WithFiles
		}
		return !named || f.Running || f.Unfinished || f.Key != ""
	})
	page := found[min(f.Offset, len(found)):]
	return page[:min(cmp.Or(f.Limit, recording.MaxPage), len(page))], len(found), nil
}

type recordedFile struct{ *strings.Reader }

func (recordedFile) Close() error { return nil }

// Open implements recording.Service.
func (r *Recorder) Open(ctx context.Context, id bridge.UUID, _ string) (io.ReadSeekCloser, recording.File, error) {
	x, _ := r.Get(ctx, id)
	if len(x.Files) == 0 {
		return nil, recording.File{}, bridge.Errorf(bridge.NotFound, "there is no such file")
	}
	return recordedFile{strings.NewReader(RecordedContent)}, x.Files[0], nil
}

// Delete implements recording.Service.
func (r *Recorder) Delete(_ context.Context, id bridge.UUID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, err := r.find(id)
	if err == nil {
		r.all = slices.Delete(r.all, i, i+1)
	}
	return err
}

// SetPlan implements recording.Service.
func (*Recorder) SetPlan(context.Context, bridge.RoomID, string, []byte, ...recording.Request) error {
	return bridge.Errorf(bridge.NotSupported, "this recorder has no automatic recordings")
}
