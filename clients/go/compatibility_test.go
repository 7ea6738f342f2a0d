package ql3

import "time"

// Unkeyed literals and conversions compile only while a struct keeps exactly its released fields.
var (
	_ = Result(struct {
		Status          Status
		Outcome, Detail string
	}{})
	_ = Request(struct {
		UID, Item, Action      string
		Arguments              any
		ObserveAfter, Deadline time.Duration
	}{})
)
