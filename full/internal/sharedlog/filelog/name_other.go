//go:build !linux

package filelog

func (diskFile) hasPath(string) bool { return false }
