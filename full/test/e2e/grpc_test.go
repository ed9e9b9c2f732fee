package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	pb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// A grpcApp implements a part of the service from gRPC's interoperability tests.
type grpcApp struct {
	pb.UnimplementedTestServiceServer
	canceled chan struct{} // receives when a client cancels a stream
}

// UnaryCall fails with the status that the request asks for, if any. Otherwise it returns four of
// the request's metadata values in the field Username.
func (grpcApp) UnaryCall(ctx context.Context, r *pb.SimpleRequest) (*pb.SimpleResponse, error) {
	if s := r.ResponseStatus; s != nil {
		return nil, status.Error(codes.Code(s.Code), s.Message)
	}
	md, _ := metadata.FromIncomingContext(ctx)
	grpc.SetTrailer(ctx, metadata.Pairs("cost-bin", "\x00\xff"))
	seen := fmt.Sprint(md["x-auth-request-user"], md["authorization"], md["tenant-id"], md["tenant_id"])
	return &pb.SimpleResponse{Username: seen}, nil
}

// FullDuplexCall returns each message's payload.
func (a grpcApp) FullDuplexCall(stream pb.TestService_FullDuplexCallServer) error {
	for {
		message, err := stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			a.canceled <- struct{}{}
			return err
		}
		if err := stream.Send(&pb.StreamingOutputCallResponse{Payload: message.Payload}); err != nil {
			return err
		}
	}
}

// A client and a server from grpc-go talk through the gateway, both without TLS.
func TestGRPC(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	app := grpcApp{canceled: make(chan struct{}, 10)}
	server := grpc.NewServer()
	pb.RegisterTestServiceServer(server, app)
	go server.Serve(listener)
	t.Cleanup(server.Stop)

	routes := filepath.Join(t.TempDir(), "routes.json")
	route := `{"routes": {"orders": {"upstream": "http://` + listener.Addr().String() + `", "grpc": true,
		"host": "orders.localhost", "auth": "required"}}}`
	if err := os.WriteFile(routes, []byte(route), 0o600); err != nil {
		t.Fatal(err)
	}
	sys := startSystem(t, "auth", "ROUTES="+routes)
	conn, err := grpc.NewClient(sys.Addr, grpc.WithAuthority("orders.localhost"), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	client := pb.NewTestServiceClient(conn)

	api := servetest.NewClient(t, sys.base)
	login := map[string]string{"login": "minji", "password": sys.passwords["minji"]}
	logIn := func() (context.Context, string) {
		token := servetest.Decode[map[string]any](api.Post("/auth/login", login).Want(200))["access_token"].(string)
		return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token), token
	}
	minji, _ := logIn()
	wantStatus := func(call string, err error, code codes.Code, text string) {
		t.Helper()
		if s := status.Convert(err); s.Code() != code || !strings.Contains(s.Message(), text) {
			t.Errorf("%s: %v, want %v with %q", call, err, code, text)
		}
	}
	// openStream starts a stream, and exchanges a message of the given size.
	openStream := func(ctx context.Context, size int) pb.TestService_FullDuplexCallClient {
		t.Helper()
		stream, err := client.FullDuplexCall(ctx)
		if err != nil {
			t.Fatal(err)
		}
		sendErr := stream.Send(&pb.StreamingOutputCallRequest{Payload: &pb.Payload{Body: make([]byte, size)}})
		reply, err := stream.Recv()
		if err := errors.Join(sendErr, err); err != nil || len(reply.Payload.Body) != size {
			t.Fatalf("a message of %d bytes returns %d bytes: %v", size, len(reply.GetPayload().GetBody()), err)
		}
		return stream
	}

	ctx := metadata.AppendToOutgoingContext(minji, "x-auth-request-user", "ana", "tenant-id", "7", "tenant_id", "8")
	var trailer metadata.MD
	reply, err := client.UnaryCall(ctx, &pb.SimpleRequest{}, grpc.Trailer(&trailer))
	// The gateway replaces the forged user, removes the token, keeps tenant-id, and drops
	// tenant_id.
	if want := "[minji] [] [7] []"; err != nil || reply.Username != want {
		t.Errorf("the app sees the metadata %v (%v), want %s", reply, err, want)
	}
	if got := trailer["cost-bin"]; len(got) != 1 || got[0] != "\x00\xff" {
		t.Errorf("the trailers are %q, want the app's cost-bin", trailer)
	}

	notFound := &pb.EchoStatus{Code: int32(codes.NotFound), Message: "주문 7"}
	_, err = client.UnaryCall(minji, &pb.SimpleRequest{ResponseStatus: notFound})
	wantStatus("the app's own error", err, codes.NotFound, "주문 7")
	_, err = client.UnaryCall(t.Context(), &pb.SimpleRequest{})
	wantStatus("a call without a token", err, codes.Unauthenticated, "token")

	stream := openStream(minji, 3<<20) // more than the default of body_bytes_max
	stream.CloseSend()
	if _, err := stream.Recv(); err != io.EOF {
		t.Errorf("a finished stream ends with %v, want EOF", err)
	}

	ctx, cancel := context.WithCancel(minji)
	openStream(ctx, 1)
	cancel()
	testwait.Receive(t, "the cancellation at the app", app.canceled)

	ctx, token := logIn()
	stream = openStream(ctx, 1)
	api.Bearer(token).Post("/auth/logout", nil).Want(204)
	_, err = stream.Recv()
	wantStatus("a stream after its user's logout", err, codes.Unauthenticated, "session ended")

	stream = openStream(minji, 1)
	server.Stop()
	_, err = stream.Recv()
	wantStatus("a stream whose app stops", err, codes.Unavailable, "service-down")
	_, err = client.UnaryCall(minji, &pb.SimpleRequest{})
	wantStatus("a call while the app is down", err, codes.Unavailable, "service-down")
}
