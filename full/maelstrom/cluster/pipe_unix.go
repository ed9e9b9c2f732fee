//go:build unix

package cluster

import "syscall"

func readPipe(pipe uintptr, b []byte) (int, error) { return syscall.Read(int(pipe), b) }
