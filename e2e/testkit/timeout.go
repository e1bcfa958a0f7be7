package testkit

import (
	"flag"
	"strconv"
	"time"
)

// Timeout is how long a test that runs in real time waits for a condition. It only ends tests
// that fail, so it is far above the time that a loaded machine needs.
const Timeout = 2 * time.Minute

// SetParallel replaces the default of go test's -parallel flag, which is the number of cores, for
// a package whose tests mostly wait. Call it from TestMain; the command line overrides it.
func SetParallel(n int) {
	_ = flag.Set("test.parallel", strconv.Itoa(n)) // the flag exists in every test binary
	flag.Parse()
}
