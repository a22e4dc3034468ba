// Package childtest runs programs as child processes of a test. Usually the child is the test binary itself,
// which then runs a single test. So tests can stop or kill a real process. Parent and child exchange lines of
// text. The package needs Linux, which kills the children when the test process is killed.
package childtest
