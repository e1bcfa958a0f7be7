// Package model compares generated meetings on a cluster with an independent model of access. It has only tests.
package model
