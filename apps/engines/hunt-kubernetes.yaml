# Runs a hunt on a Kubernetes cluster. In an Indexed Job, pod I runs shard I and writes its results to a
# shared volume. A second Job merges the results.
#   kubectl apply -f apps/engines/hunt-kubernetes.yaml
#   kubectl wait --for=condition=complete --timeout=-1s job/vesper-hunt
#   kubectl patch job vesper-hunt-merge -p '{"spec":{"suspend":false}}'
#   kubectl wait --for=condition=complete --timeout=10m job/vesper-hunt-merge; kubectl logs job/vesper-hunt-merge
# Adapt these: completions and SHARDS (the same number), SEEDS, the image, and the volume.
#
# The image needs vesper-sim in PATH and the libraries that it links (Debian 12: libfmt9, libisal2,
# libtomlplusplus3, libxxhash0). This Dockerfile copies the vesper-sim that apps/quickstart built:
#   FROM debian:12-slim
#   RUN apt-get update && apt-get install -y --no-install-recommends libfmt9 libisal2 libtomlplusplus3 \
#     libxxhash0
#   COPY vesper-sim /usr/local/bin/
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
  # A pod that is evicted or killed restarts and continues its shard's file. A shard that cannot run at
  # all (results of another program, a full volume) fails each time, until this limit.
  backoffLimit: 64
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shard
          image: registry.example/vesper-sim:0.6.0
          envFrom:
            - configMapRef:
                name: vesper-hunt
          # Status 1 or 3 means that the shard is complete, with a failed or an undecided seed, which
          # merge reports. The Indexed Job sets JOB_COMPLETION_INDEX to the pod's index.
          command:
            - sh
            - -c
            - |
              vesper-sim hunt --seeds "$SEEDS" --shard "$JOB_COMPLETION_INDEX/$SHARDS" --out /results/ --jobs 1 ||
                case $? in 1 | 3) ;; *) exit 2 ;; esac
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
  # Until all shards are complete.
  suspend: true
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: registry.example/vesper-sim:0.6.0
          # Prints the report, and fails if a seed failed.
          command: [vesper-sim, merge, /results]
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: vesper-hunt
