package bench

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// sample returns a result that uses a tenth of a core, and 1 MiB and 1.6 Mbit/s for each of its 50 receivers.
func sample(s Scenario) Result {
	return Result{
		Scenario: s, Subject: subjectDragoman, Cores: 5, Subscribers: 50, Elapsed: 10 * time.Second, CPU: time.Second, Load: 20 * time.Second,
		Received: 100_000, Bytes: 100_000 * (1000 - packetOverhead), Idle: 20 << 20, Memory: 70 << 20,
		Median: time.Millisecond, Worst: 12 * time.Second, Join: 3 * time.Second,
	}
}

func TestReport(t *testing.T) {
	var r Report
	for _, s := range Scenarios() {
		other := sample(s)
		other.Subject, other.CPU, other.Lost = subjectLiveKit, 2*time.Second, 1_000_000
		previous := sample(s)
		previous.Subject, previous.CPU = subjectPrevious, 1250*time.Millisecond
		r = append(r, sample(s), previous, other)
	}
	r[3].Lost = 2000
	soak := sample(Soak())
	soak.Received, soak.Before = 10, 1<<30 // its cost must not set the scale of the plot
	var b strings.Builder
	if _, err := append(r, soak).WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(b.String(), "\n") {
		if n := utf8.RuneCountInString(line); n > 100 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	text := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"dragoman 10000 10.0 10.0 1.00 12000 3000 0 1433 1024 200 previous",
		"ratio 0.80 0.80 1.00",
		"ratio 0.50 0.50 1.00",
		"dragoman " + strings.Repeat("█", 25) + " 10.0 previous",
		"livekit " + strings.Repeat("░", 50) + " 20.0",
		"1 publisher to 50 about 1700 participants, given 1720 MiB and 2720 Mbit/s outbound 1 publisher to 200 no estimate",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, &b)
		}
	}
}
