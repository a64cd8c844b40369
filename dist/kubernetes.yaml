# Three Kindred nodes on Kubernetes. kubernetes.sh applies this file, and creates the secret that it needs.
apiVersion: v1
kind: Service
metadata:
  name: kindred
  labels: {app: kindred}
spec: # for clients
  selector: {app: kindred}
  ports:
    - {name: redis, port: 6379}
    - {name: cluster, port: 7379}
---
apiVersion: v1
kind: Service
metadata:
  name: kindred-nodes
  labels: {app: kindred}
spec: # by which nodes find each other, also before they are ready
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: kindred}
  ports:
    - {name: redis, port: 6379}
    - {name: cluster, port: 7379}
    - {name: http, port: 9379}
    - {name: peers, port: 16379}
    - {name: gossip, port: 17379}
    - {name: gossip-udp, port: 17379, protocol: UDP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kindred
spec: # of three replicas one may be away
  maxUnavailable: 1
  selector: {matchLabels: {app: kindred}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kindred
spec:
  serviceName: kindred-nodes
  replicas: 3
  minReadySeconds: 15 # an upgrade leaves a restarted node time to catch up before it stops the next
  podManagementPolicy: Parallel # a node is ready when it has met others
  selector: {matchLabels: {app: kindred}}
  template:
    metadata:
      labels: {app: kindred}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9379"}
    spec:
      enableServiceLinks: false # their variables begin with KINDRED_, as those of the program do
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      topologySpreadConstraints: # copies on machines of their own
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: kindred}}
      containers:
        - name: kindred
          image: kindred:latest
          args:
            - /etc/kindred/kindred.conf
            - --advertise
            - $(POD).$(DOMAIN)
            - --join # with the namespace, since clusters that name the same seed merge
            - kindred-0.$(DOMAIN):6379,kindred-1.$(DOMAIN):6379,kindred-2.$(DOMAIN):6379
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: kindred-nodes.$(NAMESPACE).svc
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: cluster, containerPort: 7379}
            - {name: http, containerPort: 9379}
          readinessProbe: # passes while the node can serve, also when other nodes are down
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
          # The first start after an upgrade may convert the store. This allows it a day.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            initialDelaySeconds: 30
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/kindred/conf.d, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: kindred}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
