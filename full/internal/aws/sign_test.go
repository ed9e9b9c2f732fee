package aws_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/testutil/testcheck"
)

// This test uses the example requests and signatures that AWS publishes at
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
func TestSignPublishedExamples(t *testing.T) {
	example := aws.Keys{ID: "AKIAIOSFODNN7EXAMPLE", Secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}
	for _, c := range []struct {
		method, target, body string
		header               map[string]string
		signed, signature    string
	}{
		{"GET", "test.txt", "", map[string]string{"Range": "bytes=0-9"},
			"host;range;x-amz-content-sha256;x-amz-date",
			"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
		{"PUT", "test%24file.text", "Welcome to Amazon S3.",
			map[string]string{"Date": "Fri, 24 May 2013 00:00:00 GMT", "X-Amz-Storage-Class": "REDUCED_REDUNDANCY"},
			"date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
			"98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"},
		{"GET", "?lifecycle=", "", nil,
			"host;x-amz-content-sha256;x-amz-date",
			"fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"},
		{"GET", "?max-keys=2&prefix=J", "", nil,
			"host;x-amz-content-sha256;x-amz-date",
			"34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"},
	} {
		request, err := http.NewRequest(c.method, "https://examplebucket.s3.amazonaws.com/"+c.target,
			strings.NewReader(c.body))
		testcheck.NoError(t, err)
		for name, value := range c.header {
			request.Header.Set(name, value)
		}
		sum := aws.Sum([]byte(c.body))
		request.Header.Set("X-Amz-Content-Sha256", sum) // S3 requires this header
		aws.Sign(request, example, "us-east-1", "s3", sum, time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC))
		want := "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,SignedHeaders=" + c.signed +
			",Signature=" + c.signature
		if got := request.Header.Get("Authorization"); got != want {
			t.Errorf("%s %s:\n got %s\nwant %s", c.method, c.target, got, want)
		}
	}
}

// This test uses the request named post-vanilla from Amazon's signing test suite. Unlike S3, other
// services do not require a header with the body's hash.
func TestSignOtherService(t *testing.T) {
	request, err := http.NewRequest("POST", "https://example.amazonaws.com/", nil)
	testcheck.NoError(t, err)
	keys := aws.Keys{ID: "AKIDEXAMPLE", Secret: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"}
	aws.Sign(request, keys, "us-east-1", "service", aws.Sum(nil), time.Date(2015, 8, 30, 12, 36, 0, 0, time.UTC))
	want := "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request,SignedHeaders=host;x-amz-date," +
		"Signature=5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"
	if got := request.Header.Get("Authorization"); got != want {
		t.Errorf("Sign set Authorization to\n     %s\nwant %s", got, want)
	}
}
