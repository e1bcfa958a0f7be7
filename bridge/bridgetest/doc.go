// Package bridgetest provides test doubles for code that builds on package bridge: a fake Media, a room with
// scripted members, and a View that replays a session's events and detects invalid ones.
//
// Everything works both inside and outside a testing/synctest bubble.
package bridgetest
