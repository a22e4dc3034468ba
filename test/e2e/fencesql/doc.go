// Package fencesql tests package sdk/fence with real databases: SQLite, and a PostgreSQL server that the
// tests start. It contains only tests.
package fencesql
