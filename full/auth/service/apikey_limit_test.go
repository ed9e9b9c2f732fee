package service

import (
	"testing"

	"dongne/full/auth/realm"
)

func TestTooManyAPIKeys(t *testing.T) {
	root := startAuth(t).clientOf("root")
	body := object{"name": "script"}
	for range realm.MaxAPIKeys {
		root.Post("/api-keys", body).Want(201)
	}
	root.Post("/api-keys", body).WantText("at most 25 API keys").WantProblem(507, "full")
}
