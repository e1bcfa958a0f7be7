// Package clients tests the vendors' own web clients in one meeting. The clients are not part of this repository; see
// README.md.
package clients
