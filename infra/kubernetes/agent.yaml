# The agent for one Kubernetes cluster. docs/guides/integrations/kubernetes.md shows how to install it.
apiVersion: v1
kind: Namespace
metadata:
  name: mpreg
  labels: { pod-security.kubernetes.io/enforce: restricted }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: mpreg-agent, namespace: mpreg }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: mpreg-agent }
rules:
  - { apiGroups: [""], resources: [services], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  # These two rules only serve to find public addresses. Remove the one that you do not need.
  - { apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list, watch] }
  - { apiGroups: [gateway.networking.k8s.io], resources: [gateways, httproutes, grpcroutes], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: mpreg-agent }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mpreg-agent }
subjects: [{ kind: ServiceAccount, name: mpreg-agent, namespace: mpreg }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: mpreg-agent, namespace: mpreg }
spec:
  # Both replicas send the same registrations, so heartbeats continue when a node fails.
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: mpreg-agent }
  template:
    metadata:
      labels: { app.kubernetes.io/name: mpreg-agent }
    spec:
      serviceAccountName: mpreg-agent
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: mpreg-agent }
      containers:
        - name: agent
          # Replace it with the image that you have built and pushed.
          image: registry.example.com/mpreg-agent
          args:
            - --kubernetes=$(NAME)
            - --place=$(PLACE)
            - --edges=$(EDGES)
            - --token-file=/var/run/secrets/mpreg/token
            - --health-port=0.0.0.0:9465
            - --json
          envFrom: [{ configMapRef: { name: mpreg-agent } }]
          volumeMounts: [{ name: token, mountPath: /var/run/secrets/mpreg, readOnly: true }]
          readinessProbe: { httpGet: { port: 9465 }, periodSeconds: 5 }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
      # The secret holds the output of: mpreg token issue --role agent --cluster 'k8s:NAME:*'
      volumes: [{ name: token, secret: { secretName: mpreg-agent } }]
