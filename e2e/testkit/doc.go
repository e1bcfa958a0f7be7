// Package testkit has test helpers that know nothing about rooms or media. It and its subpackages import no other
// package of the project, so the tests of every folder may use them.
package testkit
