// Package recorder implements recording.Service. It joins rooms, passes their publications to package capture, and
// manages the resulting files. See README.md.
package recorder

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/output"
	"dragoman/media/recorder/timeline"
)

// Config holds the settings, which config.Recorder describes, and the dependencies of a Service.
type Config struct {
	Dir                  string
	Keep, MaxDuration    time.Duration
	MaxActive, MaxQueued int
	MinFree              uint64
	FFmpeg               string // the program's name or path; empty: none
	MixProgram           string // see capture.MixOptions.Program
	DiscardTracks        bool
	S3                   recording.S3 // no Bucket: none
	S3Prefix             string
	S3Endpoints          []string
	Streaming            bool
	Destinations         *output.Policy // nil refuses all

	// StartProcess starts the children of streams. It may be nil.
	StartProcess ffmpeg.StartFunc
	// AdmitPicture reports whether the node has the capacity for a stream, beside some that have just started. isRunning marks
	// one that another process has started. It may be nil.
	AdmitPicture func(starting int, isRunning bool) bool
	IsOverloaded func() bool // see live.Config; may be nil

	// ActiveBudget limits the unfinished recordings of a Request.Client, and StartBudget its new ones. They may be nil.
	ActiveBudget, StartBudget *bridge.Quota

	Node      bridge.NodeID
	NodeName  string // the same after a restart, and unique among the running nodes
	Rooms     bridge.Host
	Media     *media.Engine
	Store     recording.Store
	Timelines *timeline.Service // may be nil
	Tickets   persist.Tickets
	TicketKey bridge.Secret // prefix of the tickets; the same on all nodes
	Cluster   Cluster       // nil for a single node
	Log       *slog.Logger
	// DiskFree returns the free bytes of a directory's file system.
	DiskFree func(dir string) (n uint64, known bool)
	// Workers returns the number of processes that may mix or compose concurrently. nil means one.
	Workers func() int
	// Draining reports whether the node refuses new work.
	Draining func() bool
	// Notify is called after a recording's new state, its new result, or a new state of its outputs has been stored.
	Notify func(context.Context, recording.Recording)
}

// Stats holds the metrics of a Service.
type Stats struct {
	Active, Queued                    int64
	Started, Refused, Failed, Limited uint64
	Expired, Continued, Faults        uint64
}

// Service is the recording service of one node.
type Service struct {
	cfg    Config
	log    *slog.Logger
	holder string // identifies this process in the store
	dir    *directory
	bucket *bucket // nil without recorder.s3
	queue  queue

	opened time.Time

	// Tests lower these.
	quickRetries int
	restartWait  time.Duration

	ctx    context.Context // ends the captures and the slow work
	cancel context.CancelFunc
	// storeCtx outlasts ctx, so that the last states can be stored.
	storeCtx  context.Context
	stopStore context.CancelFunc
	tasks     sync.WaitGroup

	mu      sync.Mutex
	jobs    map[bridge.UUID]*job
	notices map[roomNotice]time.Time // when they were sent

	finals  finalEntries
	watched watchedStreams
	streams streamCounters

	discarding  sync.Mutex // orders the deletion of a remnant and the return of its recording to this node
	uncollected sync.Map   // the keys are the ids of the recordings that were handed over to another volume

	diskFull, diskRecovered atomic.Bool // see watchDisk
	nodesChanged            atomic.Bool // since the sweeper has last looked for volumes

	started, refused, failed, limited, expired, continued, faults atomic.Uint64
}

var _ recording.Service = (*Service)(nil)

// New opens the directory. The caller must call Close.
func New(cfg Config) (*Service, error) {
	s := &Service{cfg: cfg, log: cfg.Log, holder: rand.Text(), quickRetries: quickRetries, jobs: map[bridge.UUID]*job{}, notices: map[roomNotice]time.Time{}}
	s.opened, s.restartWait = time.Now(), restartWait
	s.queue.slots = cfg.Workers
	if cfg.Destinations == nil {
		s.cfg.Destinations = new(output.Policy)
	}
	var err error
	if cfg.S3.Bucket != "" {
		if s.bucket, err = newBucket(cfg.S3, cfg.S3Prefix); err != nil {
			return nil, err
		}
	}
	if s.dir, err = openDirectory(cfg.Dir); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.storeCtx, s.stopStore = context.WithCancel(context.Background())
	return s, nil
}

// Run starts the background work: leases, takeovers, retries, deletion and expiry. It must be called at most once.
func (s *Service) Run() {
	s.tasks.Go(s.renewLeases)
	s.tasks.Go(s.watchDisk)
	s.tasks.Go(s.watchNodes)
	s.tasks.Go((&sweeper{Service: s}).run)
}

// closeTimeout is how long Close waits for the store.
const closeTimeout = 4 * time.Second

// Close stops the captures and closes their files. The next process continues or finishes them.
func (s *Service) Close() error {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	timeout := time.AfterFunc(closeTimeout, s.stopStore)
	defer timeout.Stop()
	s.tasks.Wait()
	s.stopStore()
	if s.bucket != nil {
		s.bucket.close()
	}
	return s.dir.root.Close()
}

// Stats returns the current metrics.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Stats{Started: s.started.Load(), Refused: s.refused.Load(), Failed: s.failed.Load(), Limited: s.limited.Load(), Expired: s.expired.Load()}
	st.Continued, st.Faults = s.continued.Load(), s.faults.Load()
	st.Active, st.Queued = s.countJobs()
	return st
}

// IsIdle reports whether no recording is being captured, composed, uploaded or copied to another node.
func (s *Service) IsIdle() bool {
	if len(s.listJobs()) > 0 {
		return false
	}
	for id := range s.uncollected.Range {
		if exists, _ := s.dir.exists(capturePath(id.(bridge.UUID), "")); exists { // an unreadable one cannot be copied
			return false
		}
	}
	return true
}

// findFFmpeg returns the program's path, or "". It searches each time, because FFmpeg can be installed later.
func (s *Service) findFFmpeg() string {
	program, err := exec.LookPath(s.cfg.FFmpeg)
	if err != nil {
		return ""
	}
	return program
}

// countJobs needs s.mu.
func (s *Service) countJobs() (active, queued int64) {
	for _, j := range s.jobs {
		if j.isCapturing() {
			active++
		}
	}
	return active, int64(len(s.jobs)) - active
}

// addJob registers a job, which must end with removeJob. The limits apply only to new captures.
func (s *Service) addJob(j *job) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch active, queued := s.countJobs(); {
	case s.ctx.Err() != nil:
		return errDraining
	case s.jobs[j.id] != nil:
		return bridge.Errorf(bridge.Exists, "the recording is already in progress").WithReason("refusal.alreadyRecording")
	case j.isCapturing() && active >= int64(s.cfg.MaxActive):
		return s.refuse(bridge.TooMany, "the server has reached its limit of concurrent recordings (recorder.max_active)").WithReason("refusal.recorderBusy")
	case j.isCapturing() && j.hasFile && queued >= int64(s.cfg.MaxQueued):
		return s.refuse(bridge.TooMany, "too many recordings wait for composition or upload (recorder.max_queued)").WithReason("refusal.recorderBusy")
	}
	if err := s.admitStream(j); err != nil {
		return err
	}
	if err := s.cfg.ActiveBudget.Check(j.client); err != nil {
		return err
	}
	if err := s.cfg.StartBudget.Take(j.client); err != nil {
		return err
	}
	s.cfg.ActiveBudget.Add(j.client, 1)
	s.jobs[j.id] = j
	s.tasks.Add(1)
	return nil
}

func (s *Service) removeJob(j *job) {
	j.cancel(nil)
	s.mu.Lock()
	delete(s.jobs, j.id)
	s.cfg.ActiveBudget.Add(j.client, -1)
	s.mu.Unlock()
	s.tasks.Done()
}

func (s *Service) findJob(id bridge.UUID) *job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.jobs[id]
}

func (s *Service) listJobs() []*job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.jobs))
}

// refuse counts a refusal at a limit.
func (s *Service) refuse(code bridge.Code, message string) *bridge.Error {
	s.refused.Add(1)
	return &bridge.Error{Code: code, Msg: message}
}

func (s *Service) refuseForSpace() error {
	return s.refuse(bridge.Unavailable, errDiskFull.Error()).WithReason("notice.reason.diskFull")
}

var (
	errRunning  = bridge.Errorf(bridge.Exists, "the recording is already running").WithReason("refusal.alreadyRecording")
	errDraining = bridge.Errorf(bridge.Unavailable, "the server is shutting down: try again in a moment").WithReason("refusal.shuttingDown")
	errUnknown  = bridge.Errorf(bridge.NotFound, "there is no such recording").WithReason("refusal.noRecording")
	errEnded    = bridge.Errorf(bridge.Closed, "the recording has already ended").WithReason("refusal.recordingEnded")
)

func (s *Service) getEntry(ctx context.Context, id bridge.UUID) (recording.Entry, error) {
	e, err := s.cfg.Store.Get(ctx, id)
	if err == nil && e.Deleted {
		return recording.Entry{}, errUnknown
	}
	return e, err
}

// Get implements recording.Service.
func (s *Service) Get(ctx context.Context, id bridge.UUID) (recording.Recording, error) {
	e, err := s.getEntry(ctx, id)
	if err != nil {
		return e.Recording, err
	}
	return s.withLossNames(ctx, e.Recording)
}

// List implements recording.Service.
func (s *Service) List(ctx context.Context, f recording.Filter) ([]recording.Recording, int, error) {
	return s.cfg.Store.List(ctx, f)
}

// Control implements recording.Service. A local recording is controlled even while the store is unreachable.
func (s *Service) Control(ctx context.Context, id bridge.UUID, a recording.Action) (recording.Recording, error) {
	if a == recording.Retry {
		return s.retry(ctx, id)
	}
	local := func(j *job) (recording.Recording, error) { return j.control(ctx, a) }
	return s.reachHolder(ctx, id, local, func(e recording.Entry) (recording.Recording, error) { return s.controlHolder(ctx, e, a) })
}

// reachHolder runs an operation on a running recording: local if this node has its job, and otherwise remote.
func (s *Service) reachHolder(ctx context.Context, id bridge.UUID, local func(*job) (recording.Recording, error),
	remote func(recording.Entry) (recording.Recording, error),
) (r recording.Recording, err error) {
	if j := s.findJob(id); j != nil {
		if r, err = local(j); !errors.Is(err, errMoved) {
			return r, err
		}
	}
	for tried := -1; ; { // again after a handover
		e, failed := s.getEntry(ctx, id)
		switch {
		case failed != nil:
			return r, failed
		case !e.State.Running():
			return e.Recording, errEnded
		case e.Epoch == tried:
			return r, err
		}
		if r, err = remote(e); err == nil {
			return r, nil
		}
		tried = e.Epoch
	}
}

// Delete implements recording.Service. Files on another node are removed by that node's sweeper.
func (s *Service) Delete(ctx context.Context, id bridge.UUID) error {
	e, err := s.cfg.Store.Change(ctx, id, func(e *recording.Entry) error {
		switch {
		case e.Deleted:
			return errUnknown
		case !e.State.Finished():
			return bridge.Errorf(bridge.BadRequest, "the recording has not finished: stop it, and wait for its files")
		}
		if e.Holder == "" { // otherwise a retry runs, and has the rest of its lease to stop
			e.Lease = 0
		}
		e.Deleted, e.Holder = true, ""
		return nil
	})
	if err != nil {
		return err
	}
	if s.finals.add(e); e.Lease == 0 && s.canReach(e) {
		if err := s.purge(ctx, e); err != nil {
			s.log.Warn("deleting the files of a recording failed; retrying later", "recording", id, "err", err)
		}
	}
	return nil
}

// notify counts, logs and reports a new state.
func (s *Service) notify(e recording.Entry) {
	r, level := e.Recording, slog.LevelInfo
	switch r.State {
	case recording.Starting:
		s.started.Add(1)
	case recording.LimitReached:
		s.limited.Add(1)
	case recording.Failed:
		if level = slog.LevelWarn; r.HasFile() { // a refused stream key is no fault of the recorder
			s.failed.Add(1)
		}
	default:
	}
	subject := "recording "
	if r.IsStream() {
		subject = "stream "
	}
	s.log.Log(s.storeCtx, level, subject+string(r.State), "recording", r.ID, "room", r.RoomName(), "reason", r.Reason)
	s.notifyModerators(r.Room, r.RoomCreated, failureNotice(e))
	s.cfg.Notify(s.storeCtx, r)
}

// rootCause returns the innermost error, which has no paths or addresses.
func rootCause(err error) error {
	for inner := errors.Unwrap(err); inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	return err
}
