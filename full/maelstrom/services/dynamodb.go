package services

import (
	"context"
	"path/filepath"

	"dongne/full/internal/testserver/dynamodb"
)

const tableName = "dongne"

// dynamoServer makes a single DynamoDB server implement storeServers. Its methods ignore the server
// index.
type dynamoServer struct{ *dynamodb.Server }

func (s dynamoServer) Kill(int) error                         { return s.Server.Kill() }
func (s dynamoServer) Pause(int) error                        { return s.Server.Pause() }
func (s dynamoServer) Resume(int) error                       { return s.Server.Resume() }
func (s dynamoServer) Launch(int) error                       { return s.Server.Launch() }
func (s dynamoServer) Await(ctx context.Context, _ int) error { return s.Server.Await(ctx) }

func (s dynamoServer) Restart(ctx context.Context, node int) error {
	if err := s.Launch(node); err != nil {
		return err
	}
	return s.Await(ctx, node)
}

// startDynamoDB starts the DynamoDB server d1, and the relays through which the nodes reach it.
func (c *cluster) startDynamoDB(ctx context.Context) error {
	c.storage = &storage{names: []string{"d1"}, down: make([]bool, 1), env: dynamoEnv}
	log, err := c.createLogFile("dynalite")
	if err != nil {
		return err
	}
	c.storage.log = log
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	server, err := dynamodb.Start(ctx, dynamodb.Config{
		Dir:    filepath.Join(c.dir, "data"),
		Tables: []string{tableName},
		Output: newOutput(log),
	})
	if err != nil {
		return err
	}
	c.storage.servers = dynamoServer{server}
	return c.relayOnlyServer(server.Addr())
}

// dynamoEnv returns the environment of a node that uses the DynamoDB server at addr. The server is
// Dynalite, an emulator that accepts any credentials.
func dynamoEnv(addr string) []string {
	return []string{
		"STORE=dynamodb://" + tableName + "?endpoint=http://" + addr, "AWS_ACCESS_KEY_ID=any",
		"AWS_SECRET_ACCESS_KEY=any",
	}
}
