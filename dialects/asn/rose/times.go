package rose

import (
	"errors"
	"math"
	"time"
)

// epoch returns the time from which AsnSystemTime counts days.
func epoch() time.Time { return time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC) }

const secondsPerDay = 24 * 60 * 60

// fromDays converts days since the epoch to a time, rounded to seconds. It returns false for a time before the
// epoch or after the year 9999.
func fromDays(days float64) (time.Time, bool) {
	const most = 2_958_466 // the first day of the year 10000
	if math.IsNaN(days) || days < 0 || days >= most {
		return time.Time{}, false
	}
	return time.Unix(epoch().Unix()+int64(math.Round(days*secondsPerDay)), 0).UTC(), true
}

// toDays is the inverse of fromDays.
func toDays(t time.Time) float64 { return float64(t.Unix()-epoch().Unix()) / secondsPerDay }

// parseTime parses ISO 8601 as clients write it: with or without seconds, and with an offset or in UTC.
func parseTime(s string) (time.Time, error) {
	for _, format := range []string{time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700"} {
		t, err := time.Parse(format, s)
		if err == nil {
			t = t.UTC()
			if t.Before(epoch()) || t.Year() > 9999 { // an offset can move the time into the year 10000
				return time.Time{}, errors.New("the time is before 1899-12-30 or after the year 9999")
			}
			return t, nil
		}
	}
	return time.Time{}, errors.New("not an ISO 8601 time")
}
