package aws

import "dongne/full/internal/serve"

// Vars are the variables that this package reads. Their names come from "Settings
// reference" in the AWS SDKs and Tools Reference Guide.
var Vars = []serve.Var{
	{Name: "AWS_ACCESS_KEY_ID", Secret: true,
		Help: "access key ID for S3 or DynamoDB; if unset, a web identity or container credentials are used"},
	{Name: "AWS_SECRET_ACCESS_KEY", Secret: true,
		Help: "secret access key for AWS_ACCESS_KEY_ID"},
	{Name: "AWS_SESSION_TOKEN", Secret: true,
		Help: "session token, if AWS_ACCESS_KEY_ID is a temporary key"},
	{Name: "AWS_REGION",
		Help: "AWS region, unless the URL of the table or bucket specifies one"},
	{Name: "AWS_DEFAULT_REGION",
		Help: "AWS region if AWS_REGION is unset; if both are unset, us-east-1 is used"},
	{Name: "AWS_ROLE_ARN",
		Help: "role to assume with the token in AWS_WEB_IDENTITY_TOKEN_FILE"},
	{Name: "AWS_WEB_IDENTITY_TOKEN_FILE",
		Help: "file with the web identity token for assuming AWS_ROLE_ARN"},
	{Name: "AWS_ROLE_SESSION_NAME",
		Help: "session name for the assumed role, which appears in AWS logs; if unset, dongne is used"},
	{Name: "AWS_ENDPOINT_URL",
		Help: "base URL of all AWS services, unless the URL of the table or bucket has an endpoint"},
	{Name: "AWS_ENDPOINT_URL_DYNAMODB", Help: "overrides AWS_ENDPOINT_URL for DynamoDB"},
	{Name: "AWS_ENDPOINT_URL_S3", Help: "overrides AWS_ENDPOINT_URL for S3"},
	{Name: "AWS_ENDPOINT_URL_STS", Help: "overrides AWS_ENDPOINT_URL for the Security Token Service"},
	{Name: "AWS_CONTAINER_CREDENTIALS_FULL_URI",
		Help: "URL of the container credentials endpoint"},
	{Name: "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", Secret: true,
		Help: "path of the task role's credentials, which ECS and Fargate set"},
	{Name: "AWS_CONTAINER_AUTHORIZATION_TOKEN", Secret: true,
		Help: "token for the container credentials endpoint"},
	{Name: "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
		Help: "file with the token for the container credentials endpoint"},
}
