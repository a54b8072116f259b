# Runs a hunt on a Kubernetes cluster. In an Indexed Job, pod I runs shard I and writes its results to a
# shared volume. A second Job merges the results.
# apps/manual/simulate/shards.md has the commands. apps/packaging/image builds the image.
# Adapt these: completions and SHARDS (the same number), SEEDS, the image, and the volume.
apiVersion: v1
kind: ConfigMap
metadata:
  name: vesper-hunt
data:
  SHARDS: "64"
  SEEDS: "1..1000000"
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vesper-hunt
spec:
  # Pods on many machines write to it, each to its own file. A million seeds take about 830 MB.
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 2Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: vesper-hunt
spec:
  completionMode: Indexed
  completions: 64
  parallelism: 64
  # A new pod continues the file of a shard that was killed. A shard that cannot run at all (results of
  # another program, a full volume) fails each time, until this limit.
  backoffLimitPerIndex: 5
  podFailurePolicy:
    rules:
      # An eviction does not count towards the limit.
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget}]
      # The shard is complete, with a failed or an undecided seed, which merge reports. The other shards go on.
      - action: FailIndex
        onExitCodes: {operator: In, values: [1, 3]}
  template:
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: shard
          image: localhost/vesper:0.8.0
          envFrom:
            - configMapRef:
                name: vesper-hunt
          # The Indexed Job sets JOB_COMPLETION_INDEX to the pod's index.
          command:
            - vesper-sim
            - hunt
            - --seeds=$(SEEDS)
            - --shard=$(JOB_COMPLETION_INDEX)/$(SHARDS)
            - --out=/results/
            - --jobs=1
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests:
              cpu: "1"
              memory: 256Mi
            limits:
              memory: 1Gi
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: vesper-hunt
---
apiVersion: batch/v1
kind: Job
metadata:
  name: vesper-hunt-merge
spec:
  # Until all shards have ended.
  suspend: true
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: merge
          image: localhost/vesper:0.8.0
          # Prints the report, and fails if a seed failed or a shard is unfinished.
          command: [vesper-sim, merge, /results]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: vesper-hunt
