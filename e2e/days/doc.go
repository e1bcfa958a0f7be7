// Package days tests ordinary days on an installed site, using only the wire and the command line.
package days
