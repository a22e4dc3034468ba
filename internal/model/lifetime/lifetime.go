// Package lifetime marks holds that last as long as an application runs, and reservations, which last until their TTL
// ends. Members report neither as too long. A program that waits for a hold of the first kind does not count as blocked.
package lifetime

import "bytes"

// The entry in a hold's metadata.
const key, value = "lifetime", "application"

// Application returns the metadata of such a hold.
func Application() map[string]string { return map[string]string{key: value} }

// IsApplication reports whether metadata marks such a hold.
func IsApplication(metadata map[string]string) bool { return metadata[key] == value }

// MayBeIn reports whether a hold's JSON data may have the mark. It is much faster than decoding the data.
func MayBeIn(data []byte) bool { return bytes.Contains(data, []byte(`"`+key+`":"`+value+`"`)) }
