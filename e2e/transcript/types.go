package transcript

import (
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/record"
	"dragoman/e2e/transcript/replay"
)

// Admin sends requests to the admin API of a server. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Admin
type Admin = replay.Admin

// Credential is a secret that the server must know. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Credential
type Credential = transcript.Credential

// Room describes the room that a replay needs. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Room
type Room = transcript.Room

// Codec is a message encoding. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Codec
type Codec = transcript.Codec

// Difference is one position at which a value does not match its pattern. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Difference
type Difference = transcript.Difference

// Duration is a time.Duration that is written like "1m30s". For its definition, run:
//
//	go doc dragoman/dialects/transcript.Duration
type Duration = transcript.Duration

// Expect describes a required HTTP response. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Expect
type Expect = transcript.Expect

// Header is the first line of a transcript. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Header
type Header = transcript.Header

// Kind classifies how a server differs from a script. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Kind
type Kind = transcript.Kind

// Redactor is a Codec that finds credentials in messages that it cannot decode. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Redactor
type Redactor = transcript.Redactor

// Script is a transcript that was read and checked. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Script
type Script = transcript.Script

// Spoken is a frame or an HTTP request of a transcript. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Spoken
type Spoken = transcript.Spoken

// Step is one line after the header. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Step
type Step = transcript.Step

// Value is a JSON value that may be absent. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Value
type Value = transcript.Value

// Wish specifies the SDP that a sent message needs. For its definition, run:
//
//	go doc dragoman/dialects/transcript.Wish
type Wish = transcript.Wish

// Feed fills a Recording with captured traffic. For its definition, run:
//
//	go doc dragoman/dialects/transcript/record.Feed
type Feed = record.Feed

// File is where a Recording is written. For its definition, run:
//
//	go doc dragoman/dialects/transcript/record.File
type File = record.File

// Recording builds a script from the traffic between clients and a server. For its definition, run:
//
//	go doc dragoman/dialects/transcript/record.Transcriber
type Recording = record.Transcriber

// Cluster is a World of several nodes. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Cluster
type Cluster = replay.Cluster

// Coder is a World whose clients do not use JSON. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Coder
type Coder = replay.Coder

// Failure describes a step whose result differs from the script. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Failure
type Failure = replay.Failure

// Finding is one difference between a server and a script. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Finding
type Finding = replay.Finding

// Lesson is the result of Learn. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Lesson
type Lesson = replay.Lesson

// Local is an in-memory World. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Local
type Local = replay.Local

// Options configures Try. The zero value is usable. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Options
type Options = replay.Options

// Problem names a difference that disrupts a meeting. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Problem
type Problem = replay.Problem

// Report is the result of Try. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Report
type Report = replay.Report

// Settler is a Stage that can wait for its media to flow. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Settler
type Settler = replay.Settler

// Stage is a World with a media client for each client of a script. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.Stage
type Stage = replay.Stage

// World is the server against which a script is played. For its definition, run:
//
//	go doc dragoman/e2e/transcript/replay.World
type World = replay.World
