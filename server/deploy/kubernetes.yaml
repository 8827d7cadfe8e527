# A cluster of three nodes. README.md explains how to run it, and how to create the Secret `rkv`.
---
# Gives the nodes their host names, rkv-0.rkv and so on. These must resolve before a node is ready, because a node
# becomes ready only after it has connected to the others.
apiVersion: v1
kind: Service
metadata:
  name: rkv
  labels: { app.kubernetes.io/name: rkv }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rkv }
  ports:
    - { name: clients, port: 7001, targetPort: clients }
    - { name: links, port: 8001, targetPort: links }
    - { name: metrics, port: 9101, targetPort: metrics }
---
# One client address for all ready nodes. On shutdown, a node reports that it is not ready and serves for two more
# seconds, while Kubernetes routes new clients elsewhere.
apiVersion: v1
kind: Service
metadata:
  name: rkv-clients
  labels: { app.kubernetes.io/name: rkv }
spec:
  selector: { app.kubernetes.io/name: rkv }
  ports:
    - { name: clients, port: 7001, targetPort: clients }
---
# With n=3, r=2 and w=2 the cluster works without one node, but not without two.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rkv
  labels: { app.kubernetes.io/name: rkv }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: rkv }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rkv
  labels: { app.kubernetes.io/name: rkv }
spec:
  serviceName: rkv
  # This must match the number of --member flags below. To add nodes, use kubernetes-add-node.yaml.
  replicas: 3
  # Starts all nodes at once, since each waits for the others. Updates still go one by one.
  podManagementPolicy: Parallel
  # `instance` selects the pods of this set; `name` selects all nodes of the cluster, for the services and the budget.
  selector:
    matchLabels: { app.kubernetes.io/name: rkv, app.kubernetes.io/instance: rkv }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rkv, app.kubernetes.io/instance: rkv }
    spec:
      # Allows for the drain of in-flight requests and the handover, up to 6 s each, and the final flush.
      terminationGracePeriodSeconds: 30
      # The server does not use the Kubernetes API.
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # With at least three machines, use DoNotSchedule: two copies on one machine are lost together.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: rkv }
      containers:
        - name: rkv
          image: rkv
          imagePullPolicy: IfNotPresent
          args:
            - server
            - --name=$(POD_NAME)@$(POD_NAME).rkv
            - --host=0.0.0.0
            - --port=7001
            - --link-port=8001
            - --metrics-port=9101
            - --data-dir=/data
            - --users=/etc/rkv/users.json
            - --cluster-secret-file=/etc/rkv/cluster-secret
            - --cluster-id=rkv
            - --member=rkv-0@rkv-0.rkv=rkv-0.rkv:7001/8001
            - --member=rkv-1@rkv-1.rkv=rkv-1.rkv:7001/8001
            - --member=rkv-2@rkv-2.rkv=rkv-2.rkv:7001/8001
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: links, containerPort: 8001 }
            - { name: metrics, containerPort: 9101 }
          # Allows ten minutes for reading large data.
          startupProbe:
            httpGet: { path: /health/live, port: metrics }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /health/live, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: rkv, mountPath: /etc/rkv, readOnly: true }
      volumes:
        - name: rkv
          secret:
            secretName: rkv
            # 0440: readable by user and group.
            defaultMode: 288
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
