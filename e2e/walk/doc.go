// Package walk tests, in random meetings with faults, that every client shows what the room has. It has only tests.
package walk
