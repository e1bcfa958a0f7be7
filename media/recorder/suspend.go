package recorder

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

const (
	// spaceMargin is the number of bytes above recorder.min_free that work needs to start again.
	spaceMargin = 8 << 20
	// captureReserve is the number of bytes above recorder.min_free that other work leaves to running captures.
	captureReserve = 256 << 20
	// maxSuspensions bounds the parts that one job creates.
	maxSuspensions = 100
)

var errDiskFull = errors.New(recording.ReasonDiskFull)

// hasSpaceFor reports whether size bytes can be written without falling below recorder.min_free.
func (s *Service) hasSpaceFor(size uint64) bool {
	free, known := s.cfg.DiskFree(s.dir.name)
	return !known || free >= s.cfg.MinFree+size
}

// hasWorkSpace is hasSpaceFor for compositions and copies, which can wait and so must not suspend a capture.
func (s *Service) hasWorkSpace(size uint64) bool {
	if s.Stats().Active > 0 {
		size += captureReserve
	}
	return s.hasSpaceFor(size)
}

// watchWorkSpace cancels work with errDiskFull if it lacks space, now or before stop is called.
func (s *Service) watchWorkSpace(ctx context.Context, cancel context.CancelCauseFunc) (stop func()) {
	check := func(context.Context) {
		if !s.hasWorkSpace(0) {
			cancel(errDiskFull)
		}
	}
	check(ctx)
	return repeat(ctx, diskInterval, check)
}

// watchDisk measures the free space for the capture loops, which must not wait for the disk.
func (s *Service) watchDisk() {
	for bridge.Sleep(s.ctx, diskInterval) {
		enough := s.hasSpaceFor(spaceMargin)
		s.diskRecovered.Store(enough)
		s.diskFull.Store(!enough && !s.hasSpaceFor(0))
	}
}

// openPart starts a capture of the current publications.
func (f *follower) openPart() (err error) {
	part := ""
	if f.epoch > 0 || f.suspensions > 0 {
		part = newPartName()
	}
	config := capture.Config{
		Dir: f.service.dir.absolute(capturePath(f.id, part)), Media: f.service.cfg.Media, Room: f.req.Room,
		ClockOffset: f.clockOffset, OnLoss: func(r capture.LossReport) { f.reportMediaLoss(f.req.RoomName(), r) },
	}
	var c *capture.Capture
	if f.awaitDisk(func() { c, err = capture.Start(config) }); err == nil {
		f.capture, f.captureDone, f.encrypted = c, c.Done(), nil
		f.updateSources()
		f.capture.SetSpeaker(f.room.Speaker)
	}
	return err
}

func (f *follower) closePart() (err error) {
	if c := f.capture; c != nil {
		f.capture, f.captureDone = nil, nil
		f.awaitDisk(func() { err = c.Close() })
	}
	return err
}

// suspend handles an error, which may be nil, of a part that is not open. If the disk is full, the recording waits
// for space or for another node. Otherwise the result has an outcome.
func (f *follower) suspend(err error) ending {
	if err == nil {
		return ending{}
	}
	failed := f.writeFailed(err)
	if f.suspensions++; !isOutOfSpace(err) || !canSplit(f.req) || f.suspensions > maxSuspensions {
		return failed
	}
	if f.suspendedAt = time.Now(); !f.suspended.Swap(true) {
		f.service.notifyModerators(f.req.Room, f.room.Created, bridge.NewNotice("notice.recorder.interrupted", "reason", recording.DescribeReasons(recording.ReasonDiskFull)))
	}
	return ending{}
}

var continuesNotice = bridge.NewNotice("notice.recorder.continues")

// checkDisk suspends or continues the capture.
func (f *follower) checkDisk() ending {
	switch s := f.service; {
	case !f.hasFile:
	case f.capture != nil && s.diskFull.Load():
		_ = f.closePart() // the part is repaired later
		return f.suspend(errDiskFull)
	case f.capture == nil && s.diskRecovered.Load() && time.Since(f.suspendedAt) > diskInterval:
		if err := f.openPart(); err != nil {
			return f.suspend(err)
		}
		f.suspended.Store(false)
		s.notifyModerators(f.req.Room, f.room.Created, continuesNotice)
	}
	return ending{}
}
