// Package documents holds what Markdown files and Go comments say of files: that they are
// there, and so are the sections that are named. It also holds that the examples in the documents
// of the old servers are steps of transcripts. There is nothing in it but tests.
package documents
