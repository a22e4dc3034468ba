package runner

// hasUnknownFormat returns false: on macOS, only the start of the command shows that.
func hasUnknownFormat(string) bool { return false }
