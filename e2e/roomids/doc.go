// Package roomids tests every way to create a room against every way to find its ID.
package roomids
