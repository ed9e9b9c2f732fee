// Package unixonly makes a build for Windows fail with one message that says what to do. A package
// that needs Unix imports it from a Windows-only file. Go does not compile a package if one of its
// imports fails, so the user sees no other errors.
package unixonly

const _ int = "the services do not run on Windows; use WSL"
