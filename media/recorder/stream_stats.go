package recorder

import "sync/atomic"

// StreamStats holds the metrics of a Service's streams.
type StreamStats struct {
	Streams, Outputs                    int64
	Refused                             uint64
	FailedOutputs, Retries              uint64
	SentBytes                           uint64
	DroppedByOutputs, DroppedByPictures uint64
	EncoderRestarts, DecoderRestarts    uint64
}

// streamCounters is the concurrent form of the counters in StreamStats.
type streamCounters struct {
	refused, failedOutputs              atomic.Uint64
	retries, sentBytes                  atomic.Uint64
	droppedByOutputs, droppedByPictures atomic.Uint64
	encoderRestarts, decoderRestarts    atomic.Uint64
}

// StreamStats returns the current metrics of streams.
func (s *Service) StreamStats() (stats StreamStats) {
	for _, j := range s.listJobs() {
		if j.stream != nil && j.isCapturing() {
			stats.Streams++
			stats.Outputs += j.stream.count()
		}
	}
	c := &s.streams
	stats.Refused = c.refused.Load()
	stats.FailedOutputs, stats.Retries, stats.SentBytes = c.failedOutputs.Load(), c.retries.Load(), c.sentBytes.Load()
	stats.DroppedByOutputs, stats.DroppedByPictures = c.droppedByOutputs.Load(), c.droppedByPictures.Load()
	stats.EncoderRestarts, stats.DecoderRestarts = c.encoderRestarts.Load(), c.decoderRestarts.Load()
	return stats
}

// count updates the service's counters, and returns the number of running outputs.
func (st *stream) count() (outputs int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.countPicture()
	for _, f := range st.feeds {
		if st.countFeed(f); f.isOpen() {
			outputs++
		}
	}
	return outputs
}

// countFeed needs st.mu.
func (st *stream) countFeed(f *feed) {
	if f.sink == nil {
		return
	}
	c, was, is := &st.service.streams, f.counted, f.sink.Status()
	c.retries.Add(uint64(is.Retries - was.Retries))
	c.sentBytes.Add(uint64(is.Bytes - was.Bytes))
	c.droppedByOutputs.Add(uint64(is.Dropped - was.Dropped))
	f.counted = is
}

// countPicture needs st.mu.
func (st *stream) countPicture() {
	picture := st.picture.Load()
	if picture == nil {
		return
	}
	c, was, is := &st.service.streams, st.counted, picture.Stats()
	c.droppedByPictures.Add(is.Dropped - was.Dropped)
	c.encoderRestarts.Add(is.Restarts - was.Restarts)
	c.decoderRestarts.Add(is.Sources.Failures - was.Sources.Failures)
	st.counted = is
}
