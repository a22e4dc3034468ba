// Package job defines the data of a scheduled job: the end of its gap, and the record of its last run. The clients in
// other languages share the formats. docs/programs/jobs.md is the guide for users.
//
// # The values of a job
//
// The job NAME has up to four values. Times are Unix milliseconds by the clock of the cluster's leader.
//
//   - NAME/not-before is the end of the gap, as decimal text. It is 0 after a reset, or if a run has ended its own gap. Only
//     this value decides a skip, so deleting it ends the gap.
//   - NAME/last-check is empty. A client writes it to learn the leader's time, so that a skip need not take the lock.
//   - NAME/last-run is a [Record] as JSON. A run writes it before it stores its gap. At its end, it adds result, end_ms, and
//     a command's exit_code unless that is 0. A failed start without the lock has the token [NoHold], and the not_before_ms
//     of the last gap.
//   - NAME/expect is JSON: {"expect_ms": 90000000}. A client writes it only if it differs, so its modification time shows
//     since when it applies.
//
// Clients ignore ASCII white space around a value, and treat an empty value as a missing one. They leave a value with other
// content unchanged:
//
//   - If not-before is not a decimal integer of 64 bits with an optional sign, the call fails, and the job does not run. A
//     negative time is valid, and in the past.
//   - If last-run is not a JSON object with positive integers as token and start_ms, the job runs without a record, and the
//     leader never forgets it.
//   - If last-check is not empty, a skip takes the lock.
//   - If expect has no valid expect_ms, the job runs, and the client warns that its expectation is not stored.
//
// # From the values to the result
//
// A run cannot record that it has died, and a run may write no record at all. So [Reader.Status] takes three steps:
//
//  1. Each run stores the end of its gap twice: in not-before, and in its record. If not-before has a different time, after
//     the record's start, a later run has started without a record. The result is [Unknown].
//  2. If the record has a result, that is the result.
//  3. If the lock's holder has the record's token, the result is [Running]. Otherwise it is [Died].
//
// The first step is not possible if not-before is 0 or missing; see [Status.Subject].
package job
