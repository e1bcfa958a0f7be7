package notify

import "time"

// alarm is a timer that knows its deadline, so that it can be moved to an earlier time only.
type alarm struct {
	*time.Timer
	at time.Time
}

// newAlarm returns an alarm that fires immediately.
func newAlarm() *alarm { return &alarm{time.NewTimer(0), time.Now()} }

// set makes the alarm fire after the given duration.
func (a *alarm) set(in time.Duration) {
	a.at = time.Now().Add(in)
	a.Reset(in)
}

// setIfEarlier is like set, but never postpones the alarm.
func (a *alarm) setIfEarlier(in time.Duration) {
	if time.Now().Add(in).Before(a.at) {
		a.set(in)
	}
}
