package api

import (
	"net/http"

	"dongne/full/internal/serve"
)

func (h handlers) listBlocks(w http.ResponseWriter, r *http.Request) error {
	q, err := parseListRequest(r, "limit", "cursor")
	if err != nil {
		return err
	}
	names, more := h.node.Blocks(q.user, q.Get("cursor"), q.limit)
	next := ""
	if more {
		next = names[len(names)-1]
	}
	return serve.List(w, names, next)
}

// getBlock lets another service check whether the {user} in the path blocks the {other} user.
func (h handlers) getBlock(w http.ResponseWriter, r *http.Request) error {
	user, err := h.userInPath(r, "user")
	if err != nil {
		return err
	}
	other, err := h.userInPath(r, "other")
	if err != nil {
		return err
	}
	blocked, err := h.node.IsBlocking(r.Context(), user, other)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, map[string]bool{"blocked": blocked})
}
