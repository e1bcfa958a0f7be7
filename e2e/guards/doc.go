// Package guards checks the room model's access rules against every request with which a client of each dialect
// can affect other participants or learn about them. It contains only tests; README.md explains how to read and
// extend them.
package guards
