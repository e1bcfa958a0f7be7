// Package webhooks tests both kinds of webhook on an in-memory cluster with a real store, in virtual time.
package webhooks
