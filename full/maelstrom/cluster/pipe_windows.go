package cluster

import "syscall"

func readPipe(pipe uintptr, b []byte) (int, error) { return syscall.Read(syscall.Handle(pipe), b) }
