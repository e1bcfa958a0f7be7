// Package persist declares the data that outlives a process (accounts, meetings, room
// definitions, invites, tickets and queued mail) and the interfaces to it.
//
// Dialects use these interfaces; packages store and notify implement them. The room
// model does not import this package.
package persist
