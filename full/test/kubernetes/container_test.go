package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxLoggedBytes is how much of each pod's output a failed test logs.
const maxLoggedBytes = 3 << 10

// A sandbox is the network namespace and the root file system of a pod.
type sandbox struct {
	cluster   *cluster
	pod       *corev1.Pod
	netnsName string
	ip        string
	dir       string
	mounted   bool
}

// newSandbox returns a pod's sandbox. A first container with the name "sidecar" is not run.
func newSandbox(c *cluster, pod *corev1.Pod, number int) *sandbox {
	if pod.Spec.Containers[0].Name == "sidecar" {
		pod.Spec.Containers = pod.Spec.Containers[1:]
	}
	name := fmt.Sprint("pod", number)
	return &sandbox{
		cluster: c, pod: pod, netnsName: name,
		ip:  fmt.Sprint(podPrefix, number),
		dir: filepath.Join(stateDir, name),
	}
}

// setUp creates the pod's directory and network. It fails if the pod has init containers or more
// than one container, because the test's kubelet would ignore them.
func (s *sandbox) setUp() error {
	spec := s.pod.Spec
	if len(spec.Containers) != 1 || len(spec.InitContainers) > 0 {
		return errors.New("the test supports only pods with one container")
	}
	return runScript("mkdir " + s.dir + "\n" + podNetworkScript(s.netnsName, s.ip))
}

func runScript(script string) error {
	output, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	return nil
}

// A container is a process in a sandbox.
type container struct {
	sandbox *sandbox
	env     []string
	cmd     *exec.Cmd
	exited  chan struct{}
	killed  atomic.Bool // the test killed it on purpose
}

// start starts the pod's container. It fails while the image, a Secret or a ConfigMap is missing.
func (s *sandbox) start(ctx context.Context) (*container, error) {
	env, err := s.environment(ctx)
	if err != nil {
		return nil, err
	}
	if !s.mounted {
		if err := s.mountRoot(ctx); err != nil {
			return nil, err
		}
		s.mounted = true
	}
	output, err := os.OpenFile(s.dir+"/output", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer output.Close()
	c := &container{sandbox: s, env: env, exited: make(chan struct{})}
	spec := s.pod.Spec.Containers[0]
	c.cmd = c.command(slices.Concat(spec.Command, spec.Args)...)
	c.cmd.Stdout, c.cmd.Stderr = output, output
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		c.cmd.Wait() // ProcessState has the result
		close(c.exited)
	}()
	return c, nil
}

// command returns a command that runs in the container, as with kubectl exec.
func (c *container) command(args ...string) *exec.Cmd {
	s := c.sandbox
	security := s.pod.Spec.SecurityContext
	cmd := exec.Command("nsenter", "--net=/run/netns/"+s.netnsName, "--root="+s.dir+"/root",
		"--wd="+s.dir+"/root", fmt.Sprint("--setuid=", *security.RunAsUser),
		fmt.Sprint("--setgid=", *security.RunAsGroup))
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = c.env
	return cmd
}

func (c *container) signal(signal syscall.Signal) {
	c.cmd.Process.Signal(signal) // fails only if it has exited
}

// kill crashes the container. The kubelet restarts it.
func (c *container) kill() {
	c.killed.Store(true)
	c.signal(syscall.SIGKILL)
	<-c.exited
}

func (c *container) hasExited() bool {
	select {
	case <-c.exited:
		return true
	default:
		return false
	}
}

// output returns everything that the pod's containers have printed.
func (s *sandbox) output() string {
	output, _ := os.ReadFile(s.dir + "/output") // missing if no container has started
	return string(output)
}

func (s *sandbox) lastOutput() string {
	output := s.output()
	return output[max(0, len(output)-maxLoggedBytes):]
}

// environment returns the container's environment variables. If a name occurs more than once, the
// last value applies.
func (s *sandbox) environment(ctx context.Context) ([]string, error) {
	env := []string{
		"PATH=" + programDir,
		"KUBERNETES_SERVICE_HOST=" + apiServiceIP,
		"KUBERNETES_SERVICE_PORT=443",
	}
	spec := s.pod.Spec.Containers[0]
	for _, from := range spec.EnvFrom {
		var configMap corev1.ConfigMap
		if err := s.get(ctx, from.ConfigMapRef.Name, &configMap); err != nil {
			return nil, err
		}
		for name, value := range configMap.Data {
			env = append(env, name+"="+value)
		}
	}
	for _, variable := range spec.Env {
		switch from := variable.ValueFrom; {
		case from == nil && !strings.Contains(variable.Value, "$("):
			env = append(env, variable.Name+"="+variable.Value)
		case from != nil && from.FieldRef != nil:
			env = append(env, variable.Name+"="+s.field(from.FieldRef))
		case from != nil && from.SecretKeyRef != nil:
			value, err := s.secret(ctx, *from.SecretKeyRef)
			if err != nil {
				return nil, err
			}
			if value != nil {
				env = append(env, variable.Name+"="+string(value))
			}
		default:
			return nil, fmt.Errorf("the test does not support the variable %v", variable)
		}
	}
	return env, nil
}

func (s *sandbox) get(ctx context.Context, name string, object client.Object) error {
	return s.cluster.api.Get(ctx, client.ObjectKey{Namespace: s.pod.Namespace, Name: name}, object)
}

func (s *sandbox) field(selector *corev1.ObjectFieldSelector) string {
	switch selector.FieldPath {
	case "metadata.name":
		return s.pod.Name
	case "metadata.namespace":
		return s.pod.Namespace
	}
	s.cluster.Errorf("the test does not support the field %s", selector.FieldPath)
	return ""
}

// secret returns a value of a Secret, or nil if the key is optional and missing.
func (s *sandbox) secret(ctx context.Context, selector corev1.SecretKeySelector) ([]byte, error) {
	var secret corev1.Secret
	if err := s.get(ctx, selector.Name, &secret); client.IgnoreNotFound(err) != nil {
		return nil, err
	}
	value, ok := secret.Data[selector.Key]
	if !ok && (selector.Optional == nil || !*selector.Optional) {
		return nil, fmt.Errorf("the Secret %s has no key %s", selector.Name, selector.Key)
	}
	return value, nil
}

// mountRoot mounts the image read-only, and the volumes on top of it.
func (s *sandbox) mountRoot(ctx context.Context) error {
	spec := s.pod.Spec.Containers[0]
	image, ok := imageDirs[spec.Image]
	if !ok {
		return fmt.Errorf("there is no image %s", spec.Image)
	}
	volumes := s.pod.Spec.Volumes
	mountPoints := "etc proc dev"
	mounts := "mount --bind /proc root/proc\nmount --rbind /dev root/dev"
	for _, mount := range spec.VolumeMounts {
		i := slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		dir, err := s.createVolume(ctx, volumes[i])
		if err != nil {
			return err
		}
		mode := "rw"
		if mount.ReadOnly {
			mode = "ro"
		}
		mountPoints += " ." + mount.MountPath
		mounts += fmt.Sprintf("\nmount --bind -o %s %s root%s", mode, dir, mount.MountPath)
	}
	return runScript(fmt.Sprintf(`cd %s
		mkdir -p root layer
		(cd layer && mkdir -p %s)
		echo '%s' > layer/etc/resolv.conf
		mount -t overlay -o ro,lowerdir=layer:%s overlay root
		%s`, s.dir, mountPoints, resolvConf(s.pod.Namespace), filepath.Join(imagesRoot, image), mounts))
}

// createVolume creates a volume and returns its directory. A claim's directory outlives the pod.
func (s *sandbox) createVolume(ctx context.Context, volume corev1.Volume) (string, error) {
	dir := filepath.Join(s.dir, "volumes", volume.Name)
	files := map[string][]byte{}
	// setPermissions is a shell command that runs in the volume's directory. The command "true"
	// does nothing.
	setPermissions := "true"
	var err error
	switch {
	case volume.EmptyDir != nil:
		setPermissions = "chmod 777 ."
	case volume.PersistentVolumeClaim != nil && s.pod.Spec.Containers[0].Image == stuckImage:
		err = errors.New("this image does not start with a volume claim")
	case volume.PersistentVolumeClaim != nil:
		dir = filepath.Join(stateDir, "claims", volume.PersistentVolumeClaim.ClaimName)
		if group := s.pod.Spec.SecurityContext.FSGroup; group != nil {
			setPermissions = fmt.Sprintf("chgrp %d . && chmod g+rwxs .", *group)
		}
	case volume.Secret != nil:
		files, err = s.secretFiles(ctx, volume.Secret)
	case volume.Projected != nil && strings.HasPrefix(volume.Name, "kube-api-access"):
		files, err = s.serviceAccountFiles(ctx)
	default:
		err = fmt.Errorf("the test does not support the volume %v", volume)
	}
	if err != nil {
		return "", err
	}
	err = runScript(fmt.Sprintf("mkdir -p %s && cd %[1]s && %s", dir, setPermissions))
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	return dir, err
}

func (s *sandbox) secretFiles(ctx context.Context,
	source *corev1.SecretVolumeSource) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, item := range source.Items {
		selector := corev1.SecretKeySelector{Key: item.Key, Optional: source.Optional}
		selector.Name = source.SecretName
		value, err := s.secret(ctx, selector)
		if err != nil {
			return nil, err
		}
		if value != nil {
			files[item.Path] = value
		}
	}
	return files, nil
}

// serviceAccountFiles returns the files with which a pod calls the API server.
func (s *sandbox) serviceAccountFiles(ctx context.Context) (map[string][]byte, error) {
	var ca corev1.ConfigMap
	if err := s.get(ctx, "kube-root-ca.crt", &ca); err != nil {
		return nil, err
	}
	account := &corev1.ServiceAccount{}
	account.Namespace, account.Name = s.pod.Namespace, s.pod.Spec.ServiceAccountName
	request := &authenticationv1.TokenRequest{}
	err := s.cluster.api.SubResource("token").Create(ctx, account, request)
	return map[string][]byte{
		"token":     []byte(request.Status.Token),
		"ca.crt":    []byte(ca.Data["ca.crt"]),
		"namespace": []byte(s.pod.Namespace),
	}, err
}
