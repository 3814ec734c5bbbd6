# The leaderless store on three nodes in Kubernetes: kubectl apply -f deploy/kubernetes-dynamo.yaml
#
# Nodes that join later, or replace one that lost its volume, belong to the second StatefulSet: see
# docs/deploy/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: dynamo
  labels: &labels
    app.kubernetes.io/name: archipel-dynamo
spec:
  # The address for clients: any node that is ready serves them.
  selector: *labels
  ports:
    - { name: clients, port: 3000, targetPort: clients }
---
apiVersion: v1
kind: Service
metadata:
  name: dynamo-nodes
  labels: &labels
    app.kubernetes.io/name: archipel-dynamo
spec:
  # Gives each node a host name. Nodes must find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - { name: clients, port: 3000, targetPort: clients }
    - { name: nodes, port: 4000, targetPort: nodes }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dynamo
spec:
  # At most one node may be down, because reads and writes wait for two of three replicas.
  maxUnavailable: 1
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: archipel-dynamo
---
# Neither port has a password. Clients need the label `archipel-client: "true"`, and only nodes reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dynamo
spec:
  podSelector:
    matchLabels: &labels
      app.kubernetes.io/name: archipel-dynamo
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: *labels
        - podSelector:
            matchLabels: { app.kubernetes.io/name: archipel-backup }
        - podSelector:
            matchLabels: { archipel-client: "true" }
      ports:
        - { port: clients }
    - from:
        - podSelector:
            matchLabels: *labels
      ports:
        - { port: nodes }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dynamo
  labels: &labels
    app.kubernetes.io/name: archipel-dynamo
spec:
  # Do not raise this number: these three nodes found the cluster, and others join it.
  replicas: 3
  serviceName: dynamo-nodes
  # All nodes start at once: a node is ready only after another one has responded.
  podManagementPolicy: Parallel
  selector:
    matchLabels: &first
      app.kubernetes.io/name: archipel-dynamo
      app.kubernetes.io/component: first
  template:
    metadata:
      labels: *first
    spec:
      terminationGracePeriodSeconds: 60
      # Otherwise Kubernetes sets ARCHIPEL_PORT to the address of the Service `archipel`.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Two nodes on one machine would fail together.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: archipel-dynamo
      containers:
        - name: archipel
          image: archipel
          imagePullPolicy: IfNotPresent
          # Every client that reaches the Service may read and change everything; docs/deploy/kubernetes.md explains
          # how to restrict that.
          args:
            - node
            - --system=dynamo
            # N, the number of nodes that store each key. It cannot be changed later.
            - --replicas=3
            - --dir=/data/node
            - --listen=0.0.0.0
            - --trust-network
          env:
            - name: ARCHIPEL_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Pods that lose their volumes must not form a new cluster while a pod with data is down.
            - name: ARCHIPEL_BOOTSTRAP_WITH_ALL
              value: "true"
            - name: ARCHIPEL_PEERS
              value: >-
                dynamo-0=dynamo-0.dynamo-nodes:3000,
                dynamo-1=dynamo-1.dynamo-nodes:3000,
                dynamo-2=dynamo-2.dynamo-nodes:3000
          ports:
            - { name: clients, containerPort: 3000 }
            - { name: nodes, containerPort: 4000 }
          # The kubelet has no certificate, so these commands inside the container ask the node.
          startupProbe:
            exec: { command: [/usr/local/bin/archipel, status, --live, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            exec: { command: [/usr/local/bin/archipel, status, --live, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            exec: { command: [/usr/local/bin/archipel, status, --ready, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # The Service still sends clients here for some seconds after the pod was told to stop.
            preStop: { sleep: { seconds: 10 } }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        # docs/deploy/kubernetes.md describes how to create the Secret. Without certificates, it is not needed.
        - name: certs
          secret: { secretName: dynamo-certs, optional: true, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dynamo-joiner
  labels:
    app.kubernetes.io/name: archipel-dynamo
spec:
  # The number of nodes in addition to the first three. Change it here and not with `kubectl scale`: the next
  # `kubectl apply` would undo that, and stop nodes that are members.
  replicas: 0
  serviceName: dynamo-nodes
  podManagementPolicy: OrderedReady
  selector:
    matchLabels: &joiner
      app.kubernetes.io/name: archipel-dynamo
      app.kubernetes.io/component: joiner
  template:
    metadata:
      labels: *joiner
    spec:
      terminationGracePeriodSeconds: 60
      # Otherwise Kubernetes sets ARCHIPEL_PORT to the address of the Service `archipel`.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: archipel
          image: archipel
          imagePullPolicy: IfNotPresent
          args:
            - node
            - --system=dynamo
            - --dir=/data/node
            - --listen=0.0.0.0
            - --trust-network
            - --host=$(ARCHIPEL_NAME).dynamo-nodes
            - --join=dynamo-0.dynamo-nodes:3000,dynamo-1.dynamo-nodes:3000,dynamo-2.dynamo-nodes:3000
          env:
            - name: ARCHIPEL_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: clients, containerPort: 3000 }
            - { name: nodes, containerPort: 4000 }
          # The kubelet has no certificate, so these commands inside the container ask the node.
          startupProbe:
            exec: { command: [/usr/local/bin/archipel, status, --live, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            exec: { command: [/usr/local/bin/archipel, status, --live, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            exec: { command: [/usr/local/bin/archipel, status, --ready, --cluster, "127.0.0.1:3000"] }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # The Service still sends clients here for some seconds after the pod was told to stop.
            preStop: { sleep: { seconds: 10 } }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        # docs/deploy/kubernetes.md describes how to create the Secret. Without certificates, it is not needed.
        - name: certs
          secret: { secretName: dynamo-certs, optional: true, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
