package forward

import "testing"

// expectSlide pushes a frame of each size, in packets, 100 ms apart. It then checks Bursts.Slide.
func (w *watching) expectSlide(want bool, sizes ...int) {
	w.Helper()
	for _, packets := range sizes {
		w.now += 100 * ms
		w.pushFrame(packets, false)
		w.track.Tick(w.now)
	}
	if got := w.layer.readBursts().Slide; got != want {
		w.Errorf("after frames of %v packets, Slide is %t", sizes, got)
	}
}

func TestSlideAfterABlankKeyFrame(t *testing.T) {
	w := newWatching(t)
	w.now += 5000 * ms
	w.expectSlide(true, 120, 15, 12, 1, 5, 20, 20, 20)
}

func TestStepwiseScrollingIsNoSlide(t *testing.T) {
	w := newWatching(t)
	w.now += 5000 * ms
	w.expectSlide(true, 40, 9, 3, 1, 1, 1, 1)
	w.expectSlide(false, 40, 9, 3, 1, 40, 9, 3, 1)
	w.now += 2000 * ms
	w.expectSlide(true, 120, 15, 12)
	w.now += 100 * ms
	w.pushFrame(120, true)
	w.expectSlide(true, 15, 12)
}
