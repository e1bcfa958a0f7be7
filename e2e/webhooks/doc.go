// Package webhooks tests both kinds of webhook on an in-memory cluster with a real store, in virtual time.
// It does not use node.Virtual, because it makes one node's store calls hang, or report an error after they have succeeded.
package webhooks
