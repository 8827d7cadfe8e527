# Mounts the results of kubernetes-job.yaml for ten minutes, because `kubectl cp` cannot read from a finished pod.
apiVersion: v1
kind: Pod
metadata: { name: rkv-results }
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: results
      image: rkv
      imagePullPolicy: IfNotPresent
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      command: [sleep, '600']
      volumeMounts: [{ name: results, mountPath: /results, readOnly: true }]
  volumes: [{ name: results, persistentVolumeClaim: { claimName: rkv-results } }]
