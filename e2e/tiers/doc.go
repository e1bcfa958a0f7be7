// Package tiers tests the scripts in .ci that run the tiers of tests, with a fake go command.
package tiers
