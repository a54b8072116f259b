# Three members with TLS. apps/manual/operate/kubernetes.md says how to make the image and the Secret vesper-tls,
# and how to bootstrap the cluster with `vesperctl init`.
apiVersion: v1
kind: Service
metadata:
  name: vesper
spec:
  selector: {app: vesper}
  ports:
    - {name: client, port: 2379}
---
apiVersion: v1
kind: Service
metadata:
  name: vesper-members
spec:
  clusterIP: None
  # A member becomes ready only after it has found the others.
  publishNotReadyAddresses: true
  selector: {app: vesper}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: vesper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: vesper}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vesper
spec:
  serviceName: vesper-members
  replicas: 3
  # A new cluster waits for all its initial members.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: vesper}
  template:
    metadata:
      labels: {app: vesper}
    spec:
      automountServiceAccountToken: false
      # These variables would begin with VESPER_, like options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: vesper}
      containers:
        - name: vesper
          image: localhost/vesper:0.8.0
          workingDir: /var/lib/vesper
          command:
            - vesperd
            - --name=$(POD)
            - --data-dir=/var/lib/vesper/data
            - --initial-cluster=vesper-0=https://vesper-0.$(DOMAIN):2380,vesper-1=https://vesper-1.$(DOMAIN):2380,vesper-2=https://vesper-2.$(DOMAIN):2380
            # Empty pods bootstrap a cluster only after `vesperctl init`, so lost volumes never lead to an empty store.
            - --initial-cluster-state=existing
            - --initial-advertise-peer-urls=https://$(POD).$(DOMAIN):2380
            - --advertise-client-urls=https://$(POD).$(DOMAIN):2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --trusted-ca-file=/etc/vesper/ca.crt
            - --cert-file=/etc/vesper/node.crt
            - --key-file=/etc/vesper/node.key
            - --client-cert-auth
            - --peer-trusted-ca-file=/etc/vesper/ca.crt
            - --peer-cert-file=/etc/vesper/node.crt
            - --peer-key-file=/etc/vesper/node.key
            - --peer-client-cert-auth
            - --auto-compaction-retention=10m
            - --auto-replace
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: vesper-members.$(NAMESPACE).svc
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # A large store takes long to read.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 10
          # The node takes its memory budget from this limit when it starts (apps/manual/operate/size.md).
          resizePolicy:
            - {resourceName: memory, restartPolicy: RestartContainer}
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/vesper}
            - {name: tls, mountPath: /etc/vesper, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: vesper-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
