// Package recording tests recordings from end to end, in the long tier: with clients of all dialects, FFmpeg and
// browsers. It also has the benchmark of capturing.
package recording
