package services

import (
	"context"
	"path/filepath"

	"dongne/internal/testserver/dynamodb"
)

const tableName = "dongne"

// dynamoServer is a DynamoDB as a storage has its servers: the only one, number 0.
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

// startDynamoDB starts the DynamoDB that the nodes share, d1, and the relays through which each reaches it.
func (c *cluster) startDynamoDB(ctx context.Context) error {
	c.storage = &storage{names: []string{"d1"}, down: make([]bool, 1), env: dynamoEnv}
	log, err := c.createLogFile("dynalite")
	if err != nil {
		return err
	}
	c.storage.log = log
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	server, err := dynamodb.Start(ctx, dynamodb.Config{Dir: filepath.Join(c.dir, "data"), Tables: []string{tableName}, Output: newOutput(log)})
	if err != nil {
		return err
	}
	c.storage.servers = dynamoServer{server}
	return c.relayOnlyServer(server.Addr())
}

// dynamoEnv are the variables of a node that finds the DynamoDB at an address. Dynalite takes any credentials.
func dynamoEnv(addr string) []string {
	return []string{"STORE=dynamodb://" + tableName + "?endpoint=http://" + addr, "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any"}
}
