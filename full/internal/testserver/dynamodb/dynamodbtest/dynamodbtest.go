// Package dynamodbtest provides DynamoDB for tests. [Memory] is an in-memory fake that needs no
// installed program. Tests with the build tag system can use dynalite instead.
package dynamodbtest

// Table is the name of the table that tests use.
const Table = "dongne"
