package services

import (
	"context"
	"path/filepath"

	"dongne/internal/testserver/dynamodb"
)

const tableName = "dongne"

// oneServer is a DynamoDB as a storage has its servers: the only one, number 0.
type oneServer struct{ *dynamodb.Server }

func (s oneServer) Kill(int) error                         { return s.Server.Kill() }
func (s oneServer) Pause(int) error                        { return s.Server.Pause() }
func (s oneServer) Resume(int) error                       { return s.Server.Resume() }
func (s oneServer) Launch(int) error                       { return s.Server.Launch() }
func (s oneServer) Await(ctx context.Context, _ int) error { return s.Server.Await(ctx) }

func (s oneServer) Restart(ctx context.Context, node int) error {
	if err := s.Launch(node); err != nil {
		return err
	}
	return s.Await(ctx, node)
}

// startTable starts the DynamoDB that the nodes share, d1, and the relays through which each reaches it.
func (c *cluster) startTable(ctx context.Context) error {
	c.storage = &storage{names: []string{"d1"}, down: make([]bool, 1), env: inTable}
	log, err := c.logFile("dynalite")
	if err != nil {
		return err
	}
	c.storage.log = log
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	server, err := dynamodb.Start(ctx, dynamodb.Config{Dir: filepath.Join(c.dir, "data"), Tables: []string{tableName}, Output: newOutput(log)})
	if err != nil {
		return err
	}
	c.storage.servers = oneServer{server}
	return c.relayOnlyServer(server.Addr())
}

// inTable are the variables of a node that finds the DynamoDB at an address. Dynalite takes any credentials.
func inTable(addr string) []string {
	return []string{"STORE=dynamodb://" + tableName + "?endpoint=http://" + addr, "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any"}
}
