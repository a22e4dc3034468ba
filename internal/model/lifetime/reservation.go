package lifetime

// reservation is the value of key in the labels of a reservation's session. A reservation is a hold without a process that
// sends keepalives, such as that of 'lockkeeper acquire'. So its silence is no sign that its work has stopped.
const reservation = "reservation"

// Reservation returns the labels for the session of a reservation that is made on host.
func Reservation(host string) map[string]string {
	return map[string]string{"host": host, key: reservation}
}

// IsReservation reports whether a session's labels mark its holds as reservations.
func IsReservation(labels map[string]string) bool { return labels[key] == reservation }
