package store_test

// engines are the shared stores to test. This file contains nothing else, because the command
// "take", which copies a service into a module of its own, replaces the file.
var engines = []engine{postgresEngine, etcdEngine, dynamodbEngine}
