package serve

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/cluster"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/player"
	"dragoman/media/recorder"
	"dragoman/media/recorder/timeline"
)

// recorderService records audio and video. Its fields are nil if recording is off.
type recorderService struct {
	service *recorder.Service
	starter *recorder.Starter // starts automatic recordings

	timelines *timeline.Service
	player    *player.Service
}

// openRecorder precedes startRooms, so that automatic recordings see every room.
func openRecorder(_ context.Context, s *Server) error {
	if s.cfg.Recorder.Dir != "" || s.cfg.Dev && s.engine != nil {
		s.recorder.starter = recorder.NewStarter()
		s.life.onClose(func(context.Context) error {
			s.recorder.starter.Close() // for a failed start-up
			return nil
		})
	}
	return nil
}

// startRecorder opens the recording service. It stops before the rooms and the webhooks.
func startRecorder(_ context.Context, s *Server) error {
	if s.recorder.starter == nil {
		return nil
	}
	c := recorderConfig(s)
	if c.Dir == "" {
		dir, err := makeScratchDir()
		if err != nil {
			return err
		}
		c.Dir = dir
		s.life.onClose(func(context.Context) error { return os.RemoveAll(dir) })
	}
	c.Destinations, _ = StreamDestinations(s.cfg.Recorder) // build has checked them
	c.Destinations.IsOwn = s.isOwnAddress
	service, err := recorder.New(c)
	if err != nil {
		return fmt.Errorf("recorder.dir or recorder.s3: %w", err)
	}
	s.recorder.service, s.drainer.recorder = service, service
	s.life.onStop(func(context.Context) error {
		s.recorder.starter.Close()
		return service.Close()
	})
	export(s.metrics, recorderMetrics(), service.Stats)
	if c.Streaming {
		export(s.metrics, streamMetrics(), service.StreamStats)
	}
	return nil
}

// runRecorder follows startWebhooks, because the service reports to the dialects' receivers.
func runRecorder(_ context.Context, s *Server) error {
	if s.recorder.service != nil {
		s.recorder.service.Run()
		s.recorder.starter.Run(s.recorder.service, s.mounted.planRecordings)
	}
	return nil
}

func recorderConfig(s *Server) recorder.Config {
	r := s.cfg.Recorder
	c := recorder.Config{
		Dir: r.Dir, Keep: r.Keep, MaxDuration: r.MaxDuration, MaxActive: r.MaxActive, MaxQueued: r.MaxQueued, MinFree: uint64(r.MinFree),
		FFmpeg: r.FFmpeg, DiscardTracks: r.DiscardTracks, S3: RecorderBucket(r), S3Prefix: r.S3.Prefix, S3Endpoints: r.S3Endpoints,
		MixProgram: s.mixer, Workers: s.countRecorderWorkers,
		Streaming: r.Streaming, StartProcess: s.spawn, AdmitPicture: s.monitor.admitsPicture, IsOverloaded: s.monitor.mustDegradePictures,
		ActiveBudget: s.budgets.activeRecordings, StartBudget: s.budgets.recordings,
		Rooms: s.allRooms(), Media: s.engine, Store: s.db.Recordings(), Tickets: s.db.Tickets(), Log: s.log.With("part", "recorder"),
		TicketKey: bridge.Secret("recorder/" + hex.EncodeToString(s.key)), DiskFree: diskFree, Timelines: s.recorder.timelines,
		Notify: func(ctx context.Context, r recording.Recording) {
			if r.HasFile() {
				announceRecording(ctx, s, r)
			} else { // there is nothing to play or to download
				s.mounted.reportRecording(ctx, r, s.webhooks, s.log)
			}
		},
		Draining: func() bool { return s.drainer.isDraining() || !s.life.up.Load() },
	}
	if s.node != nil {
		self := s.node.Gossip.Self()
		c.Node, c.NodeName, c.Cluster = self.ID, self.Name, reportLinks{s.node, recorderTopic}
	}
	return c
}

// countRecorderWorkers returns the number of processes that may finish recordings concurrently. Their low priority does
// not protect the node from the limits of its cgroup: an exhausted CPU quota stops all of its processes.
func (e *env) countRecorderWorkers() int {
	const memoryPerWorker = 1 << 30 // most of it is for the node
	workers := e.cores
	if quota := e.cpuQuota.Load(); quota > 0 {
		workers = min(workers, int(quota/1000/2))
	}
	if limit := e.memoryLimit.Load(); limit > 0 {
		workers = min(workers, int(limit/memoryPerWorker))
	}
	return max(workers, 1)
}

// RecorderBucket returns the bucket of recorder.s3.
func RecorderBucket(r config.Recorder) recording.S3 {
	b := r.S3
	return recording.S3{Endpoint: b.Endpoint, Region: b.Region, Bucket: b.Bucket, AccessKey: b.AccessKey, Secret: b.Secret, PathStyle: b.PathStyle}
}

// DiskFree returns the free space, in bytes, of the file system that contains dir.
func DiskFree(dir string) (n uint64, known bool) { return diskFree(dir) }

// forDialects returns Env.Recorder, which is nil if recording is off.
func (r *recorderService) forDialects() recording.Service {
	if r.service == nil {
		return nil
	}
	return r.service
}

// observeRoom adds the observer for automatic recordings to another one, which may be nil.
func (r *recorderService) observeRoom(at bridge.Snapshot, other bridge.Observer) bridge.Observer {
	if r.starter == nil {
		return other
	}
	own := r.starter.Observe(at)
	return func(e bridge.Event) {
		if own(e); other != nil {
			other(e)
		}
	}
}

func (m *mountedDialects) planRecordings(dialect string, plan []byte, c persist.RoomChange) []recording.Request {
	for _, r := range m.routes {
		if p, ok := r.Dialect.(dialects.RecordingPlanner); ok && p.Name() == dialect {
			return p.PlanRecordings(plan, c)
		}
	}
	return nil
}

// reportRecording queues the webhooks for a recording's new state.
func (m *mountedDialects) reportRecording(ctx context.Context, r recording.Recording, hooks *notify.Webhooks, log *slog.Logger) {
	for _, route := range m.routes {
		n, ok := route.Dialect.(dialects.RecordingNotifier)
		if !ok || len(n.Webhooks()) == 0 {
			continue
		}
		if messages := n.RenderRecordingWebhook(r); len(messages) > 0 {
			if err := hooks.Post(ctx, n.Name(), r.Room, messages...); err != nil {
				log.Warn("queuing the webhook of a recording failed", "recording", r.ID, "err", err)
			}
		}
	}
}

// recorderTopic starts the report topics that carry a request to the recording service.
const recorderTopic = "recorder "

// reportLinks sends requests to a service on other nodes. It implements recorder.Cluster and whip.Cluster.
type reportLinks struct {
	node  *cluster.Running
	topic string // the prefix that identifies the service
}

func (l reportLinks) Request(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error) {
	return l.node.ReportOf(ctx, node, l.topic+string(request))
}

func (l reportLinks) RequestAll(ctx context.Context, request []byte) map[bridge.NodeID][]byte {
	return l.node.Reports(ctx, l.topic+string(request))
}

func (l reportLinks) OtherNodes() []bridge.NodeID { return l.node.OtherNodes() }

func recorderMetrics() []metric[recorder.Stats] {
	type r = recorder.Stats
	return []metric[r]{
		newMetric(gauge, "recorder_active", "Recordings that this node is capturing.", func(s r) int64 { return s.Active }),
		newMetric(gauge, "recorder_queued", "Recordings that wait for, or are in, composition or upload.", func(s r) int64 { return s.Queued }),
		newMetric(counter, "recorder_started_total", "Recordings started.", func(s r) uint64 { return s.Started }),
		newMetric(counter, "recorder_refused_total", "Recordings refused by recorder.max_active, max_queued or min_free.", func(s r) uint64 { return s.Refused }),
		newMetric(counter, "recorder_failed_total", "Recordings that ended in the state failed.", func(s r) uint64 { return s.Failed }),
		newMetric(counter, "recorder_failed_attempts_total", "Failed attempts to compose or store a recording.", func(s r) uint64 { return s.Faults }),
		newMetric(counter, "recorder_continued_total", "Captures taken over from another node.", func(s r) uint64 { return s.Continued }),
		newMetric(counter, "recorder_limited_total", "Recordings stopped by recorder.max_duration.", func(s r) uint64 { return s.Limited }),
		newMetric(counter, "recorder_expired_total", "Recordings deleted because of recorder.keep.", func(s r) uint64 { return s.Expired }),
	}
}
