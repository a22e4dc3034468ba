# Gives each member a host name that survives restarts, for example lockkeeper-0.lockkeeper-members. The names
# also resolve for members that are not ready, because members need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: lockkeeper-members
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer
    # For Prometheus.
    - name: status
      port: 7070
      targetPort: http
---
# One address for the console and for scripts. It sends them to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: lockkeeper
  labels:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
spec:
  selector:
    app.kubernetes.io/name: lockkeeper
    app.kubernetes.io/instance: lockkeeper
  ports:
    - name: http
      port: 7070
      targetPort: http
    - name: zookeeper
      port: 2181
      targetPort: zookeeper
