package tidy

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/gateway"
	"dongne/full/internal/serve"
)

var variableName = regexp.MustCompile(`^"[A-Z][A-Z0-9_]+"$`)

// declaredVariables returns the serve.Var literals in a Go file, without their defaults.
func declaredVariables(f file) (vars []serve.Var) {
	if !strings.Contains(f.text, "Var{") {
		return nil
	}
	for node := range ast.Preorder(f.parse(0)) {
		literal, ok := node.(*ast.CompositeLit)
		if !ok {
			continue
		}
		fields := map[string]string{}
		for _, element := range literal.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok {
				fields[types.ExprString(field.Key)] = types.ExprString(field.Value)
			}
		}
		if variableName.MatchString(fields["Name"]) {
			name := strings.Trim(fields["Name"], `"`)
			vars = append(vars, serve.Var{Name: name, Help: fields["Help"], Secret: fields["Secret"] == "true"})
		}
	}
	return vars
}

var (
	// looksSecret matches a variable's name or help text if it suggests a secret.
	looksSecret = regexp.MustCompile(
		`^[A-Z_]*(KEY|SECRET|TOKEN|PASSWORD|SEED)|\ba secret\b|\bid:secret\b|:password@`)
	// secretByName matches the names that serve.Var automatically treats as secret.
	secretByName = regexp.MustCompile(`(SECRET|TOKEN|PASSWORD)$`)
	// notSecret lists the variables that only look like secrets. Their values are numbers, file
	// names, the name of an algorithm, and a URL that is shown without its password.
	notSecret = strings.Fields(`KEY_CACHE PASSWORD_MIN STORE STORE_KEY TLS_KEY TOKEN_ALG
		PGSSLKEY AWS_WEB_IDENTITY_TOKEN_FILE AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE`)
)

// The gateway's inventory page shows the value of every variable that is not declared secret.
func TestSecretsAreDeclared(t *testing.T) {
	declared := rule(func(f file) (problems []string) {
		for _, v := range declaredVariables(f) {
			hidden := v.Secret || secretByName.MatchString(v.Name)
			if !hidden && !slices.Contains(notSecret, v.Name) && looksSecret.MatchString(v.Name+v.Help) {
				problems = append(problems, v.Name+" looks like a secret, but is not declared as one")
			}
		}
		return problems
	})
	declared.check(t, goFiles(false))
	declared.wantProblems(t, file{"main.go", `package main; var vars = []serve.Var{
		{Name: "AUTH_KEY"},
		{Name: "PEPPERS", Help: "id:secret,…"},
		{Name: "ENGINE", Help: "http://user:password@host"},
		{Name: "PEER_SECRET"},
		{Name: "LOGS_KEY", Secret: true},
		{Name: "STORE", Help: "where the TOKENS are"},
	}`}, "AUTH_KEY", "PEPPERS", "ENGINE")
}

// sharedVariables are read by several services, but need no per-service override. Either all
// services can use the same value, or the gateway already sets the variable for each service.
var sharedVariables = strings.Fields(`CLIENT_ID CLIENT_SECRET CURRENCY GATEWAY_URL NODE_ID PEERS
	PEER_SECRET WEBHOOKS_PRIVATE`)

// If two services read the same variable, the gateway needs a way to give each service its own
// value.
func TestVariablesDoNotClash(t *testing.T) {
	dirs := serviceDirs()
	// serviceOf returns the service whose directory contains a file at any depth, or "".
	serviceOf := func(f file) string {
		for _, dir := range dirs {
			if strings.HasPrefix(f.name, dir+"/") {
				return path.Base(dir)
			}
		}
		return ""
	}
	serviceFiles := slices.DeleteFunc(goFiles(false), func(f file) bool { return serviceOf(f) == "" })
	readers := map[string][]string{}
	for _, f := range serviceFiles {
		for _, v := range declaredVariables(f) {
			readers[v.Name] = append(readers[v.Name], serviceOf(f))
		}
	}
	separate := rule(func(f file) (problems []string) {
		service := serviceOf(f)
		for _, v := range declaredVariables(f) {
			shared := slices.ContainsFunc(readers[v.Name], func(name string) bool { return name != service })
			override := serve.VariablePrefix(service) + v.Name
			isOverride := func(v serve.Var) bool { return v.Name == override }
			canOverride := slices.ContainsFunc(gateway.OverrideVars(service), isOverride)
			if shared && !canOverride && !slices.Contains(sharedVariables, v.Name) {
				problems = append(problems, "another service reads "+v.Name+" too, and there is no "+override)
			}
		}
		return problems
	})
	separate.check(t, serviceFiles)
	// Only search reads REPLICAS, so this also fails if the test misses search's variables.
	clash := file{"geo/service/service.go", `package service; var v = serve.Var{Name: "REPLICAS"}`}
	separate.wantProblems(t, clash, "GEO_REPLICAS")
}
