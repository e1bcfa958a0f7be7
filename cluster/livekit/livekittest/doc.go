// Package livekittest starts a real LiveKit server for tests, built from its published module, and joins it with
// clients built on LiveKit's SDK.
package livekittest
